//! The name of the DCS in texts: `{{ dcs }}` becomes `ZooKeeper` or `etcd`, so that a lab and its checks work with both.

use std::sync::Arc;

use crate::Loaded;
use crate::model::{CheckFile, DcsKind, LabFile, Text, Topology};

const NAME: &str = "{{ dcs }}";

/// Names the DCS in the texts of a lab.
pub fn in_lab(lab: &mut LabFile) {
    let dcs = shown(lab.topology.dcs());
    replace_in_lab(lab, NAME, dcs);
}

/// Replaces the topology of a lab by that of a cluster, which can have another DCS, and names this DCS in the texts.
pub fn with_topology(loaded: &mut Loaded, topology: Topology) {
    let (from, to) = (shown(loaded.lab.file.topology.dcs()), shown(topology.dcs()));
    // Only the lab knows how the roles of its services are recognized.
    let roles = std::mem::take(&mut loaded.lab.file.topology.roles);
    loaded.lab.file.topology = Topology { roles, ..topology };
    if from != to {
        replace_in_lab(&mut loaded.lab.file, from, to);
        let parts = &mut loaded.lab.parts;
        parts.iter_mut().for_each(|part| replace(&mut part.title, from, to));
        let used = parts.iter_mut().flat_map(|part| &mut part.checks).map(|check| &mut check.check);
        used.chain(loaded.checks.values_mut()).for_each(|check| replace_in_check(Arc::make_mut(check), from, to));
    }
}

fn shown(dcs: Option<DcsKind>) -> &'static str {
    dcs.map_or("DCS", DcsKind::name)
}

fn replace_in_lab(lab: &mut LabFile, from: &str, to: &str) {
    let parts = lab.parts.iter_mut().flat_map(|part| {
        let figures = part.checks.iter_mut().flat_map(|check| &mut check.figures).map(|figure| &mut figure.title);
        [&mut part.title, &mut part.text].into_iter().chain(figures)
    });
    let questions = lab.questions.iter_mut().map(|question| &mut question.ask);
    let texts = [&mut lab.title, &mut lab.topic, &mut lab.goal].into_iter().chain(parts).chain(questions);
    texts.for_each(|text| replace(text, from, to));
}

/// Names the DCS in the texts of a check. Its hints are templates and remain as they are.
pub fn in_check(check: &mut CheckFile, dcs: Option<DcsKind>) {
    replace_in_check(check, NAME, shown(dcs));
}

fn replace_in_check(check: &mut CheckFile, from: &str, to: &str) {
    let steps = check.steps.iter_mut().chain(&mut check.finally);
    let steps = steps.flat_map(|step| std::iter::once(&mut step.title).chain(&mut step.proves));
    let figures = check.figures.iter_mut().map(|figure| &mut figure.title);
    let texts = [&mut check.title, &mut check.proves, &mut check.text].into_iter().chain(figures).chain(steps);
    texts.for_each(|text| replace(text, from, to));
}

fn replace(text: &mut Text, from: &str, to: &str) {
    match text {
        Text::Same(text) => *text = text.replace(from, to),
        Text::Each { ru, en } => [ru, en].into_iter().for_each(|text| *text = text.replace(from, to)),
    }
}
