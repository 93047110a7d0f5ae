//! `extends`: a check takes the steps of another one. The trees of the files are merged before they are validated, so
//! nothing after loading knows the difference.

use std::sync::Arc;

use crate::diagnostic::{Code, Diagnostic, File, did_you_mean, listed, nearest, typo};
use crate::library::{self, Library};
use crate::model::CheckFile;
use crate::text;
use crate::yaml::{self, Data, Entry, Node};

/// The most files that one check consists of.
const MAX_FILES: usize = 8;
const STEP_LISTS: [&str; 2] = ["steps", "finally"];

/// An included check with all its steps.
pub fn included_check(name: &str) -> Option<CheckFile> {
    let library = Library::builtin();
    let file = library.file(&format!("checks/{name}.yaml")).ok()??;
    let (_, tree) = merged(sources(&file, name, &library).ok()?, &mut Vec::new())?;
    serde_json::from_value(tree.to_value()).ok()
}

/// One file of a check.
pub(crate) struct Source {
    pub name: String,
    pub file: Arc<File>,
    tree: Node,
}

/// The file of a check, then the one that it extends, and so on.
pub(crate) fn sources(file: &Arc<File>, name: &str, library: &Library) -> Result<Vec<Source>, Diagnostic> {
    let mut all = vec![Source { name: name.to_owned(), file: Arc::clone(file), tree: yaml::parse(file)? }];
    while let Some(last) = all.last()
        && let Some(written) = last.tree.get("extends")
        && let Some(name) = written.text()
    {
        let error = |code, message| Diagnostic::error(code, message).at(&last.file, written.span.clone(), "");
        // A lab's own `isolation` can be about transactions, and must not change the included checks.
        let included = Library::builtin();
        let is_included = last.file.name.starts_with(&format!("{}checks/", library::BUILTIN));
        let library = if is_included || name == last.name { &included } else { library };
        let names = library.names("checks", ".yaml")?;
        let is_known = names.iter().any(|known| known == name);
        let found = if is_known { library.file(&format!("checks/{name}.yaml"))? } else { None };
        let Some(file) = found else {
            let names = || names.iter().map(String::as_str);
            let help = nearest(name, names())
                .map_or_else(|| text!("есть такие проверки: {}", "available: {}", listed(names())), did_you_mean);
            let message = text!("другой проверки `{name}` нет", "there is no other check `{name}`");
            return Err(error(Code::UnknownCheck, message).advice(help));
        };
        let is_cycle = all.iter().any(|source| source.file.name == file.name);
        if is_cycle || all.len() == MAX_FILES {
            let chain = Vec::from_iter(all.iter().map(|source| source.name.as_str()).chain([name])).join(" -> ");
            let message = match is_cycle {
                true => text!("проверки расширяют друг друга: {chain}", "these checks extend each other: {chain}"),
                false => text!(
                    "в цепочке больше {MAX_FILES} проверок: {chain}",
                    "this chain has more than {MAX_FILES} checks: {chain}"
                ),
            };
            let help = text!("уберите `extends` из одной из них", "remove `extends` from one of them");
            return Err(error(Code::EndlessExtends, message).advice(help));
        }
        let source = Source { name: name.to_owned(), tree: yaml::parse(&file)?, file };
        all.push(source);
    }
    Ok(all)
}

/// The tree of the whole check, with the [joined file](File::joined) in which its locations are.
pub(crate) fn merged(sources: Vec<Source>, findings: &mut Vec<Diagnostic>) -> Option<(Arc<File>, Node)> {
    let (file, starts) = File::joined(sources.iter().map(|source| Arc::clone(&source.file)).collect());
    let mut whole: Option<Node> = None;
    for (Source { mut tree, .. }, start) in sources.into_iter().zip(starts).rev() {
        tree.shift(start);
        findings.extend(unknown_steps(&file, &tree, whole.as_ref()));
        whole = Some(match whole {
            Some(base) => extended(&tree, &base),
            None => tree,
        });
    }
    Some((file, whole?))
}

