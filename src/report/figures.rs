//! What the pictures of a run show: the lanes of its nodes, its faults, and the phases of its outages.

use super::format;
use super::picture;
use super::picture::lanes::{Lane, Mark, Segment};
use super::words::{Words, fill};
use labrun_lab::kinds::Layer;
use labrun_lab::model::Lang;
use labrun_record::outage::{self, Phase};
use labrun_record::run::Outage;
use labrun_record::{Fact, NodeFacts, Run, Source};
use labrun_topology::Timing;

/// The faults and operations of a run.
pub fn marks(run: &Run, words: &Words) -> Vec<Mark> {
    run.facts.iter().filter_map(|fact| mark(fact, words)).collect()
}

fn mark(fact: &Fact, words: &Words) -> Option<Mark> {
    let word = match &fact.source {
        Source::Fault { fault, .. } => fault,
        Source::Operation { operation, .. } => operation,
        _ => return None,
    };
    // The label has to fit a narrow picture.
    let nodes = match &fact.nodes()[..] {
        [] => return None,
        [first, others @ ..] if others.len() > 2 => format!("{first} +{}", others.len()),
        all => all.join(", "),
    };
    let at = fact.began_ms().unwrap_or(fact.at_ms);
    Some(Mark { at, text: format!("{} {nodes}", words.fault(word)) })
}

/// The roles of the PostgreSQL nodes over time, and the observed roles or states of services.
pub fn lanes(run: &Run, words: &Words) -> Vec<Lane> {
    run.nodes.iter().filter_map(|node| lane(run, words, node)).collect()
}

fn lane(run: &Run, words: &Words, node: &NodeFacts) -> Option<Lane> {
    let changes: Vec<_> = run.timeline.iter().filter(|change| change.node == node.name).collect();
    if changes.is_empty() && node.service.layer() != Layer::Database {
        return None;
    }
    let end = run.took_ms;
    let segment = |from: u64, to: u64, role: &str, timeline: Option<u64>| Segment {
        from,
        to,
        role: super::roles::class(run, &node.name, role),
        word: words.role(role).to_owned(),
        timeline,
    };
    let mut segments = Vec::new();
    let first = changes.first().map_or(end, |change| change.at_ms);
    if first > 0 {
        segments.push(segment(0, first, "unknown", None));
    }
    for (place, change) in changes.iter().enumerate() {
        let to = changes.get(place + 1).map_or(end, |next| next.at_ms);
        segments.push(segment(change.at_ms, to.max(change.at_ms), &change.role, change.timeline));
    }
    Some(Lane { node: node.name.clone(), segments })
}

/// An outage with these phases, and the limits that the settings allow for this fault.
pub fn path(
    seen: &Outage,
    phases: Vec<Phase>,
    fault: &str,
    timing: &Timing,
    (words, lang): (&Words, Lang),
) -> picture::outage::Path {
    // The others would be invisible in the bar, but fill the legend.
    let phases =
        phases.into_iter().filter(|phase| phase.is_noticeable() || phase.took() * 20 > seen.gap_ms).map(|phase| {
            let text = format!("{} · {}", words.phase(&phase.name), format::millis(phase.took(), lang));
            (phase.name, text, phase.from, phase.to)
        });
    let budgets = outage::bounds(fault, &seen.path, timing).into_iter().filter(|_| seen.is_of_cluster()).map(|bound| {
        let text = fill(&words.picture.budget, &[&bound_words(&bound, words, lang)]);
        let from = bound.begins(seen);
        (text, from, from + bound.ms)
    });
    let gap = if seen.is_http() { words.label("http_picture_gap") } else { &words.picture.gap };
    picture::outage::Path {
        name: words.path(&seen.path),
        gap: seen.gap,
        gap_text: fill(gap, &[&format::millis(seen.gap_ms, lang)]),
        phases: phases.collect(),
        budgets: budgets.collect(),
        observed_until: (!seen.closed).then_some(seen.gap.1),
    }
}

/// `rise × inter = 2 × 3 s = 6 s`.
fn bound_words(bound: &outage::Bound, words: &Words, lang: Lang) -> String {
    let total = format::millis(bound.ms, lang);
    match bound.name {
        "ttl" => fill(&words.picture.bound_ttl, &[&total]),
        _ => fill(
            &words.picture.bound_proxy,
            &[&bound.product.0.to_string(), &format::millis(bound.product.1, lang), &total],
        ),
    }
}
