//! Finds what a template cannot render: itself, and blocks or text for which the template that it extends has no place.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::BUILTIN;
use crate::diagnostic::{Code, Diagnostic, File, did_you_mean, listed, nearest};
use crate::expr::Outline;
use crate::library::{Library, builtin};
use crate::text;

/// Checks the template at `path` in the lab's folder.
pub(super) fn check(path: &str, file: &Arc<File>, library: &Library, findings: &mut Vec<Diagnostic>) {
    let (name, outline) = (path.trim_start_matches("templates/"), Outline::of(&file.text));
    for (other, at) in &outline.templates {
        if reached(other, library, |outline| &outline.templates).iter().any(|(reached, _)| reached == name) {
            let message = text!("шаблон {name} включает сам себя", "the template {name} includes itself");
            let help = builtin(path).map(|_| {
                text!("встроенный шаблон называется `{BUILTIN}{name}`", "the built-in one is `{BUILTIN}{name}`")
            });
            return findings
                .push(Diagnostic::error(Code::BadExpression, message).at(file, at.clone(), "").maybe_advice(help));
        }
    }
    let Some((parent, _)) = outline.extends.first() else { return };
    let parents = reached(parent, library, |outline| &outline.extends);
    let blocks = BTreeSet::from_iter(parents.iter().flat_map(|(_, outline)| &outline.all_blocks).map(String::as_str));
    // A parent that does not exist is reported as an unknown name.
    for (block, at) in outline.blocks.iter().filter(|(it, _)| !parents.is_empty() && !blocks.contains(it.as_str())) {
        let message = text!("в шаблоне {parent} нет блока `{block}`", "the template {parent} has no block `{block}`");
        let known = || text!("есть блоки {}", "it has {}", listed(blocks.iter().copied()));
        let help = nearest(block, blocks.iter().copied()).map_or_else(known, did_you_mean);
        findings.push(Diagnostic::warning(Code::Unused, message).at(file, at.clone(), "").advice(help));
    }
    if let Some(at) = outline.ignored_text {
        let message = text!(
            "после `extends` текст вне блоков не выводится",
            "after `extends`, text outside of blocks is not shown"
        );
        let help = text!(
            "перенесите его в блок; `super()` выводит прежний текст блока",
            "move it into a block; `super()` gives that block's former text"
        );
        findings.push(Diagnostic::warning(Code::Unused, message).at(file, at, "").advice(help));
    }
}

/// The template with this name, and all that it leads to.
fn reached(name: &str, library: &Library, next: fn(&Outline) -> &Vec<crate::expr::Named>) -> Vec<(String, Outline)> {
    let (mut found, mut unread) = (Vec::<(String, Outline)>::new(), vec![name.to_owned()]);
    while let Some(name) = unread.pop() {
        if found.iter().any(|(known, _)| *known == name) {
            continue;
        }
        let outline = match name.strip_prefix(BUILTIN) {
            Some(name) => builtin(&format!("templates/{name}")).map(Outline::of),
            None => library.file(&format!("templates/{name}")).ok().flatten().map(|file| Outline::of(&file.text)),
        };
        let Some(outline) = outline else { continue };
        unread.extend(next(&outline).iter().map(|(name, _)| name.clone()));
        found.push((name, outline));
    }
    found
}
