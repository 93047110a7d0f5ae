//! Three pages of `docs/reference/`, generated from the types: the language, the results of steps, and the values of reports.

use std::fmt::Write;

use super::language::{self, Filter, Function};
use super::{Field, Presence, Type, config, evidence, nodes, report, workload};

const INTRODUCTION: &str = "\
# Expressions and templates
Checks, labs and reports use the same language: the [minijinja](https://docs.rs/minijinja) dialect of Jinja.

| text | examples |
| --- | --- |
| An expression is written without braces. | `when`, `capture`, `require`, `expect`, `never`, `until` |
| A template is a text with expressions in `{{ }}`. If it consists of one expression, it keeps the value's type. | the \
options of steps, `title`, `hint`, `with` in a lab, the files in `templates/` |

`labrun validate` reports names that do not exist, in all of these texts. When a check runs, an undefined value never counts
as true, equal or empty: the step is `inconclusive`, and its reason names the value. For a value that can be missing, use
`NAME is defined` or `NAME | default(…)`. [Conditions](conditions.md) says how values are compared.

[Results of steps](step-results.md) and [Values of reports](report-values.md) list the other values.
";

const STEP_RESULTS: &str = "\
# Results of steps
A step's conditions read the fields of its result by name:
```yaml
- sql: {on: leader, run: SELECT 1}
  expect: [first == 1]
```
[Expressions and templates](expressions.md) describes the language, and the values that every step can read.
";

const REPORT_VALUES: &str = "\
# Values of reports
These values are for the texts of a report, the answers to control questions, and the templates of configuration files.
[Expressions and templates](expressions.md) describes the language.
";

const LEGEND: &str = "
In the tables, `list[0].name` is a field of each item of `list`, and `KEY` is any key.

This page is generated. `LABRUN_WRITE_DOCS=1 cargo test -p labrun-lab reference` updates it.
";

/// The names of the pages' files, with their texts.
pub fn pages() -> [(&'static str, String); 3] {
    let mut language = Page::new(INTRODUCTION);
    language.values_of_checks();
    language.language();

    let mut results = Page::new(STEP_RESULTS);
    results.results();

    let mut reports = Page::new(REPORT_VALUES);
    // The page about the language has the fields of `topology`.
    reports.printed.push((crate::declared::type_of(), "topology".to_owned()));
    reports.templates();
    reports.evidence();

    [("expressions.md", language.text), ("step-results.md", results.text), ("report-values.md", reports.text)]
}

struct Page {
    text: String,
    /// The records that the page already lists, with their names.
    printed: Vec<(Type, String)>,
}

impl Page {
    fn new(introduction: &str) -> Self {
        Self { text: format!("{introduction}{LEGEND}"), printed: Vec::new() }
    }

    fn say(&mut self, text: &str) {
        self.text.push_str(text);
        self.text.push('\n');
    }

    fn values_of_checks(&mut self) {
        self.say("\n## Values in a check\n\n| value | meaning |\n| --- | --- |");
        for (name, about) in [
            (
                "FIELD`, `result.FIELD",
                "the [result of this step](step-results.md). It hides a captured value with the same name",
            ),
            ("NAME", "a value captured by an earlier step of this check, or by this one"),
            ("params.NAME", "a parameter of the check"),
            ("vars.NAME", "a value of the lab"),
            ("checks.ID.NAME", "a value captured by an earlier check"),
            ("run.id", "the id of the run"),
            ("run.random", "a word of letters and digits that is new in each run, and that a server cannot guess"),
            ("nodes.NAME", "the address and the folders of a node; a captured value named `nodes` hides it"),
            ("workload.NAME.PATH", "the counts of a workload so far"),
        ]
        .into_iter()
        .chain(crate::results::TIMES)
        .chain(crate::model::REPEATED)
        {
            self.row(&[&format!("`{name}`"), about]);
        }
        self.say(
            "\n`with` in a lab and the `default` of a parameter can use `vars`, `checks`, `run` and `workload`. `earlier.NAME` is \
             the value of the last earlier check that captures `NAME`, and `given` has the parameters under `with`. `topology` is \
             what the lab describes, with the changes of earlier `configure` steps:\n",
        );
        self.table("topology.", &crate::declared::type_of());
        self.printed.push((crate::declared::type_of(), "topology".to_owned()));
        self.say("\n`workload.NAME.PATH` has these fields:\n");
        if let Type::Map(paths) = workload::counts(&[])
            && let Type::Map(counts) = &*paths
        {
            self.table("", counts);
        }
        self.say("\n`nodes.NAME` has these fields:\n");
        if let Type::Map(node) = nodes::nodes() {
            self.table("", &node);
        }
    }

    fn results(&mut self) {
        for result in crate::results::sections() {
            self.say(&format!("\n## {}\n", result.title));
            self.table("", &result.is);
        }
    }

    fn templates(&mut self) {
        self.say(
            "\n## Values in the report's templates\nA lab can have its own templates in `templates/`, beside its \
             `lab.yaml`. They replace the built-in ones with the same name.",
        );
        let words = || Type::map(Type::Text);
        for (file, values) in [
            ("templates/questions/NAME.LANG.md.j2", report::question(words())),
            ("templates/report/checks/NAME.LANG.md.j2", report::check(words())),
            ("templates/report/check.md.j2", report::check_layout(words())),
            ("templates/report/tried.LANG.md.j2", report::tried(words())),
            ("templates/report/report.md.j2`, `evidence.md.j2` and `by-hand.md.j2", report::page(words())),
        ] {
            self.section(&format!("`{file}`"), &values);
        }
        self.say("\n## Values in the templates for configuration files");
        for (file, values) in config::all() {
            self.section(&format!("`templates/config/{file}.j2`"), &values);
        }
    }

    fn evidence(&mut self) {
        self.say(
            "\n## Evidence\nA sentence about the run must name its evidence:\n```jinja\n{% call(e) claim(\"write\", \
             other=\"replication/read\", otherwise=\"not observed\") %}\nThe row was written on {{ e.write.node }} and read \
             on {{ e.other.node }}.\n{% endcall %}\n```\nThe report adds links to the facts. If evidence does not \
             exist, or a step did not pass, it writes `otherwise` or nothing. With `verdict=\"any\"`, steps that did not \
             pass count, too. `has(\"write\")` tests whether evidence exists.\n\nIn the texts about checks and in answers, a \
             value that is undefined, `none` or empty is an error: labrun names the template and the line, and leaves out the \
             sentence, or outside a `claim` the whole text. Test an optional value with `{% if %}`, or write \
             `{{ value or \"\" }}`. An empty list is written as “none”, in `answer_text` also after `join`.\n\n| evidence | meaning |\n| --- | --- |",
        );
        for (name, about) in [
            ("STEP`, `CHECK/STEP`, `PART/CHECK/STEP", "a step of this check, or of another one"),
            ("outage:PATH", "an outage that this check measured"),
            ("file:PATH", "a file of the compose project"),
            ("roles", "the changes of roles"),
            ("run", "the run"),
            ("settings", "the settings that affect times"),
        ] {
            self.row(&[&format!("`{name}`"), about]);
        }
        for (name, values) in [
            ("A step", evidence::step(Type::Any)),
            ("`outage:PATH`", evidence::outage()),
            ("`file:PATH`", evidence::file()),
            ("`roles`", evidence::roles()),
            ("`run`", evidence::run()),
            ("`settings`", evidence::settings()),
        ] {
            self.section(name, &values);
        }
        self.say("\n### Steps of experiments\nFor `templates/report/tried.LANG.md.j2`.");
        self.say("\n`begin`, `restart`, `up` and `build`:\n");
        self.table("", &report::tried_step("begin"));
        self.say("\n`host` and `container`:\n");
        self.table("", &report::tried_step("host"));
    }

    fn language(&mut self) {
        self.say("\n## Filters\n`VALUE | NAME` or `VALUE | NAME(…)`\n");
        self.filters(language::FILTERS);
        self.say("\nOnly in the report's templates:\n");
        self.filters(language::REPORT.filters);
        self.say("\nOnly in the templates for configuration files:\n");
        self.filters(language::CONFIG.filters);
        self.say("\n## Tests\n`VALUE is NAME` or `VALUE is not NAME(…)`\n\n| test | true if |\n| --- | --- |");
        for test in language::TESTS {
            self.row(&[&codes(test.names), test.about]);
        }
        self.say("\n## Functions\n");
        self.functions(language::FUNCTIONS);
        self.say("\nOnly in the report's templates:\n");
        self.functions(language::REPORT.functions);
    }

    fn filters(&mut self, filters: &[Filter]) {
        self.say("| filter | result |\n| --- | --- |");
        for filter in filters {
            self.row(&[&codes(filter.names), filter.about]);
        }
    }

    fn functions(&mut self, functions: &[Function]) {
        self.say("| function | result |\n| --- | --- |");
        for function in functions {
            self.row(&[&format!("`{}`", function.name), function.about]);
        }
    }

    fn section(&mut self, heading: &str, values: &Type) {
        self.say(&format!("\n### {heading}\n"));
        self.table("", values);
    }

    fn table(&mut self, path: &str, values: &Type) {
        self.say("| value | type | meaning |\n| --- | --- | --- |");
        self.rows(path, values);
    }

    fn rows(&mut self, path: &str, values: &Type) {
        for Row { name, field, like } in rows(path, values, &mut self.printed) {
            let like = like.map(|known| format!("; its fields are those of `{known}`")).unwrap_or_default();
            self.row(&[&format!("`{name}`"), &described(field), &format!("{}{like}", field.about)]);
        }
    }

    fn row(&mut self, cells: &[&str]) {
        let cells: Vec<String> = cells.iter().map(|cell| cell.replace('|', "\\|")).collect();
        let _ = writeln!(self.text, "| {} |", cells.join(" | "));
    }
}

/// A field with its path.
struct Row<'t> {
    name: String,
    field: &'t Field,
    /// An earlier value with the same fields, which are not repeated.
    like: Option<String>,
}

/// The fields of a value, each followed by the fields of its own value. `printed` are the records that were already
/// listed, with their names.
fn rows<'t>(path: &str, values: &'t Type, printed: &mut Vec<(Type, String)>) -> Vec<Row<'t>> {
    let mut found = Vec::new();
    for (name, field) in values.fields().into_iter().flat_map(|fields| &**fields) {
        let name = format!("{path}{name}");
        let (inner, suffix) = inner(&field.is);
        let like = printed.iter().find(|(is, _)| is == inner).map(|(_, name)| name.clone());
        let is_new = inner.fields().is_some() && like.is_none();
        found.push(Row { name: name.clone(), field, like });
        if is_new {
            printed.push((inner.clone(), format!("{name}{suffix}")));
            found.extend(rows(&format!("{name}{suffix}."), inner, printed));
        }
    }
    found
}