/// Titles and `proves` are not inherited, because other steps prove something else.
fn extended(own: &Node, base: &Node) -> Node {
    let without = Vec::from_iter(items(own, "without").iter().filter_map(Node::text));
    let mut entries = own.entries().to_vec();
    for inherited in ["assumes", "params", "steps", "finally"].into_iter().filter_map(|key| base.entry(key)) {
        let key = inherited.key.as_str();
        let data = match (&inherited.value.data, own.get(key).map(|node| &node.data)) {
            (Data::List(below), None | Some(Data::List(_))) => {
                Data::List(merge_lists(below, items(own, key), &without))
            }
            (Data::Map(_), None | Some(Data::Map(_))) => {
                let kept = inherited.value.entries().iter().filter(|param| own.find(&[key, &param.key]).is_none());
                Data::map(kept.chain(own.get(key).into_iter().flat_map(Node::entries)).cloned().collect())
            }
            // One of them has the wrong type. That one is kept, so that the validation of the shape reports it.
            _ => {
                let is_sound = match inherited.value.data {
                    Data::Map(_) => key == "params",
                    Data::List(_) => key != "params",
                    _ => false,
                };
                if !is_sound {
                    entries.retain(|entry| entry.key != key);
                    entries.push(inherited.clone());
                }
                continue;
            }
        };
        match entries.iter_mut().find(|entry| entry.key == key) {
            Some(entry) => entry.value.data = data,
            None => entries.push(Entry { value: Node::new(data, inherited.value.span.clone()), ..inherited.clone() }),
        }
    }
    Node::new(Data::map(entries), own.span.clone())
}

/// Own items replace all inherited ones with the same `id`. The others come last.
fn merge_lists(inherited: &[Node], own: &[Node], without: &[&str]) -> Vec<Node> {
    let (mut all, mut added) = (Vec::new(), own.to_vec());
    for item in inherited {
        match id(item) {
            Some(name) if without.contains(&name) => {}
            Some(name) if own.iter().any(|own| id(own) == Some(name)) => {
                all.extend(added.extract_if(.., |own| id(own) == Some(name)));
            }
            _ => all.push(item.clone()),
        }
    }
    all.extend(added);
    all
}

/// With a misspelled `id`, the step that was to be replaced or left out would still run.
fn unknown_steps(file: &Arc<File>, own: &Node, base: Option<&Node>) -> Vec<Diagnostic> {
    let inherited = Vec::from_iter(base.into_iter().flat_map(steps).filter_map(id));
    let names = || inherited.iter().copied();
    let unknown = |node: &Node| node.text().filter(|name| !inherited.contains(name)).map(str::to_owned);
    let left_out = items(own, "without").iter().filter_map(|node| {
        let name = unknown(node)?;
        let help = match (base, nearest(&name, names())) {
            (None, _) => text!("с `without` нужен `extends`", "`without` requires `extends`"),
            (_, Some(near)) => did_you_mean(near),
            _ => text!("унаследованы шаги: {}", "the inherited steps are {}", listed(names())),
        };
        let message = text!("проверка не наследует шаг `{name}`", "the check inherits no step `{name}`");
        Some(Diagnostic::error(Code::NotInherited, message).at(file, node.span.clone(), "").advice(help))
    });
    let misspelled = steps(own).filter_map(|step| {
        let node = step.get("id")?;
        let name = unknown(node)?;
        let help = did_you_mean(typo(&name, names())?);
        let message = text!(
            "шаг `{name}` ничего не заменяет и выполняется после унаследованных",
            "the step `{name}` replaces nothing, and runs after the inherited steps"
        );
        Some(Diagnostic::warning(Code::NotInherited, message).at(file, node.span.clone(), "").advice(help))
    });
    left_out.chain(misspelled).collect()
}

fn steps(check: &Node) -> impl Iterator<Item = &Node> {
    STEP_LISTS.into_iter().flat_map(|list| items(check, list))
}

fn items<'n>(node: &'n Node, key: &str) -> &'n [Node] {
    node.get(key).map(Node::items).unwrap_or_default()
}

fn id(step: &Node) -> Option<&str> {
    step.get("id")?.text()
}
