//! The secrets of a lab's nodes, and how texts are shown without them.

use std::net::Ipv4Addr;

use serde_json::Value;

pub use super::private_words::PrivateWords;
use super::{ConfigFile, Plan};
use crate::lab::kinds::{LocalFolders, Site, postgres};
pub use crate::lab::secrets::SHORTEST;
use crate::lab::secrets::{self, EXAMPLES, PLACEHOLDER};
use crate::lab::steps::{MASK, percent_encoded};
use crate::lab::{Loaded, localized};

/// Example passwords that are also words of the files and of labrun's own texts.
const WORDS: [&str; 5] = ["password", "secret", "labrun", "hidden", "service"];

/// The secrets that the nodes name.
pub(crate) fn of_nodes(site: &Site<'_>, folders: Option<LocalFolders<'_>>) -> Vec<String> {
    site.nodes().flat_map(|(name, node)| node.described().secrets(site, name, folders)).collect()
}

/// The secrets that can be masked. One that is also the name of a node, a program or a user is an
/// ordinary word.
fn to_hide(site: &Site<'_>, folders: Option<LocalFolders<'_>>) -> Vec<String> {
    let mut words = WORDS.map(str::to_owned).to_vec();
    words.push(postgres::credentials(site.topology()).superuser);
    for (name, node) in site.nodes() {
        words.extend([name.to_owned(), node.described().service(site.topology(), name).title().to_owned()]);
    }
    let mut all = of_nodes(site, None);
    all.extend(folders.map(|folders| of_nodes(site, Some(folders))).unwrap_or_default());
    all.retain(|secret| secret.chars().count() >= SHORTEST && !words.contains(secret));
    all
}

/// One secret can contain another, so the longer one has to be masked first.
fn longest_first(mut secrets: Vec<String>) -> Vec<String> {
    secrets.sort_by(|one, other| other.len().cmp(&one.len()).then_with(|| one.cmp(other)));
    secrets.dedup();
    secrets
}

/// The same with those in the files of the lab's project, such as Patroni's passwords and a key in `archive_command`.
pub(crate) fn with_project(site: &Site<'_>, folders: Option<LocalFolders<'_>>, project: &[ConfigFile]) -> Vec<String> {
    let users = postgres::credentials(site.topology());
    let mut names = vec![users.superuser, users.replication];
    names.extend(site.nodes().map(|(name, _)| name).chain(EXAMPLES).map(str::to_owned));

    let in_files = project.iter().flat_map(|file| secrets::values(&file.path, &file.content)).collect();
    longest_first([to_hide(site, folders), secrets::distinctive(in_files, &names)].concat())
}

/// The same for nodes that labrun has not started, with those that were found in their project.
pub fn of_lab(loaded: &Loaded, of_project: &[String]) -> Vec<String> {
    let mut all = to_hide(&Site::new(&loaded.lab.file, &loaded.library, Ipv4Addr::UNSPECIFIED), None);
    all.extend_from_slice(of_project);
    longest_first(all)
}

/// The passwords that stay in the files and settings of a run. In a user's own project, even these are that user's secrets.
pub fn public(is_attached: bool) -> &'static [&'static str] {
    if is_attached { &[] } else { &EXAMPLES }
}

/// Replaces the secrets, also in the forms that they have in JSON, in a compose file and in URLs.
pub(crate) fn replace(text: &str, secrets: &[String], by: &str) -> String {
    let forms = secrets.iter().flat_map(|secret| {
        let quoted = Value::from(secret.as_str()).to_string();
        let escaped = quoted[1..quoted.len() - 1].to_owned();
        [escaped.replace('$', "$$"), escaped, secret.replace('$', "$$"), percent_encoded(secret), secret.clone()]
    });
    forms.fold(text.to_owned(), |text, form| text.replace(&form, by))
}

impl Plan {
    /// A text without the secrets of the nodes.
    pub fn masked(&self, text: &str) -> String {
        replace(text, &self.secrets, MASK)
    }

    /// The values that only the ignored files of its project have.
    pub fn private_words(&self) -> PrivateWords {
        PrivateWords::of(
            self.project.iter().map(|file| (file.content.as_str(), self.ignored_files.contains(&file.path))),
        )
    }

    /// The compose project without them, for runs and reports. Of the `ignored` files, it has only the names.
    pub fn public_project(&self, is_attached: bool, ignored: &[String]) -> Vec<ConfigFile> {
        let mut files = self.project.clone();
        for file in &mut files {
            file.content = self.public_text(file, is_attached, ignored);
        }
        files
    }

    fn public_text(&self, file: &ConfigFile, is_attached: bool, ignored: &[String]) -> String {
        if ignored.contains(&file.path) {
            return localized!(
                "# {PLACEHOLDER}: Git игнорирует этот файл\n",
                "# {PLACEHOLDER}: Git ignores this file\n"
            );
        }
        if !secrets::can_be_masked(&file.path, &file.content) {
            return localized!(
                "# {PLACEHOLDER}: в этом файле нельзя найти секреты, потому что он не читается как YAML\n",
                "# {PLACEHOLDER}: the secrets in this file cannot be found, because it is not valid YAML\n"
            );
        }
        let text = secrets::masked(&file.path, &file.content, PLACEHOLDER, public(is_attached));
        replace(&text, &self.secrets, PLACEHOLDER)
    }
}
