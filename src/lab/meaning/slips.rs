//! Warns about steps that certainly do not test what they seem to.

use std::sync::LazyLock;

use regex::Regex;

use super::Meaning;
use crate::diagnostic::Code;
use crate::model::{LogsStep, Step, StepAction};
use crate::{Text, expr, text};

const SHELLS: [&str; 4] = ["sh", "bash", "dash", "ash"];

static BRACES: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\{\{\s*[a-z_][^{}]*\}\}").ok());
static VARIABLE: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"^\$\{?[A-Z_][A-Z0-9_]*\}?$").ok());
static ARGUMENT: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\$\{?[0-9@*#]|\bfor \w+\s*(;|do)").ok());
/// A condition that is only the group of a `match`.
static GROUP: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r#"^[\w.]+\s*\|\s*match\(['"][^'"]*\([^?][^'"]*['"]\)$"#).ok());

fn has(pattern: &Option<Regex>, text: &str) -> bool {
    pattern.as_ref().is_some_and(|pattern| pattern.is_match(text))
}

impl Meaning<'_> {
    /// `path` is that of the step.
    pub(super) fn slips(&mut self, step: &Step, path: &[&str]) {
        for (list, conditions) in [("require", &step.require), ("expect", &step.expect), ("never", &step.never)] {
            for (index, condition) in conditions.iter().enumerate() {
                if let Some((message, help)) = of_condition(condition.as_str().trim()) {
                    let place = self.value(&[path, &[list, &index.to_string()]].concat());
                    self.warning(Code::Vacuous, message, place).with_help(help);
                }
            }
        }
        let found = match &step.action {
            StepAction::Logs(logs) => of_logs(logs, step, path.ends_with(&["steps", "0"])),
            StepAction::Exec(exec) => of_command(&exec.argv),
            _ => None,
        };
        if let Some((message, help)) = found {
            let place = self.value(&[path, &[step.action.kind()]].concat());
            self.warning(Code::Vacuous, message, place).with_help(help);
        }
    }
}

fn of_condition(condition: &str) -> Option<(Text, Text)> {
    if has(&BRACES, condition) && expr::check_expression(condition).is_ok() {
        return Some((
            text!(
                "условие — не шаблон: оно ищет сами фигурные скобки",
                "a condition is no template: it looks for the braces themselves"
            ),
            text!(
                "напишите имя без скобок и кавычек: `vars.word not in body`",
                "write the name without braces and quotes: `vars.word not in body`"
            ),
        ));
    }
    has(&GROUP, condition).then(|| {
        (
            text!(
                "`match` возвращает текст, и любой текст, даже \"0\", считается истиной",
                "`match` returns a text, and any text counts as true, even \"0\""
            ),
            text!("сравните результат или используйте `is matching(…)`", "compare the result, or use `is matching(…)`"),
        )
    })
}

fn of_logs(logs: &LogsStep, step: &Step, is_first: bool) -> Option<(Text, Text)> {
    if step.within.is_some() && step.conditions().next().is_none() {
        return Some((
            text!(
                "у этого шага нет условий, поэтому он не ждёт строки, а сразу проходит",
                "this step has no condition, so it does not wait for a line, but passes at once"
            ),
            text!("добавьте `expect: [count > 0]`", "add `expect: [count > 0]`"),
        ));
    }
    (is_first && !logs.from_start && step.within.is_none() && step.during.is_none()).then(|| {
        (
            text!(
                "этот шаг читает строки с начала проверки, а она только что началась",
                "this step reads the lines since the start of the check, which has only just begun"
            ),
            text!("добавьте `from_start: true`", "add `from_start: true`"),
        )
    })
}

fn of_command(argv: &[String]) -> Option<(Text, Text)> {
    let is_shell = |word: &String| SHELLS.contains(&word.rsplit('/').next().unwrap_or_default());
    if let [shell, option, script, first, ..] = argv
        && is_shell(shell)
        && option == "-c"
    {
        return (!has(&ARGUMENT, script) && !expr::is_template(script)).then(|| {
            (
                text!(
                    "скрипт не читает аргументы, поэтому `{first}` ни на что не влияет",
                    "the script reads no arguments, so `{first}` has no effect"
                ),
                text!("запишите всю команду одним словом после `-c`", "write the whole command as one word after `-c`"),
            )
        });
    }
    // `grep` can look for such a text.
    let word = argv.iter().find(|word| has(&VARIABLE, word))?;
    (!argv.iter().any(|word| is_shell(word) || word.ends_with("grep"))).then(|| {
        (
            text!(
                "без оболочки `{word}` не заменяется значением",
                "without a shell, `{word}` is not replaced by its value"
            ),
            text!("используйте `[sh, -c, '…']`", "use `[sh, -c, '…']`"),
        )
    })
}

#[cfg(test)]
mod tests {
    use crate::in_place::tests::lab;

    fn warnings(step: &str) -> Vec<String> {
        let parts =
            format!("- {{id: a, title: A, steps: [{step}, {{sql: {{on: db, run: SELECT 3}}, expect: [first == 3]}}]}}");
        crate::load_text("mine", &lab(&parts)).unwrap().warnings.into_iter().map(|it| it.message.to_string()).collect()
    }

    #[test]
    fn each_slip_is_reported_and_its_correction_is_not() {
        let exec =
            |argv: &str, condition: &str| format!("{{exec: {{on: db, argv: [{argv}]}}, expect: [\"{condition}\"]}}");
        let logs = |more: &str, keys: &str| format!("{{logs: {{on: db, matches: x{more}}}, {keys}}}");
        for (slip, right, expected) in [
            (exec("id", "'{{ node }}' not in stdout"), exec("id", "node not in stdout"), "is no template"),
            (exec("id", "stdout | match('n=(.)')"), exec("id", "stdout | match('n=(.)') == 'a'"), "any text counts"),
            (exec("test, -n, $URL", "code == 0"), exec("sh, -c, 'test -n $URL'", "code == 0"), "without a shell"),
            (exec("sh, -c, ls, a", "code == 0"), exec("sh, -c, 'ls $0', a", "code == 0"), "`a` has no effect"),
            (logs("", "within: 5s"), logs("", "within: 5s, expect: [count > 0]"), "passes at once"),
            (logs("", "expect: [count == 0]"), logs(", from_start: true", "expect: [count == 0]"), "only just begun"),
        ] {
            let found = warnings(&slip);
            assert!(found.len() == 1 && found[0].contains(expected), "{slip}: {found:?}");
            assert_eq!(warnings(&right), [""; 0], "{right}");
        }
    }
}
