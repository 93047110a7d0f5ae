//! The values for templates: the run, arranged for a page. Values are plain (numbers, texts); filters format them.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};

use super::by_hand::Commands;
use super::commands;
use super::evidence::{Evidence, Found, Reference, file_anchor, reference};
use super::names::{agents, language, programs, source_word};
use super::questions::node_ports;
use super::siblings::{self, Sibling};
use super::words::{Words, sign};
use super::{key_figures, project_commands, roles, sentences, settings, shown, survival};
use labrun_compose::answers::ProjectFacts;
use labrun_lab::declared::Declared;
use labrun_lab::kinds::Layer;
use labrun_lab::locale::within;
use labrun_lab::model::{Lang, Text};
use labrun_lab::types::{Type, described, report};
use labrun_record::run::{QUESTIONS, has_own_table};
use labrun_record::{CheckResult, Fact, Run, Source, StepResult, Verdict, caveats};
use labrun_topology::{ConfigFile, Service};

/// Bytes of a fact's output that the appendix shows; its file in `facts/` is complete.
const SHOWN_BYTES: usize = 8 * 1024;

/// Which report is written. The one to hand in has the student's names, and no points.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Complete,
    /// The report to hand in.
    Short,
}

/// Arranges a run for templates.
pub struct Layout<'r> {
    /// The evidence.
    pub evidence: &'r Evidence,
    /// The language.
    pub lang: Lang,
    /// Templates read it as `short`.
    pub form: Form,
}

