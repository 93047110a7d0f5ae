//! Selects the node and the messages that explain a failure.

use labrun_lab::design::rules::rewind::Rewind;
use labrun_lab::diagnostic::passwords;
use labrun_lab::text;

use crate::log::Message;
use crate::message::{Severity, has_address, has_no_route, is_about_network, is_information, origin, without_prefix};
use crate::{Diagnosis, Layer, Log, Node, Origin, Process, Quote};

/// After more new messages than this, a program has got past an error.
const PROGRESS: u64 = 3;
/// The same for a program that has ended, which first cleans up.
const PROGRESS_BEFORE_END: u64 = 12;
/// How many messages can lie between a reason and its error.
const NEARBY: u64 = 2;
const MOST_QUOTES: usize = 3;

/// Everything that was seen of a failure.
#[derive(Debug, Default)]
pub struct Observations<'a> {
    /// The nodes. Each comes after those that it needs.
    pub nodes: &'a [Node],
    /// A cause that the servers' own answers show.
    pub reported: Option<Diagnosis>,
    /// Whether the nodes run without containers.
    pub shares_host: bool,
    /// Whether labrun has injected a fault before. Lost connections and single errors are then to be expected.
    pub follows_fault: bool,
    /// Whether a fault is in effect. Errors that are older than it do not explain why the nodes cannot overcome it.
    pub is_during_fault: bool,
}

/// The cause of a failure, or what was seen instead. `None` if all nodes work.
pub fn diagnose(seen: &Observations<'_>) -> Option<Diagnosis> {
    let of_nodes = seen.nodes.iter().filter_map(|node| Some((node, seen.of_node(node)?)));
    // A node that cannot reach another one says less than that one's end, even without a message.
    let rank = |(node, found): &(&Node, Diagnosis)| match found.origin {
        Origin::Unknown if node.process.has_ended() => 1,
        Origin::Network => 2,
        Origin::Unknown => 3,
        _ => 0,
    };
    match (of_nodes.min_by_key(rank), seen.reported.clone()) {
        (Some((node, found)), _) if node.process.has_ended() => Some(found),
        (Some((_, found)), Some(reported)) if found.error().is_some() => {
            Some(Diagnosis { node: found.node, quotes: found.quotes, ..reported })
        }
        (_, Some(reported)) => Some(reported),
        (found, None) => found.map(|(_, found)| found),
    }
}

