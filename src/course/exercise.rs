//! A lab of the course: the lab file for students with a mistake, the correct one for instructors, and the answers.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use serde_json::{Map, Value, json};

use super::included::unusable;
use super::mistake::{self, Mistake, NODES, with_expectations};
use labrun_compose::project::facts;
use labrun_deploy::sketch;
use labrun_lab::catalogue::Entry;
use labrun_lab::model::{Lang, Node, Question};
use labrun_lab::{Diagnostic, Loaded, Outline, expr, settings};

/// The question about the wrong setting.
const MISTAKE: &str = "mistake";

/// A lab of the course.
pub struct Exercise {
    /// Its folder below `labs/`.
    pub folder: String,
    /// Its entry in the catalogue.
    pub entry: Entry,
    /// The included lab, as far as its [`Outline`] has it.
    pub loaded: Loaded,
    /// What students have to find.
    pub mistake: Mistake,
    /// The content of the included lab's file.
    right: Value,
    /// The facts about its compose project, on which accepted answers depend.
    facts: Value,
    given_text: OnceLock<Result<String, Diagnostic>>,
}

impl Exercise {
    /// Makes the exercise with this number from an included lab; `None` if it has no mistake for the course.
    pub fn of(entry: Entry, outline: Outline, number: usize) -> Result<Option<Exercise>, Diagnostic> {
        let Outline { loaded, content: right } = outline;
        let Some(mistake) = mistake::of(&loaded, &right) else { return Ok(None) };
        let folder = format!("{number:02}-{}", entry.name);

        // Rendering the project takes long, and few answers depend on it.
        let mut accepted = loaded.lab.file.questions.iter().flat_map(|question| &question.accept);
        let facts = if accepted.any(|answer| expr::is_template(answer)) {
            facts(&sketch(&loaded, 0).map_err(unusable)?.project)
        } else {
            Value::Null
        };
        Ok(Some(Exercise { folder, entry, loaded, mistake, right, facts, given_text: OnceLock::new() }))
    }

    /// The lab file for students as YAML. Both folders have it, so it is written once.
    pub fn given_text(&self) -> Result<&str, Diagnostic> {
        let text = self.given_text.get_or_init(|| yaml_of(&self.given()));
        text.as_deref().map_err(Diagnostic::clone)
    }

    /// The lab file for instructors as YAML.
    pub fn solution_text(&self) -> Result<String, Diagnostic> {
        yaml_of(&self.solution())
    }

    /// The content of the lab file for students.
    pub fn given(&self) -> Value {
        let questions = self.questions().into_iter().map(|mut question| {
            question.retain(|key, _| ["id", "ask", "choices"].contains(&key.as_str()));
            Value::Object(question)
        });
        let mut lab = with_questions(&with_expectations(&self.mistake.lab, &self.loaded), questions.collect());
        if !self.mistake.warnings.is_empty() {
            lab["accept_warnings"] = json!(self.mistake.warnings);
        }
        lab
    }

    /// The content of the lab file for instructors.
    pub fn solution(&self) -> Value {
        let right = with_expectations(&self.right, &self.loaded);
        let mut lab = with_questions(&right, self.questions().into_iter().map(Value::Object).collect());
        if let Some(Value::Array(parts)) = lab.get_mut("parts") {
            let needs: Vec<&str> = self.loaded.lab.parts.iter().map(|part| part.id.as_str()).collect();
            parts.push(json!({
                "id": "hidden",
                "title": {"ru": "Скрытая проверка", "en": "Hidden check"},
                "needs": needs,
                "checks": [{"use": self.hidden_check(), "points": 2}],
            }));
        }
        lab
    }