impl Layout<'_> {
    fn run(&self) -> &Run {
        self.evidence.run()
    }

    fn words(&self) -> &Words {
        self.evidence.words()
    }

    fn text(&self, text: &Text) -> String {
        text.get(self.lang).trim().to_owned()
    }

    /// The values of the page, except for the parts and the answers, which are rendered first and then added.
    pub fn page(&self) -> Value {
        let (run, files) = (self.run(), self.files_of_parts());
        let siblings = siblings::of(&files);
        let lines = |lines: &[Text]| Vec::from_iter(lines.iter().map(|line| self.text(line)));
        described(
            json!({
                "w": self.words().page,
                "short": self.form == Form::Short,
                "lang": self.lang.code(),
                "lab": {
                    "title_page": run.lab.title_page.as_ref().map(|it| json!({"top": lines(&it.top), "bottom": lines(&it.bottom)})),
                    "name": run.lab.name,
                    "title": self.text(&run.lab.title),
                    "topic": self.text(&run.lab.topic),
                    "goal": self.text(&run.lab.goal),
                    "sha256": run.lab_sha256,
                },
                "run": {
                    "id": run.id,
                    "labrun_version": run.labrun_version,
                    "deployment": run.deployment,
                    "backend": run.backend,
                    "is_design": survival::is_of_design(run),
                    "is_own_project": self.evidence.own_project().is_some(),
                    "changes_in_copy": lines(&run.changes_in_copy),
                    "compose_file": self.evidence.project().compose,
                    "compose_command": project_commands::compose(self.evidence.project()),
                    "agents": agents(run),
                    "started": run.started,
                    "took_ms": run.took_ms,
                    "verdict": self.verdict(run.verdict),
                    "points": points(run.points),
                    "versions": run.versions,
                    "programs": programs(run),
                    "notes": run.notes.iter().map(|note| self.text(note)).collect::<Vec<_>>(),
                    "untested": caveats::untested(run).map(|it| sentences::sentence(it.get(self.lang))),
                    "caveats": Vec::from_iter(caveats::of(run).iter().map(|it| sentences::sentence(it.get(self.lang)))),
                    "passed": run.parts.iter().filter(|part| part.verdict == Verdict::Pass).count(),
                    "parts": run.lab.parts.len(),
                    "diagnosis": run.diagnosis().map(|found| found.text(self.lang)),
                    "mistakes": Vec::from_iter(run.mistakes.iter().map(|mistake| json!({
                        "place": mistake.place,
                        "message": self.text(&mistake.message),
                        "help": mistake.help.as_ref().map(|help| self.text(help)),
                    }))),
                },
                "checks": Vec::from_iter(run.parts.iter().flat_map(|part| {
                    part.checks.iter().map(|check| self.check(&part.id, check)["check"].take())
                })),
                "figures": self.figures(),
                "nodes": self.nodes(),
                "facts": run.facts.iter().map(|fact| self.fact(fact)).collect::<Vec<_>>(),
                "roles": self.roles(),
                "settings": self.settings(),
                "project_files": Vec::from_iter(run.project.iter().map(|file| {
                    let is_printed = files.iter().any(|it| it.path == file.path) && !siblings.contains_key(&file.path);
                    self.project_file(file, is_printed)
                })),
            }),
            || report::page_frame(labels()),
        )
    }

    /// The files of the parts that have run, in order.
    fn files_of_parts(&self) -> Vec<&ConfigFile> {
        let run = self.run();
        // A design's files stand in the evidence.
        if survival::is_of_design(run) {
            return Vec::new();
        }
        let has_run = |id: &str| run.parts.iter().any(|part| part.id == id && part.verdict != Verdict::Skipped);
        let paths = run.lab.parts.iter().filter(|part| has_run(&part.id)).flat_map(|part| &part.files);
        paths.filter_map(|path| run.project.iter().find(|file| file.path == *path)).collect()
    }

    fn project_file(&self, file: &ConfigFile, is_printed: bool) -> Value {
        let is_of_part = self.run().lab.parts.iter().any(|part| part.files.contains(&file.path));
        // Files with variables are often kept out of the repository to which a report is pushed.
        let is_wanted = is_of_part || (self.form == Form::Short && !file.path.ends_with(".env"));
        json!({
            "path": file.path,
            "anchor": file_anchor(&file.path),
            "printed": is_printed,
            "in_evidence": is_wanted && !is_printed,
            "sha256": sha256(file.content.as_bytes()),
            "language": language(&file.path),
            "content": file.content,
            "bytes": file.content.len(),
            "lines": file.content.lines().count(),
        })
    }

    /// A verdict with its sign and label.
    pub fn verdict(&self, verdict: Verdict) -> Value {
        json!({ "id": verdict.word(), "sign": sign(verdict), "word": self.words().verdict(verdict) })
    }

    /// All parts in the lab's order, including those that the run did not reach; `sections` returns the text of each check.
    pub fn parts(&self, sections: &dyn Fn(&str, &CheckResult) -> Value) -> Value {
        let (run, siblings) = (self.run(), siblings::of(&self.files_of_parts()));
        let parts = run.lab.parts.iter().enumerate().map(|(place, part)| {
            let result = run.parts.iter().find(|result| result.id == part.id);
            let verdict = result.map_or(Verdict::Skipped, |result| result.verdict);
            let checks: &[CheckResult] = result.map_or(&[], |result| &result.checks);
            let files: Vec<Value> = part.files.iter().filter_map(|path| self.file(path, &siblings)).collect();
            json!({
                "number": place + 1,
                "id": part.id,
                "title": self.text(&part.title),
                "text": self.text(&part.text),
                "reached": result.is_some(),
                "verdict": self.verdict(verdict),
                "reason": result.and_then(|result| within(self.lang, || sentences::reason(result, run))),
                "points": points(sum_points(checks)),
                "proves": Vec::from_iter(checks.iter().map(|it| within(self.lang, || sentences::conclusion(it, self.evidence)))),
                "complete": checks.iter().all(|check| self.is_complete(check)),
                "facts": self.facts_of(&part.id),
                "files": files,
                "checks": checks.iter().map(|check| sections(&part.id, check)).collect::<Vec<_>>(),
            })
        });
        described(parts.collect(), report::parts)
    }

    /// The links to the facts of a part.
    fn facts_of(&self, part: &str) -> Vec<Value> {
        let prefix = format!("{part}/");
        let facts = self.run().facts.iter().filter(|fact| fact.scope.starts_with(&prefix));
        facts.map(|fact| pair(&reference(&fact.id))).collect()
    }

    /// The values of a check.
    pub fn check(&self, part: &str, check: &CheckResult) -> Value {
        let alone = self.run().parts.iter().any(|result| result.id == part && result.checks.len() == 1);
        described(
            json!({
                "w": self.words().page,
                "short": self.form == Form::Short,
                "lang": self.lang.code(),
                "dcs": self.run().dcs_name(),
                "agent": self.words().label("agent"),
                "part_id": part,
                "check_id": check.id,
                "alone": alone,
                "check": {
                    "id": check.id,
                    "uses": check.uses,
                    "in_place": check.uses == labrun_lab::in_place::check_name(part),
                    "title": self.text(&check.title),
                    "proves": self.text(&check.proves),
                    "verdict": self.verdict(check.verdict),
                    "reason": check.reason.as_ref().map(|reason| self.text(reason)),
                    "diagnosis": check.diagnosis.as_ref().map(|found| found.text(self.lang)),
                    "has_run_diagnosis": check.diagnosis.is_some() && check.diagnosis.as_ref() == self.run().diagnosis(),
                    "points": points(check.points),
                    "took_ms": check.span_ms.1.saturating_sub(check.span_ms.0),
                    "params": check.params,
                    "steps": check.steps.iter().map(|step| self.step(step)).collect::<Vec<_>>(),
                    "failed": check.steps.iter().find(|step| step.verdict != Verdict::Pass).map(|step| self.step(step)),
                    "collected": self.collected(part, check),
                    "commands": self.commands(part, check),
                    "complete": self.is_complete(check),
                },
                "settings": self.settings(),
            }),
            || report::check(labels()),
        )
    }

    /// Whether every fact that the check's steps recorded exists. Without its facts, a verdict proves nothing to a reader.
    fn is_complete(&self, check: &CheckResult) -> bool {
        check.steps.iter().flat_map(|step| &step.facts).all(|id| self.evidence.fact(id).is_some())
    }

    /// A row of the table of steps.
    pub fn step(&self, step: &StepResult) -> Value {
        let mut found = step.facts.iter().filter(|id| self.evidence.fact(id).is_some());
        json!({
            "id": step.id,
            "title": within(self.lang, || sentences::title(step, self.evidence)),
            "action": step.action,
            "verdict": self.verdict(step.verdict),
            "reason": step.reason.as_ref().map(|reason| self.text(reason)),
            "condition": step.condition.as_ref().map(|condition| self.text(condition)),
            "took_ms": step.span_ms.1.saturating_sub(step.span_ms.0),
            "deadline_ms": step.deadline.as_ref().map(|(ms, _)| ms),
            "derivation": step.deadline.as_ref().map(|(_, derivation)| self.words().derivation(derivation, self.lang)),
            "fact": found.next_back().map(|id| pair(&reference(id))),
            "complete": step.facts.iter().all(|id| self.evidence.fact(id).is_some()),
        })
    }

    /// Facts that belong to the check but to none of its steps: collected for the diagnosis when it did not pass.
    fn collected(&self, part: &str, check: &CheckResult) -> Value {
        let prefix = format!("{part}/{}/", check.id);
        let of_steps = |id: &String| check.steps.iter().any(|step| step.facts.contains(id));
        let facts = self.run().facts.iter().filter(|fact| fact.scope.starts_with(&prefix) && !of_steps(&fact.id));
        // The table of losses has the links to the other facts of its step.
        let tables = Vec::from_iter(check.steps.iter().filter(|step| has_own_table(&step.action)));
        let facts = facts.filter(|fact| tables.iter().all(|step| fact.scope != format!("{prefix}{}", step.id)));
        facts.map(|fact| pair(&reference(&fact.id))).collect()
    }

    /// The commands of a check, in order.
    fn commands(&self, part: &str, check: &CheckResult) -> Value {
        let facts = check.steps.iter().filter_map(|step| self.evidence.fact(step.facts.last()?));
        // labrun's commands need a deployment, and `labrun check` leaves none.
        let facts = facts.filter(|_| self.evidence.own_project().is_none());
        let mut labrun: Vec<String> = facts.clone().filter_map(|fact| commands::for_user(fact, self.run())).collect();
        // Any other command can change something, also when it is repeated.
        labrun.dedup_by(|next, last| next == last && last == commands::STATUS);
        // A statement that still waits would take effect if the session that blocks it were closed first.
        let facts = super::sessions::abandoned(self.run(), part, check).chain(facts);
        let facts = facts.filter(|_| self.evidence.own_project().is_none());
        let mut sessions: Vec<String> = facts.filter_map(|fact| commands::in_session(fact, self.run())).collect();
        let mut seen = std::collections::BTreeSet::new();
        sessions.retain(|session| seen.insert(session.clone()));
        labrun.extend(sessions.into_iter().map(|session| format!("{session} --close")));
        let by_hand = self.evidence.by_hand(self.lang).get(&(part.to_owned(), check.id.clone())).cloned();
        let Commands { preparation, steps, clean_up } = by_hand.unwrap_or_default();
        json!({ "labrun": labrun, "preparation": preparation, "by_hand": steps, "clean_up": clean_up })
    }

    /// A fact for the appendix.
    fn fact(&self, fact: &Fact) -> Value {
        let output = &fact.output;
        let terminal = shown::terminal(fact, self.evidence);
        let shown = cut(output, SHOWN_BYTES);
        let link = reference(&fact.id);
        json!({
            "id": fact.id,
            "anchor": link.anchor,
            "scope": fact.scope,
            // The sentences about a fault have the moment of its injection.
            "at_ms": fact.fault().map_or(fact.at_ms, |fault| fault.at),
            "took_ms": fact.took_ms,
            "node": fact.node,
            "role": fact.role.as_deref().map(|role| self.words().role(role)),
            "source": source_word(&fact.source, self.run(), self.words()),
            "command": terminal.as_ref().filter(|it| it.output.trim_end() == output.trim_end()).map(|it| &it.command),
            "request": shown::request(fact),
            "transcript": terminal.as_ref().filter(|_| fact.transcript.is_some()).map(|it| format!("$ {}\n{}", it.command, it.output)),
            "output": shown,
            "left_bytes": output.len() - shown.len(),
            "sha256": sha256(output.as_bytes()),
        })
    }

    fn file(&self, path: &str, siblings: &BTreeMap<String, Sibling>) -> Option<Value> {
        let file = self.run().project.iter().find(|file| file.path == path)?;
        Some(json!({
            "path": path,
            "sibling": siblings.get(path),
            "anchor": file_anchor(path),
            "language": language(path),
            "content": file.content,
        }))
    }

    /// The values for answers to control questions: facts about the project's files, and the two ports of a database node.
    pub fn question(&self) -> Value {
        let project = self.evidence.project();
        let forwarder = |service: &str, port: &str| {
            let node =
                self.run().nodes.iter().find(|node| node.compose_service.as_ref().unwrap_or(&node.name) == service)?;
            let (Service::Haproxy { sql_port, .. } | Service::Pgbouncer { sql_port }) = &node.service else {
                return None;
            };
            (port.parse() == Ok(*sql_port)).then(|| node.service.title())
        };
        let ports = project.services.iter().flat_map(|service| {
            service.ports.iter().map(|port| {
                json!({
                    "service": service.name,
                    "directive": port.directive,
                    "container": port.container,
                    "host": port.host,
                    "host_ip": port.host_ip,
                    "at": port.at,
                    "leads_to_sql_through": forwarder(&service.name, &port.container),
                })
            })
        });
        let database = self.run().nodes.iter().find_map(|node| match &node.service {
            Service::Postgres { sql_port, rest_port, .. } => Some((sql_port.to_string(), rest_port.to_string())),
            _ => None,
        });
        described(
            json!({
                "w": self.words().page,
                "short": self.form == Form::Short,
                "dcs": self.run().dcs_name(),
                "vars": self.run().lab.vars,
                "topology": Declared::of(&self.run().lab),
                "checks": self.run().captured(),
                "project": project,
                "project_facts": ProjectFacts::of(&self.run().project, &node_ports(self.run())),
                "ports": ports.collect::<Vec<_>>(),
                "sql_port": database.as_ref().map(|(sql, _)| sql),
                "rest_port": database.as_ref().map(|(_, rest)| rest).filter(|_| !self.run().is_plain()),
            }),
            || report::question(labels()),
        )
    }

    /// The experiment for a question, or `None` if there was none and the reason is not worth a sentence.
    pub fn tried(&self, question: &str) -> Option<Value> {
        let run = self.run();
        let tried = run.tried.iter().find(|tried| tried.question == question)?;
        if tried.verdict == Verdict::Skipped && run.backend == "local" {
            return None;
        }
        Some(described(
            json!({
                "w": self.words().page,
                "short": self.form == Form::Short,
                "part_id": QUESTIONS,
                "check_id": tried.question,
                "experiment": tried.experiment,
                "verdict": self.verdict(tried.verdict),
                "reason": tried.reason.as_ref().map(|reason| self.text(reason)),
                "steps": tried.steps.iter().map(|step| step.id.as_str()).collect::<Vec<_>>(),
            }),
            || report::tried(labels()),
        ))
    }

    fn nodes(&self) -> Value {
        let run = self.run();
        let nodes = run.nodes.iter().map(|node| {
            let first = roles::initial(run, &node.name);
            let last = run.timeline.iter().rfind(|change| change.node == node.name);
            let kind = node.service.kind();
            let ports = node.service.named_ports().into_iter().filter(|_| node.service.layer() == Layer::Service);
            let ports: Map<String, Value> = ports.map(|(name, port)| (name.to_owned(), port.into())).collect();
            json!({
                "name": node.name,
                "kind": kind,
                "kind_word": self.words().services.get(kind).map_or(node.service.title(), String::as_str),
                "member": node.service.member(),
                "ports": ports,
                "address": node.address,
                "published": node.published,
                "compose_service": node.compose_service.as_ref().filter(|service| **service != node.name),
                "first_role": first.as_deref().map(|role| self.words().role(role)),
                "last_role": last.map(|change| self.words().role(&change.role)),
            })
        });
        nodes.collect()
    }

    fn roles(&self) -> Value {
        let changes = self.run().timeline.iter().enumerate().map(|(place, change)| {
            json!({
                "id": format!("R{}", place + 1),
                "at_ms": change.at_ms,
                "node": change.node,
                "role": self.words().role(&change.role),
                "timeline": change.timeline,
            })
        });
        changes.collect()
    }

    fn settings(&self) -> Value {
        settings::values(&self.run().timing)
    }

    /// The key figures of the run, each with its facts: the outages, and the results of the workloads.
    fn figures(&self) -> Value {
        let run = self.run();
        let outages = run.outages.iter().filter(|outage| self.evidence.fact(&outage.fact).is_some());
        let outages: Vec<Value> = outages
            .map(|outage| {
                let Found { mut value, references } = self.evidence.outage_seen(outage);
                value["references"] = references.iter().map(pair).collect();
                value
            })
            .collect();
        let workloads = run.facts.iter().filter_map(|fact| {
            let Source::Workload { name } = &fact.source else { return None };
            let (lost, acked) = fact.stopped_workload()?.lost_of_acked()?;
            Some(json!({ "name": name, "acked": acked, "lost": lost, "reference": pair(&reference(&fact.id)) }))
        });
        json!({
            "rows": key_figures::rows(self.evidence, self.lang),
            "ready_after_ms": run.ready_after_ms,
            "outages": outages,
            "workloads": workloads.collect::<Vec<_>>(),
        })
    }
}

/// The type of `w`.
fn labels() -> Type {
    Type::map(Type::Text)
}

fn pair(reference: &Reference) -> Value {
    json!({ "text": reference.text, "anchor": reference.anchor })
}

fn points((reached, of): (u32, u32)) -> Value {
    json!({ "reached": reached, "of": of })
}

/// Checks with an infrastructure error count in neither number.
fn sum_points(checks: &[CheckResult]) -> (u32, u32) {
    let counted = checks.iter().filter(|check| check.verdict != Verdict::InfraError);
    counted.fold((0, 0), |(reached, of), check| (reached + check.points.0, of + check.points.1))
}

/// The text up to a limit, cut at a character boundary.
fn cut(text: &str, limit: usize) -> &str {
    let mut end = limit.min(text.len());
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    &text[..end]
}

/// SHA-256 in hex.
pub fn sha256(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}
