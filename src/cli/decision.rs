//! Decides once which deployment `deploy` or `run` works on, and with which options.
//!
//! The launcher has to know this before the command starts, to give it the right container. It passes its decision on, so
//! that the command cannot come to another one, such as running a lab's programs beside Docker's socket.

use std::path::Path;

use labrun_deploy::{Options, WrittenOptions, state};
use labrun_lab::{Text, text};
use labrun_operation::launched;
use serde::{Deserialize, Serialize};

/// Why a command deploys a lab.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Intent {
    Deploy,
    Run,
    /// Several runs, each on a new deployment.
    Series,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// The deployment's name.
    pub name: String,
    pub options: Options,
    /// The existing deployment that a series leaves alone.
    pub beside: Option<String>,
    /// Whether the command takes other ports if the lab's are in use.
    pub may_move_ports: bool,
    /// The people because of whom the ports are not published.
    pub is_closed_to: Vec<String>,
}

impl Decision {
    /// The decision for the deployment `name` in `output`. `deploy` itself reports a state file that cannot be read.
    /// `people` are those who could connect to its published ports, if the user is not alone.
    pub fn new(intent: Intent, mut written: WrittenOptions, name: &str, output: &Path, people: &[String]) -> Decision {
        let names = state::names(output);
        let exists = names.iter().any(|other| other == name);
        if exists && intent == Intent::Series {
            // A series removes its deployments, so it takes another name. Its ports would collide.
            let options = WrittenOptions { publish: Some(false), ..written }.completed(None);
            let beside = Some(name.to_owned());
            let name = series_name(name, &names);
            return Decision { name, options, beside, may_move_ports: false, is_closed_to: Vec::new() };
        }

        let mut is_closed_to = Vec::new();
        if !people.is_empty() && !exists && written.publish.is_none() && written.publish_on.is_none() {
            written.publish = Some(false);
            is_closed_to = people.to_vec();
        }

        let deployed = state::dir_of(output, name).and_then(|dir| state::stored(&dir)).ok().flatten();
        let may_move_ports = intent != Intent::Deploy && !exists && written.port_offset.is_none();
        let options = written.completed(deployed.as_ref());
        Decision { name: name.to_owned(), options, beside: None, may_move_ports, is_closed_to }
    }

    /// Why the ports are not published, unless the user has asked for that.
    pub fn note_about_ports(&self) -> Option<Text> {
        let people = (!self.is_closed_to.is_empty()).then(|| self.is_closed_to.join(", "))?;
        Some(text!(
            "примечание: порты не опубликованы, потому что у компьютера несколько пользователей ({people}) и к ним мог бы подключиться любой; \
             работайте через `labrun sql` и `labrun exec` или, если доверяете всем, добавьте --publish",
            "note: the ports are not published, because this computer has several users ({people}) and any of them could connect; \
             use `labrun sql` and `labrun exec`, or add --publish if you trust them all"
        ))
    }

    /// The value for [`launched::DECISION`].
    pub fn to_value(&self) -> String {
        serde_json::json!(self).to_string()
    }

    /// The launcher's decision for this command, if there is one.
    pub fn of_launcher() -> Option<Decision> {
        serde_json::from_str(&std::env::var(launched::DECISION).ok()?).ok()
    }
}

/// A free name for a series beside the deployment `kept`, short enough to be valid.
fn series_name(kept: &str, taken: &[String]) -> String {
    let first = format!("{kept:.28}-series");
    let mut names = std::iter::once(first.clone()).chain((2..).map(|number| format!("{first}-{number}")));
    names.find(|name| !taken.contains(name)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_gets_a_free_and_valid_name() {
        assert_eq!(series_name("a", &["a".into(), "a-series".into()]), "a-series-2");
        assert!(state::check_name(&series_name(&"a".repeat(40), &[])).is_ok());
    }
}