impl Observations<'_> {
    /// The diagnosis of one node; `None` if it works.
    pub fn of_node(&self, node: &Node) -> Option<Diagnosis> {
        let symptom = node.symptom.clone()?;
        let log = node.completed_log();
        let errors = self.errors(node, &log);
        let (mut quotes, mut origin) = match &node.process {
            Process::OutOfMemory => (Vec::new(), Origin::Node),
            Process::Unhealthy(output) if errors.iter().all(|error| error.times < 2) && !output.trim().is_empty() => {
                // The check can also have come too early.
                (vec![quote(&Log::of(output).completed().end, 1)], origin(output, false).max(Origin::Cluster))
            }
            _ if errors.is_empty() => {
                (log.end.iter().map(|line| quote([&without_prefix(line)], 1)).collect(), Origin::Unknown)
            }
            _ => (errors.iter().map(|error| quote(&error.lines, error.times)).collect(), self.origin(&errors, &log)),
        };
        let rewind_error = failed_rewind(node, &log);
        let fork = if rewind_error.is_none() { unrepaired_fork(node, &log) } else { None };
        if let Some(line) = rewind_error.or(fork)
            && !errors.iter().any(|error| error.lines.contains(line))
        {
            if origin == Origin::Unknown {
                quotes.clear();
                origin = Origin::Cluster;
            }
            quotes.insert(0, quote([line], 1));
            quotes.truncate(MOST_QUOTES);
        }
        let summary = match node.process {
            Process::Exited(0) if errors.is_empty() => text!(
                "главный процесс {} завершился с кодом 0; так бывает, например, если сервер уходит в фоновый режим",
                "the main process of {} has ended with exit code 0, as it does if a server goes into the background",
                node.title()
            ),
            _ if fork.is_some() => text!(
                "данные {} разошлись с данными лидера, и pg_rewind их не откатил",
                "{} has diverged from the leader, and was not rewound",
                node.title()
            ),
            _ => node.process_failure().unwrap_or(symptom),
        };
        let ending = node.process.ending();
        // A program that still runs after a fault, or only warns, can also be waiting for another one that is slow.
        let may_wait =
            ending.is_none() && (self.follows_fault || errors.iter().all(|it| it.severity < Severity::Error));
        let origin = if may_wait { origin.max(Origin::Cluster) } else { origin };
        let found = Diagnosis { node: Some(node.name.clone()), quotes, ending, ..Diagnosis::new(summary, origin) };
        let remedy = if fork.is_some() { Some(Rewind::Unknown.remedy()) } else { found.remedy_for_missing_program() };
        Some(Diagnosis { remedy, ..found })
    }

    /// Whether a node has ended and will not come back: nothing starts it again, or its error has ended it, or another
    /// node, repeatedly.
    pub fn has_ended_for_good(&self, node: &Node) -> bool {
        self.of_node(node).is_some_and(|found| match node.process {
            Process::Exited(_) | Process::OutOfMemory => true,
            Process::Restarted(restarts) if found.origin == Origin::Node => found.error().is_some_and(|error| {
                let others = self.nodes.iter().filter(|other| other.name != node.name && other.process.has_ended());
                let mut of_others = others.filter_map(|other| self.of_node(other)?.error().cloned());
                (restarts > 1 && error.times > 1)
                    || of_others.any(|other| other.lines == error.lines && other.times > 1)
            }),
            _ => false,
        })
    }

    /// The number of messages before the first and the last appearance of the node's error.
    pub fn span_of_error(&self, node: &Node) -> Option<(u64, u64)> {
        self.errors(node, &node.completed_log()).first().map(|error| (error.first, error.last))
    }

    /// The errors that the node has not got past, with the reasons that precede them. The earliest comes first.
    fn errors<'l>(&self, node: &Node, log: &'l Log) -> Vec<&'l Message> {
        let is_network = |message: &Message| message.lines.iter().any(|line| is_about_network(line));
        let is_current = |message: &Message| {
            let limit = if node.process.has_ended() && !is_network(message) { PROGRESS_BEFORE_END } else { PROGRESS };
            // A job can have failed before the check began.
            let has_failed = !self.follows_fault && matches!(node.process, Process::Exited(1..));
            log.progress - message.progress <= limit && (has_failed || message.last >= node.earlier_messages)
        };
        // An agent gives up after one error if another attempt could do harm, as after pg_rewind.
        let has_given_up = |message: &Message| {
            let is_new = message.first >= node.messages_before_fault && !self.is_during_fault;
            node.layer == Layer::Member
                && is_new
                && message.severity == Severity::Error
                && message.progress == log.progress
        };
        let is_of_fault = |message: &Message| {
            let is_older = self.is_during_fault && message.first < node.messages_before_fault;
            let is_passing = message.times < 2 && !node.process.has_ended() && !has_given_up(message);
            is_older || self.follows_fault && (is_network(message) || is_passing)
        };
        let working = || self.nodes.iter().filter(|other| other.symptom.is_none() && other.process == Process::Running);
        let problems = log.messages.iter().filter(|(key, message)| {
            message.severity > Severity::Plain
                && is_current(message)
                && !is_of_fault(message)
                && !working().any(|other| other.log.messages.contains_key(*key))
        });
        let mut problems = Vec::from_iter(problems.map(|(_, message)| message));
        let most = problems.iter().filter(|it| it.severity == Severity::Error).map(|it| it.times).max().unwrap_or(0);
        let fatal = problems.iter().rfind(|it| it.severity == Severity::Error && it.times + 1 >= most).copied();
        if let (Process::Restarted(restarts), Some(fatal)) = (&node.process, fatal) {
            // Each start repeats the harmless errors, too. The first start shows how far they are from the end.
            let is_near = |it: &Message| fatal.first_progress.saturating_sub(it.first_progress) <= PROGRESS_BEFORE_END;
            problems.retain(|it| is_near(it) && (it.times > 1 || *restarts < 3 || most < 3));
        }
        let Some(first) = problems.iter().find(|message| message.severity == Severity::Error) else {
            let counts = |it: &&Message| match node.process.has_ended() {
                true => log.count - it.last <= NEARBY,
                false => it.severity == Severity::Problem && it.times > 1,
            };
            return problems.into_iter().filter(counts).take(MOST_QUOTES).collect();
        };
        let precedes = |earlier: u64, later: u64| earlier < later && later - earlier <= NEARBY;
        let reasons = problems.iter().filter(|message| {
            let is_near = precedes(message.first, first.first) || precedes(message.last, first.last);
            let can_be_reason = message.severity == Severity::Problem
                && message.first < first.first
                && !is_information(&message.lines[0]);
            can_be_reason && (is_near || (is_network(message) && is_network(first)))
        });
        // Once a program is down, whatever connects to it fails, too.
        let errors = problems
            .iter()
            .filter(|message| message.severity == Severity::Error && (is_network(first) || !is_network(message)));
        // A program can name the address only when it begins to connect.
        let names_address = |message: &Message| message.lines.iter().any(|line| has_address(line));
        let attempt = log.messages.values().find(|message| {
            let is_near = precedes(message.first, first.first) || precedes(message.last, first.last);
            is_network(first)
                && !names_address(first)
                && is_near
                && message.severity == Severity::Plain
                && names_address(message)
        });
        let reasons = attempt.into_iter().chain(reasons.copied()).take(MOST_QUOTES - 1);
        reasons.chain(errors.copied()).take(MOST_QUOTES).collect()
    }

    fn origin(&self, errors: &[&Message], log: &Log) -> Origin {
        // A download that fails is often only a warning, and the error is then about a missing package. After a fault,
        // the name of a stopped container is not found either.
        let lacks_network = !self.follows_fault
            && log.messages.values().any(|message| {
                log.progress - message.progress <= PROGRESS_BEFORE_END
                    && message.lines.iter().any(|it| has_no_route(it))
            });
        let origins = errors.iter().map(|error| origin(&error.lines.join("\n"), self.shares_host));
        origins.chain(lacks_network.then_some(Origin::Network)).max().unwrap_or(Origin::Unknown)
    }
}

