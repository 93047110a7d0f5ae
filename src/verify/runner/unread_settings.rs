//! Finds the settings of a lab that have no effect.

use labrun_lab::model::{LabFile, Node, Text};
use labrun_lab::patroni_keys::without_effect;
use labrun_lab::settings;
use labrun_record::texts;

/// The keys in the nodes' settings that Patroni does not read. They are no failure, but the reader of a report should know
/// that these settings have no effect.
pub(crate) fn unread_settings(lab: &LabFile) -> Vec<Text> {
    let mut texts = Vec::new();
    for node in lab.topology.nodes.values() {
        let Node::Postgres(node) = node else { continue };
        let fragment = settings::patroni(&lab.topology.defaults, node);
        for text in without_effect(&fragment).into_iter().map(|(section, key)| texts::unread(section, key)) {
            if !texts.contains(&text) {
                texts.push(text);
            }
        }
    }
    texts
}
