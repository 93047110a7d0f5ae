//! Draws pictures from a run's facts, and provides the template functions that insert them into the page.

mod narration;
mod start;

use std::sync::{Arc, Mutex, PoisonError};

use minijinja::value::{Rest, Serde, Value};
use minijinja::{Environment, State};

use super::diagram;
use super::evidence::{Evidence, Scope, reference};
use super::figures;
use super::functions::{link, scope};
use super::markdown;
use super::picture::fork::{self, Branch, Fork};
use super::picture::lanes;
use super::picture::svg::Svg;
use super::picture::terminal::{self, Entry};
use super::picture::{self, Screen, topology};
use super::words::fill;
use super::{commands, roles, sessions, shown, words::Words};
use labrun_lab::model::Lang;
use labrun_record::outage::phases;
use labrun_record::run::Outage;
use labrun_record::run::QUESTIONS;
use labrun_record::{CheckResult, Fact, Run, Source, StepResult, Verdict};

/// Lines of one output that a terminal picture shows; the appendix shows more.
const SHOWN_LINES: usize = 24;
/// The lines that the outputs in one picture share, and the minimum for each output.
const SHARED_LINES: (usize, usize) = (36, 10);
/// The lines of one window; if the next command does not fit, it gets its own window.
const WINDOW_LINES: usize = 30;

/// Stands for the number of a picture until the page is complete. No text of a lab or a node can contain it.
pub const NUMBER: char = '\u{1}';

/// A picture and its path.
#[derive(Debug, Clone)]
pub struct Picture {
    /// Its path, relative to the report.
    pub path: String,
    /// The drawing.
    pub svg: Svg,
    /// The drawing for narrow screens. Only the HTML page contains it.
    pub narrow: Svg,
}

/// The pictures of a report, in the order of their appearance.
pub type Pictures = Arc<Mutex<Vec<Picture>>>;

/// Draws the pictures that templates request.
#[derive(Clone)]
pub struct Artist {
    evidence: Arc<Evidence>,
    pictures: Pictures,
    lang: Lang,
}

impl Artist {
    /// An artist for one report.
    pub fn new(evidence: &Arc<Evidence>, lang: Lang) -> Self {
        Artist { evidence: Arc::clone(evidence), pictures: Pictures::default(), lang }
    }