/// The error of a pg_rewind after which the node has not recovered. It appears once, but leaves the data unusable, so the
/// errors that repeat after it are only its effects.
fn failed_rewind<'l>(node: &Node, log: &'l Log) -> Option<&'l String> {
    let (failed_at, line) = latest(log, &["pg_rewind: error", "pg_rewind: fatal"])?;
    let recovery = latest(log, &["pg_rewind: Done", "replica has been created", "started streaming WAL"]);
    (failed_at >= node.earlier_messages && recovery.is_none_or(|(at, _)| at < failed_at)).then_some(line)
}

/// PostgreSQL's line about a timeline that this node cannot follow, unless its agent has begun to repair that. The line has a
/// low level, so it does not count as an error.
fn unrepaired_fork<'l>(node: &Node, log: &'l Log) -> Option<&'l String> {
    let (seen_at, line) = latest(log, &["forked off current database system", "is not in this server's history"])?;
    let repair = latest(log, &["running pg_rewind", "pg_rewind: Done", "replica has been created"]);
    (seen_at >= node.earlier_messages && repair.is_none_or(|(at, _)| at < seen_at)).then_some(line)
}

/// The last line with one of these signs, and the number of messages before it.
fn latest<'l>(log: &'l Log, signs: &[&str]) -> Option<(u64, &'l String)> {
    let lines = log.messages.values().flat_map(|message| message.lines.iter().map(|line| (message.last, line)));
    lines.filter(|(_, line)| signs.iter().any(|sign| line.contains(sign))).max_by_key(|(at, _)| *at)
}

fn quote<'a>(lines: impl IntoIterator<Item = &'a String>, times: u64) -> Quote {
    Quote { lines: lines.into_iter().map(|line| passwords::masked(line)).collect(), times }
}
