//! `labrun labs` lists the included labs, or shows what one lab is about.

use serde::Serialize;
use serde_json::{Value, json};

use super::{CliError, Globals, exit, output, table};
use labrun_lab::catalogue::{Entry, catalogue};
use labrun_lab::model::{LabFile, Lang};
use labrun_lab::{locale, localized};

/// List the included labs, or show what one lab is about.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A lab to show in detail: a lab file, a folder that contains a lab.yaml, or the name of an included lab
    lab: Option<String>,
}

impl Args {
    pub fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let lang = locale::lang();
        match (&self.lab, globals.json) {
            (None, true) => output::json(&catalogue(lang)?)?,
            (None, false) => {
                output::print(&listed(&catalogue(lang)?))?;
                output::message!("{}", localized!("подробнее: labrun labs ИМЯ", "details: labrun labs NAME"));
            }
            (Some(lab), is_json) => {
                let file = labrun_lab::load(lab)?.lab.file;
                let details = Details::of(&file, lang);
                match is_json {
                    true => output::json(&details)?,
                    false => {
                        output::print(&details.text())?;
                        output::message!("{}", localized!("запуск: labrun run {lab}", "start it: labrun run {lab}"));
                    }
                }
            }
        }
        Ok(exit::OK)
    }
}

/// The table of all labs.
fn listed(entries: &[Entry]) -> String {
    let head = match locale::lang() {
        Lang::Ru => ["Лабораторная", "Чему научит", "Для кого", "Длится", "После"],
        Lang::En => ["Lab", "You learn to", "For", "Takes", "After"],
    };
    let row = |entry: &Entry| {
        let learn = entry.learn.join("; ");
        vec![entry.name.clone(), learn, entry.audience.clone(), takes(entry), entry.after.join(", ")]
    };
    table::boxed("", &head, &entries.iter().map(row).collect::<Vec<_>>())
}

fn takes(entry: &Entry) -> String {
    let seconds = entry.takes.map(|takes| takes.0.as_secs());
    seconds.map(|seconds| localized!("{seconds} с", "{seconds} s")).unwrap_or_default()
}

/// A lab in detail.
#[derive(Debug, Serialize)]
struct Details {
    #[serde(flatten)]
    entry: Entry,
    title: String,
    goal: String,
    parts: Vec<Value>,
    questions: Vec<String>,
}

impl Details {
    fn of(lab: &LabFile, lang: Lang) -> Details {
        let own = lab.language(lang);
        let part = |part: &labrun_lab::model::Part| json!({"id": part.id, "title": part.title.get(own), "text": part.text.get(own).trim()});
        Details {
            entry: Entry::of(lab, lang),
            title: lab.title.get(own).trim().to_owned(),
            goal: lab.goal.get(own).trim().to_owned(),
            parts: lab.parts.iter().map(part).collect(),
            questions: lab
                .questions
                .iter()
                .map(|question| question.asked(&serde_json::json!({"vars": lab.vars})).get(own).trim().to_owned())
                .collect(),
        }
    }

    /// Its title and goal, then one line for each known property, and the lists.
    fn text(&self) -> String {
        let Details { entry, title, goal, .. } = self;
        let properties = [
            (localized!("Для кого", "For"), entry.audience.clone()),
            (localized!("Длится", "Takes"), takes(entry)),
            (localized!("После", "After"), entry.after.join(", ")),
            (localized!("Узлы", "Nodes"), entry.nodes_text()),
        ];
        let task = |part: &Value| {
            Some(format!("{}\n  {}", part["title"].as_str()?, part["text"].as_str()?).trim_end().to_owned())
        };
        let parts = self.parts.iter().filter_map(task).collect();
        let lists = [
            (localized!("Чему научит", "You learn to"), entry.learn.clone()),
            (localized!("Части", "Parts"), parts),
            (localized!("Вопросы", "Questions"), self.questions.clone()),
        ];
        let mut text = format!("{title}\n");
        if !goal.is_empty() {
            text += &format!("\n{goal}\n");
        }
        text.push('\n');
        for (name, value) in properties.iter().filter(|(_, value)| !value.is_empty()) {
            text += &format!("{name}: {value}\n");
        }
        for (name, items) in lists.into_iter().filter(|(_, items)| !items.is_empty()) {
            text += &format!("\n{name}:\n");
            items.iter().for_each(|item| text += &format!("- {item}\n"));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_has_a_row_for_every_included_lab() {
        let text = listed(&catalogue(Lang::En).unwrap());
        for lab in labrun_lab::library::builtin_labs() {
            assert!(text.lines().any(|line| line.starts_with(&format!("| {lab} "))), "{lab}: {text}");
        }
    }

    #[test]
    fn the_details_contain_only_what_the_lab_says() {
        let text = |name: &str| Details::of(&labrun_lab::load(name).unwrap().lab.file, Lang::En).text();
        let asynchronous = text("asynchronous");
        assert!(
            asynchronous.contains("\nAfter: ha-postgres\nNodes: 2 PostgreSQL, ZooKeeper, HAProxy\n"),
            "{asynchronous}"
        );
        assert!(asynchronous.contains("\nYou learn to:\n- find the writes"), "{asynchronous}");
        assert!(!asynchronous.contains("Questions"), "{asynchronous}");
        assert!(!text("ha-postgres").contains("\nAfter:"));
        assert!(text("nginx-tls").contains("- Two virtual hosts\n  `https://red.test/` must answer"));
    }
}
