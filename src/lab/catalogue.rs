//! The catalogue of the included labs: who each lab is for, how long it takes, and what it teaches.

use indexmap::IndexMap;
use serde::Serialize;
use serde_json::json;

use super::diagnostic::{Code, Diagnostic, LabError};
use super::library::{LAB_FILE, builtin_labs};
use super::load::read_sections;
use super::model::{LabFile, Lang, Span, Text, Topology};
use super::order::waves;

/// A lab in the catalogue, in one language.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// The lab's name.
    pub name: String,
    /// What students learn to do.
    pub learn: Vec<String>,
    /// Who it is for.
    pub audience: String,
    /// How long `labrun run` takes.
    pub takes: Option<Span>,
    /// The labs to do before.
    pub after: Vec<String>,
    /// The number of its nodes by service.
    pub nodes: IndexMap<String, usize>,
}

impl Entry {
    /// The entry of a lab.
    pub fn of(lab: &LabFile, lang: Lang) -> Entry {
        let (lang, about) = (lab.language(lang), lab.about.clone().unwrap_or_default());
        Entry {
            name: lab.name.clone(),
            learn: about.learn.iter().map(|text| text.get(lang).to_owned()).collect(),
            audience: about.audience.get(lang).to_owned(),
            takes: about.takes,
            after: about.after,
            nodes: nodes(&lab.topology),
        }
    }

    /// Its nodes as text: `2 PostgreSQL, ZooKeeper`.
    pub fn nodes_text(&self) -> String {
        let word = |(service, count): (&String, &usize)| match count {
            1 => service.clone(),
            _ => format!("{count} {service}"),
        };
        self.nodes.iter().map(word).collect::<Vec<_>>().join(", ")
    }
}

/// The included labs. Each one follows the labs that it names in `after`.
pub fn catalogue(lang: Lang) -> Result<Vec<Entry>, LabError> {
    let mut entries = Vec::new();
    for name in builtin_labs() {
        let lab = described(name).map_err(|finding| LabError::one(name, finding))?;
        entries.push(Entry::of(&lab, lang));
    }

    let needs: Vec<_> = entries.iter().map(|entry| (entry.name.as_str(), entry.after.as_slice())).collect();
    // A test excludes cycles among the included labs.
    let order: Vec<String> = waves(&needs).unwrap_or_default().concat().into_iter().map(str::to_owned).collect();
    entries.sort_by_key(|entry| order.iter().position(|name| *name == entry.name));
    Ok(entries)
}

/// An included lab with only the keys that its entry shows. Tests have validated it.
fn described(name: &str) -> Result<LabFile, Diagnostic> {
    let mut keys = read_sections(&format!("labs/{name}/{LAB_FILE}"), &["lab", "name", "lang", "about", "topology"])?;
    keys["title"] = json!("");
    keys["parts"] = json!([]);
    serde_json::from_value(keys).map_err(|error| Diagnostic::error(Code::WrongType, Text::of(&error)))
}

fn nodes(topology: &Topology) -> IndexMap<String, usize> {
    let mut nodes: IndexMap<_, _> = crate::kinds::KINDS.into_iter().map(|kind| (kind.title.to_owned(), 0)).collect();
    for (name, node) in &topology.nodes {
        *nodes.entry(node.described().service(topology, name).title().to_owned()).or_default() += 1;
    }
    nodes.retain(|_, count| *count > 0);
    nodes
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::{env, fs};

    use super::*;

    const START: &str =
        "<!-- catalogue: `LABRUN_WRITE_DOCS=1 cargo test -p labrun-lab catalogue` writes this table -->\n";
    const END: &str = "<!-- end of the catalogue -->\n";

    fn table(entries: &[Entry]) -> String {
        let mut text =
            "| lab | you learn to | for | takes | after | nodes |\n| --- | --- | --- | --- | --- | --- |\n".to_owned();
        for entry in entries {
            let takes = entry.takes.map(|takes| format!("{} s", takes.0.as_secs())).unwrap_or_default();
            let after: Vec<_> = entry.after.iter().map(|name| format!("`{name}`")).collect();
            text += &format!(
                "| `{}` | {} | {} | {takes} | {} | {} |\n",
                entry.name,
                entry.learn.join("; "),
                entry.audience,
                after.join(", "),
                entry.nodes_text()
            );
        }
        text
    }

    /// `LABRUN_WRITE_DOCS=1 cargo test -p labrun-lab catalogue` updates the page.
    #[test]
    fn the_catalogue_in_the_docs_is_current() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/students/labs.md");
        let page = fs::read_to_string(&path).expect("the page");
        let (before, rest) = page.split_once(START).expect("the start of the table");
        let (_, after) = rest.split_once(END).expect("the end of the table");
        let current = format!("{before}{START}{}{END}{after}", table(&catalogue(Lang::En).expect("valid labs")));
        if env::var_os("LABRUN_WRITE_DOCS").is_some() {
            fs::write(&path, &current).expect("written");
        } else {
            assert!(
                page == current,
                "docs/students/labs.md is not current: run `LABRUN_WRITE_DOCS=1 cargo test -p labrun-lab catalogue`"
            );
        }
    }

    #[test]
    fn each_entry_is_that_of_the_whole_lab() {
        for entry in catalogue(Lang::En).expect("valid labs") {
            let whole = crate::load(&format!("builtin:{}", entry.name)).expect("a valid lab");
            assert_eq!(entry, Entry::of(&whole.lab.file, Lang::En));
        }
    }

    #[test]
    fn every_included_lab_has_a_complete_entry_after_the_labs_that_it_needs() {
        let entries = catalogue(Lang::Ru).expect("valid labs");
        assert_eq!(entries.len(), builtin_labs().count());
        for (place, entry) in entries.iter().enumerate() {
            assert!(!entry.audience.is_empty() && !entry.learn.is_empty(), "{entry:?}");
            let earlier = |name: &String| entries[..place].iter().any(|other| other.name == *name);
            assert!(entry.after.iter().all(earlier), "{entry:?}");
        }
    }
}
