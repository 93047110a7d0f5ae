//! The control questions of a report, with the answers of templates or of the student.

use std::sync::PoisonError;

use minijinja::context;
use minijinja::value::{Serde, Value};

use super::captured::{Captured, Reading};
use super::context::Layout;
use super::evidence::reference;
use super::functions::{link, prepared};
use super::render::Page;
use super::words::fill;
use super::{ReportError, markdown};
use labrun_compose::answers::{NodePort, Purpose};
use labrun_lab::answers::Grade;
use labrun_lab::expr;
use labrun_lab::library::LAB_FILE;
use labrun_lab::model::Question;
use labrun_record::{CheckResult, Run, Verdict};
use labrun_topology::Service;

impl Page<'_> {
    pub(super) fn questions(&mut self, layout: &Layout<'_>) -> Vec<Value> {
        let values = layout.question();
        let mut answered = Vec::new();
        for (place, question) in layout.evidence.run().lab.questions.iter().enumerate() {
            let captured = Captured::new(values["checks"].clone());
            let answer = if question.is_for_students() {
                self.students_answer(&question.id)
            } else {
                let all = context! { checks => Value::from_object(captured.clone()), ..Value::from(Serde(&values)) };
                self.answer(question, all, &captured).unwrap_or_else(|why| {
                    self.unanswered.push(place + 1);
                    why
                })
            };
            let read = readings(question.ask.get(self.lang)).into_iter().chain(captured.read());
            let answer = self.with_links(answer.trim().to_owned(), read);
            let tried = match layout.tried(&question.id) {
                Some(values) => {
                    self.text(&format!("report/tried.{}.md.j2", self.lang.code()), Value::from(Serde(&values)))
                }
                None => String::new(),
            };
            answered.push(context! {
                number => place + 1,
                id => &question.id,
                ask => question.asked(&values).get(self.lang).trim(),
                answer => Value::from_safe_string(format!("{answer}\n\n{}", tried.trim()).trim().to_owned()),
            });
        }
        answered
    }

    /// The answer of a template, or the text about why there is none. That is empty if the template does not exist.
    fn answer(&mut self, question: &Question, values: Value, captured: &Captured) -> Result<String, String> {
        let withheld = |page: &Self| page.withheld.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let before = withheld(self).len();
        let rendered = if let Some(text) = &question.answer_text {
            let name = format!("{LAB_FILE} ({})", question.id);
            let source = prepared(&name, &crate::required::name_empty_lists(text.get(self.lang)));
            let rendered = self.env.render_named_str(&name, &source, values);
            rendered.map_err(|error| ReportError::template(&name, &error))
        } else {
            let name =
                format!("questions/{}.{}.md.j2", question.answer.as_deref().unwrap_or_default(), self.lang.code());
            if self.templates.get(&name).is_none() {
                return Err(String::new());
            }
            self.render(&name, values)
        };
        // Evidence is named `CHECK/STEP` or `PART/CHECK/STEP`.
        let of_claims = withheld(self).into_iter().skip(before).filter(|one| one.line.is_none());
        let of_claims = of_claims.filter_map(|one| Some(one.missing.rsplit('/').nth(1)?.to_owned()));
        let needed = captured.read().into_iter().map(|(check, _)| check).chain(of_claims);
        let unanswered = Vec::from_iter(needed).iter().find_map(|check| self.why_without_values(check));
        match (rendered, unanswered) {
            (Ok(text), _) if text.trim() == self.words().label("no_answer_facts") => Err(text),
            (Ok(text), _) if !text.trim().is_empty() => Ok(text),
            (_, Some(why)) => Err(format!("*{}*", markdown::escape(&why))),
            (Ok(_), None) => Err(format!("*{}*", markdown::escape(self.words().label("no_answer_facts")))),
            (Err(error), None) => Err(self.failed(error)),
        }
    }

    fn why_without_values(&self, id: &str) -> Option<String> {
        let (words, run) = (self.words(), self.evidence.run());
        let Some(check) = self.check_result(id) else {
            let mut uses = run.lab.parts.iter().flat_map(|part| &part.checks);
            uses.find(|used| used.id.as_ref().unwrap_or(&used.uses) == id)?;
            return Some(fill(words.label("check_not_run"), &[id]));
        };
        let word = match check.verdict {
            Verdict::Pass if check.hidden && check.steps.is_empty() => "no_answer_facts",
            Verdict::Pass => return None,
            Verdict::Skipped => "check_not_run",
            _ => "check_not_passed",
        };
        Some(fill(words.label(word), &[check.title.get(self.lang).trim()]))
    }

    fn check_result(&self, id: &str) -> Option<&CheckResult> {
        self.evidence.run().parts.iter().flat_map(|part| &part.checks).find(|check| check.id == id)
    }

    /// Adds links to the facts from which these values were captured.
    fn with_links(&self, mut answer: String, read: impl Iterator<Item = Reading>) -> String {
        let fact = |(check, name): Reading| {
            let (check, name) = (self.check_result(&check).filter(|it| it.verdict == Verdict::Pass)?, name?);
            let captures = |definition: &serde_json::Value| definition["capture"].get(&name).is_some();
            let step = check.steps.iter().rfind(|step| step.definition.as_ref().is_some_and(captures))?;
            self.evidence.fact(step.facts.last()?)
        };
        for link in read.filter_map(fact).map(|fact| link(&reference(&fact.id))) {
            if answer.is_empty() || answer.contains(&link) {
                continue;
            }
            let ends_with_block =
                answer.lines().last().is_some_and(|line| line.starts_with("```") || line.starts_with('|'));
            answer += if ends_with_block { "\n\n" } else { " " };
            answer += &link;
        }
        answer
    }

    /// A student's answer with its grade.
    fn students_answer(&self, question: &str) -> String {
        let evidence = &self.evidence;
        let Some(answer) = evidence.run().answers.iter().find(|answer| answer.question == question) else {
            return String::new();
        };
        let word = |name: &str| evidence.words().label(name);
        let (reached, of) = answer.points;
        let (sign, grade) = match answer.grade {
            Grade::Correct => ("✓", word("answer_correct")),
            Grade::Wrong => ("✗", word("answer_wrong")),
            Grade::Missing => ("–", word("answer_missing")),
            Grade::ByHand => ("?", word("answer_by_hand")),
        };
        let reached = if answer.grade == Grade::ByHand { "…".to_owned() } else { reached.to_string() };
        let text = answer.text.as_ref().map(|text| markdown::fence(text.trim_end(), "text")).unwrap_or_default();
        format!("{text}\n\n**{sign} {grade}** · {}: {reached} {} {of}", word("points"), word("of"))
    }
}

/// The ports that the question about `ports` and `expose` is about, with the project's names for the nodes.
pub(super) fn node_ports(run: &Run) -> Vec<NodePort> {
    let mut ports = Vec::new();
    for node in &run.nodes {
        let own = match node.service {
            Service::Postgres { sql_port, .. } if run.is_plain() => vec![(sql_port, Purpose::Sql)],
            Service::Postgres { sql_port, rest_port, .. } => vec![(sql_port, Purpose::Sql), (rest_port, Purpose::Rest)],
            Service::Haproxy { sql_port, .. } | Service::Pgbouncer { sql_port } => {
                vec![(sql_port, Purpose::EntryPoint)]
            }
            _ => continue,
        };
        let service = node.compose_service.as_ref().unwrap_or(&node.name);
        ports.extend(own.into_iter().map(|(number, purpose)| NodePort { service: service.clone(), number, purpose }));
    }
    ports
}

/// The captured values that the text of a question names.
fn readings(ask: &str) -> Vec<Reading> {
    let reading = |path: String| {
        let mut names = path.strip_prefix("checks.")?.split('.').map(str::to_owned);
        Some((names.next()?, names.next()))
    };
    expr::check_template(ask).unwrap_or_default().into_iter().filter_map(reading).collect()
}
