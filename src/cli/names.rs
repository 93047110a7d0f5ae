//! `labrun names`: the names that can come next on a command line. The completions of the shells call it, see
//! [`super::completions`].

use std::path::PathBuf;

use super::error_pages;
use super::{CliError, exit, output};
use labrun_deploy::{Deployment, state};
use labrun_lab::library::builtin_labs;
use labrun_lab::model::FaultKind;
use labrun_lab::patroni_keys::SECTIONS;

/// The roles that commands accept in place of a node.
const ROLES: [&str; 6] = ["leader", "sync_standby", "replica", "proxy", "pooler", "dcs"];
/// The options before the subcommand whose value is the next word.
const WITH_VALUE: [&str; 4] = ["--output", "--name", "--lang", "--color"];

/// Print the names that can come next.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The words after `labrun`, without the one that is being completed.
    #[arg(allow_hyphen_values = true, trailing_var_arg = true)]
    words: Vec<String>,
}

impl Args {
    pub fn run(self) -> Result<u8, CliError> {
        let folder = value_of(&self.words, "--output").map(PathBuf::from);
        let folder = folder.or_else(|| std::env::var_os("LABRUN_OUTPUT").map(PathBuf::from));
        let folder = folder.unwrap_or_else(|| PathBuf::from("./output"));
        let name = value_of(&self.words, "--name");
        let deployment = state::find_to_look(&folder, name).ok().map(|(deployment, _)| deployment);
        let names = match next(&self.words) {
            Next::Nodes => nodes(deployment.as_ref()),
            Next::Sessions => {
                let points = deployment.as_ref().map(Deployment::entry_point_names).unwrap_or_default();
                nodes(deployment.as_ref()).into_iter().chain(points).collect()
            }
            Next::Settings => settings(),
            Next::Faults => FaultKind::ALL.iter().map(|fault| fault.word().to_owned()).collect(),
            Next::Labs => builtin_labs().map(str::to_owned).collect(),
            Next::Deployments => state::names(&folder),
            Next::Codes => error_pages::codes().into_iter().map(str::to_owned).collect(),
            Next::Other => Vec::new(),
        };
        output::print(&names.iter().map(|name| format!("{name}\n")).collect::<String>())?;
        Ok(exit::OK)
    }
}

/// What the next word names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Next {
    Nodes,
    /// Nodes, entry points of HAProxy, and the console of PgBouncer.
    Sessions,
    /// Keys of the dynamic configuration.
    Settings,
    Faults,
    Labs,
    Deployments,
    Codes,
    /// Something else, which the shell's own completion knows.
    Other,
}

fn next(words: &[String]) -> Next {
    let mut positional = Vec::new();
    let mut rest = words.iter().map(String::as_str);
    while let Some(word) = rest.next() {
        if WITH_VALUE.contains(&word) {
            if rest.next().is_none() {
                return if word == "--name" { Next::Deployments } else { Next::Other };
            }
        } else if !word.starts_with('-') {
            positional.push(word);
        }
    }
    let last = words.last().map_or("", String::as_str);
    match (positional.split_first(), last) {
        (Some((&"sql", _)), "--on") => Next::Sessions,
        (Some((&"fault", _)), "--to") => Next::Nodes,
        // The value of another option of a subcommand.
        (Some(_), option) if option.starts_with("--") && takes_value(option) => Next::Other,
        (Some((&"fault", [])), _) => Next::Faults,
        (Some((&("stop" | "start" | "kill" | "restart" | "fault"), _)), _) | (Some((&("logs" | "exec"), [])), _) => {
            Next::Nodes
        }
        (Some((&("run" | "deploy" | "verify" | "step" | "steps" | "mutate" | "labs"), [])), _) => Next::Labs,
        (Some((&"explain", [])), _) => Next::Codes,
        (Some((&"config", [first, ..])), _) if *first == "set" => Next::Settings,
        _ => Next::Other,
    }
}

/// Whether an option of the commands that complete names is followed by a value.
fn takes_value(option: &str) -> bool {
    let flags =
        ["--follow", "--one-way", "--no-publish", "--clean-on-failure", "--clean", "--json", "--dry-run", "--verbose"];
    !flags.contains(&option) && !option.contains('=')
}

fn nodes(deployment: Option<&Deployment>) -> Vec<String> {
    let nodes = deployment.into_iter().flat_map(|deployment| deployment.nodes.iter().map(|node| node.name.clone()));
    let in_clusters = deployment.into_iter().flat_map(Deployment::roles_in_clusters);
    nodes.chain(ROLES.map(str::to_owned)).chain(in_clusters).collect()
}

/// The keys that `labrun config set` accepts.
fn settings() -> Vec<String> {
    let of = |path: &str, prefix: &str| {
        let section = SECTIONS.iter().find(|section| section.path == path);
        let keys = section.into_iter().flat_map(|section| section.keys);
        keys.map(|key| format!("{prefix}{key}")).collect::<Vec<_>>()
    };
    of("bootstrap.dcs", "").into_iter().chain(of("bootstrap.dcs.postgresql", "postgresql.")).collect()
}

/// The value of an option, as the next word or after `=`.
fn value_of<'w>(words: &'w [String], option: &str) -> Option<&'w str> {
    words.iter().enumerate().find_map(|(place, word)| match word.strip_prefix(option)? {
        "" => words.get(place + 1).map(String::as_str),
        rest => rest.strip_prefix('='),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_deploy::testing::{deployment, with_second_cluster};

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn the_command_line_determines_what_comes_next() {
        let cases = [
            ("stop", Next::Nodes),
            ("--output out stop pg-master", Next::Nodes),
            ("logs -f", Next::Nodes),
            ("logs zoo", Next::Other),
            ("fault", Next::Faults),
            ("fault cut pg-master --to", Next::Nodes),
            ("sql --on", Next::Sessions),
            ("sql", Next::Other),
            ("run --no-publish", Next::Labs),
            ("labs", Next::Labs),
            ("run --port-offset", Next::Other),
            ("status --name", Next::Deployments),
            ("explain", Next::Codes),
            ("config set", Next::Settings),
            ("config set ttl=20", Next::Settings),
            ("config", Next::Other),
            ("", Next::Other),
        ];
        for (line, expected) in cases {
            assert_eq!(next(&words(line)), expected, "{line}");
        }
    }

    #[test]
    fn nodes_and_roles_are_completed() {
        let names = nodes(Some(&deployment()));
        assert_eq!(names[..4], ["zoo", "pg-master", "pg-slave", "haproxy"]);
        assert_eq!(names[4..], ROLES);
        assert_eq!(nodes(None), ROLES, "without a deployment");
        let names = nodes(Some(&with_second_cluster()));
        assert!(names.contains(&"leader@second".to_owned()), "{names:?}");
    }

    #[test]
    fn settings_are_completed() {
        let settings = settings();
        assert!(["ttl", "postgresql.parameters"].iter().all(|key| settings.iter().any(|known| known == key)));
    }

    #[test]
    fn the_selected_output_folder_is_found() {
        assert_eq!(value_of(&words("stop --output a b"), "--output"), Some("a"));
        assert_eq!(value_of(&words("stop --output=a b"), "--output"), Some("a"));
        assert_eq!(value_of(&words("stop a"), "--output"), None);
    }
}
