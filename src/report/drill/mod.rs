//! The values for the report of a drill: one page for a manager, and then the evidence.

mod faults;
mod sentences;

use minijinja::context;
use minijinja::value::{Serde, Value};
use serde_json::json;

use super::context::Layout;
use super::draw::Artist;
use super::evidence::reference;
use super::format;
use faults::Rehearsal;
use labrun_record::drill::{ClusterFacts, risks};
use labrun_record::outage::phases;
use labrun_record::run::Outage;
use labrun_record::{CheckResult, Verdict, clients};

/// The values of `report/drill.md.j2`.
pub fn values(layout: &Layout<'_>, cluster: &ClusterFacts, artist: &Artist) -> Value {
    let (evidence, lang) = (layout.evidence, layout.lang);
    let parts = faults::of(evidence);
    let paths = paths(cluster, &parts);
    let risks = risks(cluster);
    let risks = |is_known: bool| -> Vec<&str> {
        risks.iter().filter(|risk| risk.is_known == is_known).map(|risk| risk.text.get(lang)).collect()
    };
    let members = cluster.members.iter().map(|member| {
        let tags = member.tags.as_object().into_iter().flatten().map(|(name, value)| format!("{name}: {value}"));
        json!({
            "name": member.name,
            "role": evidence.words().role(&member.role),
            "version": member.version.as_deref().unwrap_or_default(),
            "tags": tags.collect::<Vec<_>>().join(", "),
        })
    });
    let differences = cluster.differences.as_ref().map(|all| {
        Vec::from_iter(all.iter().map(|it| json!({"text": it.text.get(lang), "needs_action": it.needs_action})))
    });
    let drill = json!({
        "differences": differences,
        "needs_action": cluster.needs_action(),
        "scope": cluster.scope,
        "about": sentences::about(cluster, lang),
        "summary": sentences::summary(&parts, evidence.words(), lang),
        "limits": sentences::limits(cluster, lang),
        "paths": paths.iter().map(|path| evidence.words().path(path)).collect::<Vec<_>>(),
        "parts": parts.iter().map(|rehearsal| part(layout, cluster, rehearsal, &paths)).collect::<Vec<_>>(),
        "risks": risks(true),
        "unknown": risks(false),
        "members": members.collect::<Vec<_>>(),
        "entries": cluster.entries,
        "config": serde_json::to_string_pretty(&cluster.config).ok().filter(|_| cluster.config.is_object()),
        "has_store": evidence.run().nodes.iter().any(|node| node.service.dcs().is_some()),
    });
    let picture = |part: &Rehearsal<'_>| part.scope().map(|scope| artist.outage(&scope)).unwrap_or_default();
    let pictures: Vec<Value> = parts.iter().map(|part| Value::from_safe_string(picture(part))).collect();
    context! {
        drill => Value::from(Serde(&drill)),
        pictures => pictures,
        ..Value::from(Serde(&layout.page()))
    }
}

/// The entry points in their order, also those that were not measured, and then the other paths.
fn paths(cluster: &ClusterFacts, parts: &[Rehearsal<'_>]) -> Vec<String> {
    let mut paths: Vec<String> = cluster.entries.iter().map(|entry| format!("entry:{}", entry.name)).collect();
    for outage in parts.iter().flat_map(|part| &part.outages) {
        if !paths.contains(&outage.path) {
            paths.push(outage.path.clone());
        }
    }
    paths
}

fn part(layout: &Layout<'_>, cluster: &ClusterFacts, part: &Rehearsal<'_>, paths: &[String]) -> serde_json::Value {
    let (words, lang) = (layout.evidence.words(), layout.lang);
    let cell = |path: &String| match part.outages.iter().find(|outage| outage.path == *path) {
        Some(outage) => sentences::cell(outage, cluster, words, lang),
        None => words.label("not_measured").to_owned(),
    };
    let lost = match part.lost() {
        Some((lost, acked)) => {
            let is_over = cluster.max_lost.is_some_and(|most| lost > most);
            let note = if is_over { sentences::over_limit(lang) } else { String::new() };
            format!("{} {} {}{note}", format::number(lost, lang), words.label("of"), format::number(acked, lang))
        }
        None => words.label("not_measured").to_owned(),
    };
    let longest = |outage: &Outage| {
        let phases = phases(outage).into_iter().filter(|phase| phase.is_noticeable() || phase.took() >= 1_000);
        let phases = phases.map(|phase| format!("{} {}", words.phase(&phase.name), format::millis(phase.took(), lang)));
        json!({
            "path": words.path(&outage.path),
            "time": sentences::duration(outage, words, lang),
            "phases": phases.collect::<Vec<_>>(),
            "notes": sentences::causes(part, outage, &layout.evidence.run().timing, lang),
            "reference": reference(&outage.fact),
        })
    };
    let checks = part.result.iter().flat_map(|result| &result.checks);
    let reasons = part.result.iter().flat_map(|result| &result.reason);
    let reason = reasons.chain(checks.clone().flat_map(|check| &check.reason)).next();
    json!({
        "id": part.id,
        "title": part.title.get(lang).trim(),
        "is_fault": part.is_fault(),
        "reached": part.result.is_some(),
        "verdict": layout.verdict(part.verdict()),
        "reason": reason.map(|reason| reason.get(lang).trim()),
        "is_only_over_limit": part.verdict() == Verdict::Fail
            && checks.clone().all(|check| check.verdict == Verdict::Pass || is_marked_in_table(check, cluster)),
        "cells": paths.iter().map(cell).collect::<Vec<_>>(),
        "lost": lost,
        "clients": misplaced(layout, part.id),
        "reference": part.history.map(|fact| reference(&fact.id)),
        "longest": part.longest().map(longest),
        "steps": checks.flat_map(|check| &check.steps).map(|step| layout.step(step)).collect::<Vec<_>>(),
    })
}

/// Whether the check is that of a limit which the user has set. The table marks what exceeds such a limit.
fn is_marked_in_table(check: &CheckResult, cluster: &ClusterFacts) -> bool {
    match check.params.get("what").and_then(|what| what.as_str()) {
        Some("outage") => true,
        Some("lost") => cluster.max_lost.is_some(),
        _ => false,
    }
}

/// The notes about the clients that have not followed the leader after the fault of this part, each with its evidence.
fn misplaced(layout: &Layout<'_>, part: &str) -> Vec<serde_json::Value> {
    let mut all = Vec::new();
    for fact in layout.evidence.run().facts.iter().filter(|fact| fact.scope.split('/').next() == Some(part)) {
        for note in clients::notes(layout.evidence.run(), fact) {
            all.push(json!({"text": note.get(layout.lang), "reference": reference(&fact.id)}));
        }
    }
    all
}
