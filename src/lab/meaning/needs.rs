//! Validates `needs`: of nodes, which determine the start order, and of parts.

use std::collections::{HashMap, HashSet};

use super::Meaning;
use crate::Text;
use crate::diagnostic::{Code, did_you_mean, listed, nearest};
use crate::model::LabFile;
use crate::order::waves;
use crate::text;

/// The maximum number of names shown for a cycle.
const SHOWN: usize = 10;

impl Meaning<'_> {
    pub(super) fn needs(&mut self, lab: &LabFile) {
        let nodes: Vec<_> = lab.topology.nodes.iter().map(|(name, node)| (name.as_str(), node.needs())).collect();
        let known = nodes.iter().map(|(name, _)| *name).collect();
        for (name, needs) in &nodes {
            self.known_needs(
                &["topology", "nodes", name, "needs"],
                (name, needs),
                &nodes,
                &known,
                &text!("узла", "node"),
            );
        }
        self.circle(&nodes, |name| {
            vec!["topology".to_owned(), "nodes".to_owned(), name.to_owned(), "needs".to_owned()]
        });

        let parts: Vec<_> = lab.parts.iter().map(|part| (part.id.as_str(), part.needs.as_slice())).collect();
        let known = parts.iter().map(|(id, _)| *id).collect();
        for (index, (id, needs)) in parts.iter().enumerate() {
            let at = index.to_string();
            self.known_needs(&["parts", &at, "needs"], (id, needs), &parts, &known, &text!("части", "part"));
        }
        // If two parts have the same name, use the first one.
        let places: HashMap<&str, usize> = parts.iter().enumerate().rev().map(|(at, (id, _))| (*id, at)).collect();
        let place = |id: &str| places.get(id).copied().unwrap_or(0).to_string();
        let circle = self.circle(&parts, |id| vec!["parts".to_owned(), place(id), "needs".to_owned()]);
        if !circle {
            self.later_parts(&parts);
        }
    }

    fn known_needs(
        &mut self,
        path: &[&str],
        (name, needs): (&str, &[String]),
        all: &[(&str, &[String])],
        known: &HashSet<&str>,
        what: &Text,
    ) {
        for (index, need) in needs.iter().enumerate() {
            if known.contains(need.as_str()) {
                continue;
            }
            let at = index.to_string();
            let place = self.value(&[path, &[&at]].concat());
            let names = || all.iter().map(|(other, _)| *other).filter(|other| *other != name);
            let help = match nearest(need, names()) {
                Some(near) => did_you_mean(near),
                None => text!("есть такие имена: {}", "available: {}", listed(names())),
            };
            self.error(Code::UnknownNeed, text!("нет {what} `{need}`", "there is no {what} `{need}`"), place)
                .with_label(text!("нужно для `{name}`", "{name} needs it"))
                .with_help(help);
        }
    }

    fn circle(&mut self, all: &[(&str, &[String])], path: impl Fn(&str) -> Vec<String>) -> bool {
        let Err(mut circle) = waves(all) else { return false };
        let length = circle.len();
        circle.truncate(SHOWN);
        let places: Vec<_> = circle.windows(2).map(|pair| (path(pair[0]), pair[0], pair[1])).collect();
        let shown = circle.join(" -> ") + if length > SHOWN { " -> …" } else { "" };
        let place_of = |meaning: &Self, path: &[String], need: &str| {
            let path: Vec<&str> = path.iter().map(String::as_str).collect();
            let items = meaning.tree.find(&path).map(|needs| needs.items()).unwrap_or_default();
            items.iter().find(|item| item.text() == Some(need)).map_or(meaning.key(&path), |item| item.span.clone())
        };
        let spans: Vec<_> = places.iter().map(|(path, _, need)| place_of(self, path, need)).collect();
        let Some((first, rest)) = spans.split_first() else { return true };
        let finding = self.error(
            Code::CyclicNeeds,
            text!("эти зависимости образуют цикл: {shown}", "these dependencies form a cycle: {shown}"),
            first.clone(),
        );
        finding.with_help(text!("уберите одну из этих зависимостей", "remove one of these dependencies"));
        finding.with_label(text!("`{}` зависит от `{}`", "{} needs {}", circle[0], circle[1]));
        for (span, (_, from, to)) in rest.iter().zip(&places[1..]) {
            finding.with_place(span.clone(), text!("`{from}` зависит от `{to}`", "{from} needs {to}"));
        }
        true
    }

    /// Parts run in the order of the file, so a part can only need earlier parts.
    fn later_parts(&mut self, parts: &[(&str, &[String])]) {
        let last: HashMap<&str, usize> = parts.iter().enumerate().map(|(at, (id, _))| (*id, at)).collect();
        for (index, (id, needs)) in parts.iter().enumerate() {
            for (at, need) in needs.iter().enumerate() {
                if last.get(need.as_str()) >= Some(&index) {
                    let place = self.value(&["parts", &index.to_string(), "needs", &at.to_string()]);
                    self.error(
                        Code::CyclicNeeds,
                        text!(
                            "`{id}` зависит от `{need}`, но выполняется раньше",
                            "`{id}` needs `{need}`, which runs after it"
                        ),
                        place,
                    )
                    .with_help(text!(
                        "части выполняются в том порядке, в котором записаны в файле: перенесите `{id}` после `{need}`",
                        "parts run in the order of the file: move `{id}` after `{need}`"
                    ));
                }
            }
        }
    }
}
