//! The manual's page about the included checks follows from their files.

use labrun::lab::library::{builtin_files, builtin_labs};
use labrun::lab::model::{CheckFile, Lang, Param};
use labrun::lab::{expr, included_check, load};
use serde_json::{Map, Value, json};

use crate::generated::assert_current;

fn default_of(param: &Param) -> String {
    match &param.default {
        None => "required".to_owned(),
        Some(Value::String(text)) if text == "{{ none }}" => "–".to_owned(),
        Some(Value::String(text)) if text.contains("topology.") => "from the topology".to_owned(),
        Some(Value::String(text)) if text.contains("earlier.") => "from an earlier check".to_owned(),
        Some(Value::String(text)) if text.contains("given") => "from the other parameters".to_owned(),
        Some(Value::String(text)) if !text.is_empty() => format!("`{text}`"),
        Some(other) => format!("`{other}`"),
    }
}

fn section(check: &CheckFile, labs: &[&str]) -> String {
    let names = Map::from_iter(check.params.keys().map(|name| (name.clone(), json!(format!("`{name}`")))));
    let context = json!({"params": names, "dcs": "the store"});
    let filled = |template: &str| expr::render(template, &context).unwrap_or_else(|_| template.to_owned());
    let mut text = format!("\n## {}\n{}.", check.name, filled(check.title.en()));
    text.extend(check.extends.iter().map(|base| format!(" It extends [`{base}`](#{base}).")));
    let example = labs.iter().find(|lab| **lab == labrun::lab::REFERENCE).or(labs.first());
    text.extend(example.map(|lab| format!(" Example: the lab `{lab}`.")));
    text += "\n";
    if !check.assumes.is_empty() {
        text += "\nIt assumes:\n";
    }
    for assumed in &check.assumes {
        assert!(assumed.ru.is_some() && assumed.en.is_some(), "{}: `{}` lacks a text", check.name, assumed.holds);
        let statement = filled(assumed.text(Lang::En).unwrap());
        let condition = format!("{} {}", assumed.holds, assumed.when.as_deref().unwrap_or_default());
        let depends =
            |name: &&String| condition.contains(&format!("params.{name}")) && !statement.contains(&format!("`{name}`"));
        let note = check.params.keys().find(depends).map(|name| format!(" (depending on `{name}`)"));
        text += &format!("- {statement}{}\n", note.unwrap_or_default());
    }
    if !check.params.is_empty() {
        text += "\n| parameter | default | meaning |\n| --- | --- | --- |\n";
    }
    for (name, param) in &check.params {
        let choices =
            if param.choices.is_empty() { String::new() } else { format!(" (`{}`)", param.choices.join("`, `")) };
        text += &format!("| `{name}` | {} | {}{choices} |\n", default_of(param), param.about.en());
    }
    text
}

#[test]
fn the_generated_page_of_the_checks_is_current() {
    let labs = Vec::from_iter(builtin_labs().map(|name| (name, load(&format!("builtin:{name}")).unwrap())));
    let names = builtin_files("checks/").filter_map(|(path, _)| path.strip_prefix("checks/")?.strip_suffix(".yaml"));
    let mut names = Vec::from_iter(names.filter(|name| !name.starts_with("drill-")));
    names.sort_unstable();
    let sections = names.into_iter().map(|name| {
        let users = labs.iter().filter(|(_, lab)| lab.checks.contains_key(name)).map(|(lab, _)| *lab);
        section(&included_check(name).unwrap(), &Vec::from_iter(users))
    });
    assert_current(
        "docs/reference/checks.md",
        ("writes the rest -->\n", "\n<!-- end -->"),
        &String::from_iter(sections),
    );
}
