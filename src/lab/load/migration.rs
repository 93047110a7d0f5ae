//! Gives the labs that released versions wrote the keys that they lack.

use crate::model::{Expects, LabFile, Lang, ReplicationMode};

/// The first two questions of each task of a course: the name, and the first sentence in Russian and in English.
const TASK_QUESTIONS: [(&str, [&str; 2]); 2] = [
    ("mistake", ["Какая настройка в lab.yaml была неверной?", "Which setting in lab.yaml was wrong?"]),
    ("why", ["Почему с этой настройкой проверка не проходила?", "Why did a check not pass with this setting?"]),
];

/// Brings a lab into today's form. Nothing after loading knows the older one.
pub fn migrate(lab: &mut LabFile) {
    if lab.expects.is_none() && is_task_without_preset(lab) {
        // The topology of a task has a mistake, so its checks must not follow it. These were their fixed defaults.
        let mode = Some(ReplicationMode::Synchronous);
        lab.expects = Some(Expects { mode, sync_standbys: Some(1), slots: Some(true) });
    }
}

/// Whether it is the task of a course, from a version that had neither `expects` nor `preset`.
fn is_task_without_preset(lab: &LabFile) -> bool {
    let has_names = lab.questions.iter().take(2).map(|it| it.id.as_str()).eq(TASK_QUESTIONS.map(|(id, _)| id));
    // One sentence is enough, because an instructor may have reworded the others.
    let has_words = lab.questions.iter().zip(TASK_QUESTIONS).any(|(question, (_, [ru, en]))| {
        question.ask.get(Lang::Ru).contains(ru) || question.ask.get(Lang::En).contains(en)
    });
    has_names && has_words && lab.topology.preset.is_none()
}