    /// The pictures drawn so far.
    pub fn pictures(&self) -> Vec<Picture> {
        self.pictures.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Adds the functions that draw pictures and tables to templates.
    pub fn add_functions(&self, env: &mut Environment<'static>) {
        let artist = self.clone();
        env.add_function("terminal", move |state: &State, names: Rest<String>| {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            let is_layout = state.name() == "report/check.md.j2";
            Value::from_safe_string(artist.terminal(&scope(state), &names, is_layout))
        });
        let artist = self.clone();
        env.add_function("terminals", move |state: &State| Value::from_safe_string(artist.terminals(&scope(state))));
        let artist = self.clone();
        env.add_function("narration", move |state: &State| Value::from_safe_string(artist.narration(&scope(state))));
        let artist = self.clone();
        env.add_function("sessions", move |state: &State| Value::from_safe_string(artist.sessions(&scope(state))));
        let artist = self.clone();
        env.add_function("lanes", move |state: &State| Value::from_safe_string(artist.lanes(&scope(state))));
        let artist = self.clone();
        env.add_function("outage_picture", move |state: &State| Value::from_safe_string(artist.outage(&scope(state))));
        let artist = self.clone();
        env.add_function(
            "fork_picture",
            move |state: &State, position: String, shared: Vec<String>, dropped: Serde<Branch>, kept: Serde<Branch>| {
                let fork = Fork { shared, position, dropped: dropped.0, kept: kept.0 };
                Value::from_safe_string(artist.fork(&scope(state), &fork))
            },
        );
        let artist = self.clone();
        env.add_function("topology_picture", move || Value::from_safe_string(artist.topology()));
        let artist = self.clone();
        env.add_function("project_start", move || Value::from_safe_string(artist.project_start()));
        let artist = self.clone();
        env.add_function("application_tables", move || {
            Value::from_safe_string(super::application::tables(&artist.evidence, artist.lang))
        });
        let artist = self.clone();
        env.add_function("survival_targets", move || {
            Value::from_safe_string(super::survival::targets(&artist.evidence, artist.lang))
        });
        let artist = self.clone();
        env.add_function("survival_tables", move || {
            Value::from_safe_string(super::survival::losses(&artist.evidence, artist.lang))
        });
    }

    fn words(&self) -> &Words {
        self.evidence.words()
    }

    fn run(&self) -> &Run {
        self.evidence.run()
    }

    /// Draws a picture for each screen, stores it, and returns the Markdown that shows it.
    fn show(&self, name: &str, alt: &str, draw: impl Fn(Screen) -> Svg) -> String {
        let mut pictures = self.pictures.lock().unwrap_or_else(PoisonError::into_inner);
        let name = markdown::slug(name);
        let path = (1..)
            .map(|count| match count {
                1 => format!("images/{name}.{}.svg", self.lang.code()),
                _ => format!("images/{name}-{count}.{}.svg", self.lang.code()),
            })
            .find(|path| pictures.iter().all(|picture| picture.path != *path))
            .unwrap_or_default();
        let (alt, figure) = (markdown::escape(alt.trim()), markdown::escape(self.words().label("picture_number")));
        let text = format!("![{alt}]({path})\n\n*{figure} {NUMBER}. {alt}*\n\n");
        pictures.push(Picture { path, svg: draw(Screen::Wide), narrow: draw(Screen::Narrow) });
        text
    }

    /// The last fact of each of these steps. The layout of checks shows the step at which one stopped, so its text does not.
    fn terminal(&self, scope: &Scope, names: &[&str], is_layout: bool) -> String {
        let steps = names.iter().filter_map(|name| self.evidence.step_facts(scope, name));
        let steps = steps.filter(|(step, _)| is_layout || Some(step.id.as_str()) != self.failed_step(scope));
        let mut facts: Vec<&Fact> = steps.filter_map(|(_, facts)| facts.first().copied()).collect();
        // A text that chooses several steps has its own sentence about a fault.
        if facts.len() > 1 {
            facts.retain(|fact| {
                self.entry(fact).is_some() || !shown::observation(fact, &self.evidence, self.lang).is_empty()
            });
        }
        self.window(scope, &format!("{}-{}-{}", scope.part, scope.check, names.join("-")), &facts)
    }

    fn failed_step(&self, scope: &Scope) -> Option<&str> {
        Some(&self.check(scope)?.steps.iter().find(|step| step.verdict != Verdict::Pass)?.id)
    }

    fn sessions(&self, scope: &Scope) -> String {
        let table = |check| sessions::table(&self.evidence, &scope.part, check, self.lang);
        self.check(scope).and_then(table).unwrap_or_default()
    }

    /// The table of a check's sessions, and windows for its other facts.
    fn terminals(&self, scope: &Scope) -> String {
        self.check(scope).map(|check| self.sessions(scope) + &self.windows(scope, &check.steps)).unwrap_or_default()
    }

    /// Windows for the steps that are not in that table, with as many commands in each as fit.
    fn windows(&self, scope: &Scope, steps: &[StepResult]) -> String {
        let table = self.sessions(scope);
        let mut groups: Vec<Vec<&Fact>> = Vec::new();
        let mut lines = WINDOW_LINES;
        for step in steps.iter().filter(|step| Some(step.id.as_str()) != self.failed_step(scope)) {
            let Some(fact) = step.facts.last().and_then(|id| self.evidence.fact(id)) else { continue };
            if !table.is_empty() && sessions::client(fact).is_some() {
                continue;
            }
            let more = fact.output.lines().count().min(SHOWN_LINES) + 3;
            match groups.last_mut() {
                Some(group) if lines + more <= WINDOW_LINES => group.push(fact),
                _ => {
                    groups.push(vec![fact]);
                    lines = 0;
                }
            }
            lines += more;
        }
        let windows = groups.iter().enumerate();
        windows
            .map(|(count, facts)| self.window(scope, &format!("{}-{}-{}", scope.part, scope.check, count + 1), facts))
            .collect()
    }

    fn check(&self, scope: &Scope) -> Option<&CheckResult> {
        let part = self.run().parts.iter().find(|part| part.id == scope.part)?;
        part.checks.iter().find(|check| check.id == scope.check)
    }

    /// The title of a check's pictures, or of a question's experiment.
    fn title(&self, scope: &Scope) -> &str {
        let question = || self.run().lab.questions.iter().find(|question| question.id == scope.check);
        let title = match scope.part == QUESTIONS {
            true => question().map(|question| &question.ask),
            false => self.check(scope).map(|check| &check.title),
        };
        title.map_or("", |title| title.get(self.lang)).trim()
    }

    /// A picture for each run of facts that have a terminal, and the others as observations.
    fn window(&self, scope: &Scope, name: &str, facts: &[&Fact]) -> String {
        let entries = Vec::from_iter(facts.iter().map(|fact| (*fact, self.entry(fact))));
        let shown = entries.chunk_by(|one, next| one.1.is_some() && next.1.is_some()).map(|chunk| match chunk {
            [(fact, None)] => self.observation(fact),
            _ => self.picture(scope, name, chunk),
        });
        shown.collect()
    }

    fn picture(&self, scope: &Scope, name: &str, facts: &[(&Fact, Option<Entry>)]) -> String {
        let entries = Vec::from_iter(facts.iter().filter_map(|(_, entry)| entry.clone()));
        let more = |left: usize| fill(&self.words().picture.more_lines, &[&left.to_string()]);
        let (title, most) = (self.title(scope), most_lines(entries.len()));
        let steps = Vec::from_iter(facts.iter().filter_map(|(fact, _)| self.step_title(fact))).join(". ");
        let caption = if steps.is_empty() { title } else { &steps };
        let picture = self.show(name, caption, |screen| terminal::draw(title, &entries, most, more, screen));
        let links = Vec::from_iter(facts.iter().map(|(fact, _)| link(&reference(&fact.id))));
        format!("{} {}\n\n", picture.trim_end(), links.join(" "))
    }

    fn observation(&self, fact: &Fact) -> String {
        if let Some(table) = super::survival::cases(fact, &self.evidence, self.lang) {
            return table;
        }
        let place = match (&fact.source, &fact.node) {
            (Source::Fault { fault, .. }, Some(_)) => {
                format!("{} {}", self.words().fault(fault), fact.nodes().join(", "))
            }
            (Source::Logs { .. }, _) => format!("{} {}", self.words().label("log_of"), self.node_and_role(fact)),
            (Source::Haproxy { .. }, Some(node)) if self.has_added_statistics(node) => {
                format!("{node} ({})", self.words().label("added_statistics"))
            }
            _ => self.node_and_role(fact),
        };
        let (title, body) = (self.step_title(fact), shown::observation(fact, &self.evidence, self.lang));
        let link = link(&reference(&fact.id));
        if body.is_empty() {
            let sentence = title.map_or_else(|| format!("{place}."), |title| format!("{title} ({place})."));
            return format!("{} {link}\n\n", markdown::escape(&sentence));
        }
        let caption = title.map_or_else(|| place.clone(), |title| format!("{title} · {place}"));
        format!("*{}* {link}\n\n{body}\n", markdown::escape(&caption))
    }

    fn has_added_statistics(&self, node: &str) -> bool {
        self.evidence.own_project().is_some_and(|project| project.has_added_statistics(node))
    }

    fn step_title(&self, fact: &Fact) -> Option<&str> {
        Some(commands::step_of(fact, self.run())?.title.get(self.lang).trim()).filter(|title| !title.is_empty())
    }

    /// The step's title, its command and the output.
    fn entry(&self, fact: &Fact) -> Option<Entry> {
        let shown::Terminal { command, output } = shown::terminal(fact, &self.evidence)?;
        let note =
            Vec::from_iter(self.step_title(fact).map(str::to_owned).into_iter().chain([self.node_and_role(fact)]));
        Some(Entry { note: note.join(" · "), command, output })
    }

    /// The node with its role at that time, the whole cluster, or the workload.
    fn node_and_role(&self, fact: &Fact) -> String {
        match (&fact.source, &fact.node) {
            (Source::Workload { name }, _) => fill(&self.words().picture.workload, &[name]),
            (_, Some(node)) => match &fact.role {
                Some(role) => format!("{node} ({})", self.words().role(role)),
                None => node.clone(),
            },
            (_, None) => self.words().picture.whole_cluster.clone(),
        }
    }

    /// The role lanes for the duration of a check, or for the whole run outside a check.
    fn lanes(&self, scope: &Scope) -> String {
        if self.run().timeline.is_empty() {
            return String::new();
        }
        let marks = figures::marks(self.run(), self.words());
        let lanes = figures::lanes(self.run(), self.words());
        let (span, name) = match self.check(scope) {
            Some(check) => {
                let (from, to) = check.span_ms;
                let first = marks.iter().map(|mark| mark.at).find(|at| (from..=to).contains(at)).unwrap_or(from);
                ((from.max(first.saturating_sub(3_000)), to), format!("{}-{}-roles", scope.part, scope.check))
            }
            None => ((0, self.run().took_ms), "roles".to_owned()),
        };
        let zero = if self.check(scope).is_some() {
            marks.iter().map(|mark| mark.at).find(|at| (span.0..=span.1).contains(at)).unwrap_or(span.0)
        } else {
            0
        };
        let title = &self.words().picture.lanes;
        self.show(&name, title, |screen| lanes::draw(title, (&lanes, &[]), &marks, span, zero, (screen, self.lang)))
    }

    /// The outages that a check measured, with all paths in one picture.
    pub fn outage(&self, scope: &Scope) -> String {
        self.chart(scope, &Vec::from_iter(self.evidence.outages(scope)), self.fault_kind(scope))
    }

    /// These outages after a fault of this kind.
    fn chart(&self, scope: &Scope, outages: &[&Outage], kind: &str) -> String {
        if outages.is_empty() {
            return String::new();
        }
        let fault_at = outages.iter().find_map(|outage| outage.fault_at_ms);
        let fault = fault_at.and_then(|at| {
            let marks = figures::marks(self.run(), self.words()).into_iter();
            marks.filter(|mark| mark.at.abs_diff(at) < 2_000).min_by_key(|mark| mark.at.abs_diff(at))
        });
        let timing = &self.run().timing;
        let path = |outage: &&Outage| figures::path(outage, phases(outage), kind, timing, (self.words(), self.lang));
        let paths: Vec<picture::outage::Path> = outages.iter().map(path).collect();
        let zero = fault_at.unwrap_or(outages[0].gap.0);
        let words = fault.map_or_else(String::new, |mark| mark.text);
        let has_requests = outages.iter().any(|outage| outage.is_http());
        let title = if has_requests { self.words().label("http_picture") } else { &self.words().picture.outage };
        let fault = fault_at.map(|at| (at, words.as_str()));
        self.show(&format!("{}-{}-outage", scope.part, scope.check), title, |screen| {
            picture::outage::draw(title, fault, &paths, zero, (screen, self.lang))
        })
    }

    /// The first fault that a check injected, or the switchover that it requested.
    pub fn fault_kind(&self, scope: &Scope) -> &str {
        let prefix = format!("{}/{}/", scope.part, scope.check);
        let faults = self.run().facts.iter().filter(|fact| fact.scope.starts_with(&prefix));
        let mut kinds = faults.filter_map(|fact| match &fact.source {
            Source::Fault { fault, .. } => Some(fault.as_str()),
            Source::Operation { operation, .. } if operation == "switchover" => Some(operation.as_str()),
            _ => None,
        });
        kinds.next().unwrap_or_default()
    }

    fn fork(&self, scope: &Scope, fork: &Fork) -> String {
        let title = self.title(scope);
        self.show(&format!("{}-{}-fork", scope.part, scope.check), title, |screen| fork::draw(title, fork, screen))
    }

    fn topology(&self) -> String {
        let mut start = self.run().clone();
        for change in &mut start.timeline {
            change.role = roles::initial(self.run(), &change.node).unwrap_or_else(|| change.role.clone());
        }
        // The copy that `labrun check` starts publishes nothing.
        if let Some(project) = self.evidence.own_project() {
            for node in start.nodes.iter_mut().filter(|node| node.published.is_empty()) {
                node.published = project.published(&node.name);
            }
        }
        let view = diagram::view(&start, self.words());
        self.show("topology", &self.words().picture.topology, |screen| topology::draw(&view, screen))
    }
}

/// How many lines of each output a picture with this many outputs shows.
fn most_lines(entries: usize) -> usize {
    SHOWN_LINES.min((SHARED_LINES.0 / entries.max(1)).max(SHARED_LINES.1))
}