    /// The name of the hidden check. A handover needs exactly one cluster with a standby, and pg_rewind, without which a former
    /// leader does not always rejoin after the faults of the lab. A restart needs only a leader, and an agent or a node to restart.
    pub fn hidden_check(&self) -> &'static str {
        let topology = &self.loaded.lab.file.topology;
        if topology.is_plain() {
            return if topology.postgres_nodes().count() > 1 { "node-restart" } else { "crash-recovery" };
        }
        let nodes = topology.nodes.values().filter_map(|node| match node {
            Node::Postgres(node) => Some(settings::patroni(&topology.defaults, node)),
            _ => None,
        });
        let nodes: Vec<_> = nodes.collect();
        let rewind = ["bootstrap", "dcs", "postgresql", "use_pg_rewind"];
        let can_rejoin = |node| settings::at(node, &rewind) == Some(&Value::Bool(true));
        let scopes: BTreeSet<String> = nodes.iter().filter_map(|node| Some(node.get("scope")?.to_string())).collect();
        if nodes.len() > 1 && scopes.len() == 1 && nodes.iter().all(can_rejoin) { "handover" } else { "leader-restart" }
    }

    /// The questions that students answer: about the mistake, and those of the lab.
    fn questions(&self) -> Vec<Map<String, Value>> {
        let of_lab = self.right.get("questions").and_then(Value::as_array).into_iter().flatten();
        let of_lab = of_lab.filter_map(Value::as_object).cloned().map(|mut question| {
            if let Some(answer) = question.shift_remove("answer") {
                question.insert("model".to_owned(), answer);
            }
            // It belongs to the answer in the report.
            question.shift_remove("try");
            question
        });
        let about_mistake = [
            json!({
                "id": MISTAKE,
                "ask": {
                    "ru": "Какая настройка в lab.yaml была неверной? Напишите только её имя, например: ttl",
                    "en": "Which setting in lab.yaml was wrong? Write only its name, for example: ttl",
                },
                "accept": self.names_of_mistake(),
            }),
            json!({
                "id": "why",
                "ask": {
                    "ru": "Почему с этой настройкой проверка не проходила? Приведите команду или измерение, по которым это видно.",
                    "en": "Why did a check not pass with this setting? Name a command or a measurement that shows it.",
                },
                "points": 2,
            }),
        ];
        about_mistake.iter().filter_map(Value::as_object).cloned().chain(of_lab).collect()
    }

    /// The accepted names of the wrong settings: `nofailover`, `tags.nofailover`, and so on.
    fn names_of_mistake(&self) -> Vec<String> {
        if let Some(node) = &self.mistake.missing_node {
            return vec![NODES.to_owned(), format!("topology.{NODES}"), format!("{NODES}.{node}"), node.clone()];
        }
        let paths = self.mistake.changes.iter().map(|change| &change.path);
        let names = paths.flat_map(|path| (0..path.len()).rev().map(|start| path[start..].join(".")));
        let mut seen = BTreeSet::new();
        names.filter(|name| seen.insert(name.clone())).collect()
    }

    /// The questions as students read them, each with its name and an accepted answer, if there is one.
    pub fn answers(&self, lang: Lang) -> Result<Vec<(Question, Option<String>)>, Diagnostic> {
        let questions = self.questions().into_iter().map(|question| {
            let mut question: Question = serde_json::from_value(Value::Object(question)).map_err(unusable)?;
            let known = self.loaded.lab.file.questions.iter().find(|known| known.id == question.id);
            // The name of the DCS is already part of this text.
            question.ask = known.map_or(question.ask, |known| known.ask.clone());
            let accepted = question.accept.iter().filter_map(|accepted| expr::render(accepted, &self.facts).ok());
            let of_choices = question.choices.iter().map(|choice| choice.get(lang)).collect::<Vec<_>>();
            let accepted: Vec<String> = accepted.collect();
            let chosen = accepted.iter().find(|answer| of_choices.contains(&answer.as_str()));
            let answer = chosen.or(accepted.first()).cloned();
            Ok((question, answer))
        });
        questions.collect()
    }
}

fn with_questions(lab: &Value, questions: Vec<Value>) -> Value {
    let mut lab = lab.clone();
    if let Some(keys) = lab.as_object_mut() {
        keys.shift_remove("about");
        keys.shift_remove("for_projects");
        keys.insert("questions".to_owned(), Value::Array(questions));
    }
    lab
}

fn yaml_of(lab: &Value) -> Result<String, Diagnostic> {
    let options = serde_saphyr::ser_options! { prefer_block_scalars: false, compact_list_indent: false };
    serde_saphyr::to_string_with_options(lab, options).map_err(unusable)
}