/// The fields of a value as a list.
pub fn list(values: &Type) -> String {
    let lines = rows("", values, &mut Vec::new());
    lines.iter().map(|Row { name, field, .. }| format!("`{name}`: {}", field.about)).collect::<Vec<_>>().join("\n")
}

/// The record in lists and mappings, and how to reach it.
fn inner(is: &Type) -> (&Type, String) {
    let (item, step) = match is {
        Type::List(item) => (item, "[0]"),
        Type::Map(value) => (value, ".KEY"),
        plain => return (plain, String::new()),
    };
    let (inner, rest) = inner(item);
    (inner, format!("{step}{rest}"))
}

fn described(field: &Field) -> String {
    let is = named(&field.is);
    match field.presence {
        Presence::Always => is,
        Presence::OrNone => format!("{is}, or `none`"),
        Presence::Optional => format!("{is}; can be missing"),
    }
}

/// The name of a type.
fn named(is: &Type) -> String {
    match is {
        Type::Any => "any value".to_owned(),
        Type::Null => "`none`".to_owned(),
        Type::Bool => "`true` or `false`".to_owned(),
        Type::Number => "number".to_owned(),
        Type::Text => "text".to_owned(),
        Type::Word(words) => codes(words),
        Type::List(item) => match &**item {
            Type::Any => "list".to_owned(),
            Type::Record(_) => "list of mappings".to_owned(),
            Type::Number => "list of numbers".to_owned(),
            Type::Text => "list of texts".to_owned(),
            _ => "list of lists".to_owned(),
        },
        Type::Tuple(items) => format!("list of {} values", items.len()),
        Type::Map(_) | Type::Record(_) | Type::Open(_) => "mapping".to_owned(),
    }
}

fn codes(words: &[&str]) -> String {
    words.iter().map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use std::{env, fs};

    use super::*;

    /// `LABRUN_WRITE_DOCS=1 cargo test -p labrun-lab reference` updates the pages.
    #[test]
    fn the_committed_reference_is_current() {
        for (file, text) in pages() {
            let path = format!("{}/../../docs/reference/{file}", env!("CARGO_MANIFEST_DIR"));
            if env::var_os("LABRUN_WRITE_DOCS").is_some() {
                fs::write(&path, &text).expect("write");
            }
            let committed = fs::read_to_string(&path).unwrap_or_default();
            assert!(
                committed == text,
                "{path} is not current: run `LABRUN_WRITE_DOCS=1 cargo test -p labrun-lab reference`"
            );
        }
    }
}
