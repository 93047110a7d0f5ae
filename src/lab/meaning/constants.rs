//! Warns about a condition that does not read what its author means: a constant, a captured value that is hidden or
//! replaced, or an entry that may be missing.

use std::ops::Range;

use super::Meaning;
use super::scope::Captures;
use crate::diagnostic::Code;
use crate::model::Step;
use crate::types::Type;
use crate::{expr, text};

impl Meaning<'_> {
    pub(super) fn constants(&mut self, condition: &str, place: &Range<usize>) {
        let Some(part) = expr::constant_parts(condition).into_iter().next() else { return };
        let constant = expr::brief(condition.get(part.clone()).unwrap_or(condition));
        let help = if part.len() < condition.trim().len() {
            text!(
                "каждая сторона `and` и `or` — отдельное условие: пишите `x == 1 or x == 2` или `x in [1, 2]`",
                "each side of `and` and `or` is a condition of its own: write `x == 1 or x == 2`, or `x in [1, 2]`"
            )
        } else if constant.starts_with(['\'', '"']) {
            text!("уберите кавычки вокруг выражения", "remove the quotes around the expression")
        } else {
            text!("сравните значение из результата шага", "compare a value of the step's result")
        };
        let message = text!(
            "`{constant}` не зависит от того, что наблюдалось",
            "`{constant}` does not depend on what is observed"
        );
        let span = self.within(condition, Some(part), place.clone());
        self.warning(Code::Vacuous, message, span).with_help(help);
    }

    /// A step captures before it tests, so a copied step compares its value with itself.
    pub(super) fn own_capture(&mut self, condition: &str, place: &Range<usize>, step: &Step) {
        let Some([left, right]) = expr::compared_sides(condition) else { return };
        let is_compared = |(name, source): &(&String, &String)| {
            let pair = [name.as_str(), source.trim()];
            left != right && (pair == [left, right] || pair == [right, left])
        };
        let Some((name, source)) = step.capture.iter().find(is_compared) else { return };
        let message = text!(
            "этот же шаг сохраняет `{source}` как `{name}`, поэтому значение сравнивается с самим собой",
            "the same step captures `{source}` as `{name}`, so the value is compared with itself"
        );
        self.warning(Code::Vacuous, message, place.clone()).with_help(text!(
            "уберите `{name}` из `capture` этого шага или выберите другое имя",
            "remove `{name}` from this step's `capture`, or choose another name"
        ));
    }

    pub(super) fn forbidden_entry(&mut self, condition: &str, place: &Range<usize>, purpose: expr::Purpose) {
        let Some(entry) = expr::forbidden_entry(condition, purpose, &["environment", "headers"]) else { return };
        let message = text!(
            "если `{entry}` нет, у этого условия не будет результата",
            "if there is no `{entry}`, this condition has no result"
        );
        self.warning(Code::Vacuous, message, place.clone()).with_help(text!(
            "если его отсутствие допустимо, напишите `{entry} | default('')`",
            "if it may be missing, write `{entry} | default('')`"
        ));
    }

    /// `earlier` are the values that earlier steps have captured, and `result` is the type of this step's result.
    pub(super) fn hidden_captures(&mut self, text: &str, place: &Range<usize>, earlier: &Captures, result: &Type) {
        let names = expr::check_expression(text).unwrap_or_default();
        let is_hidden = |name: &&str| {
            earlier.contains_key(*name) && result.fields().is_some_and(|fields| fields.contains_key(*name))
        };
        let Some(name) = names.iter().filter_map(|name| name.split('.').next()).find(is_hidden) else { return };
        let message = text!(
            "здесь `{name}` — поле результата этого шага, а не сохранённое значение с тем же именем",
            "here `{name}` is a field of this step's result, and not the captured value with the same name"
        );
        self.warning(Code::Vacuous, message, place.clone()).with_help(text!(
            "переименуйте сохранённое значение или напишите `result.{name}`, если нужно поле",
            "rename the captured value, or write `result.{name}` if you mean the field"
        ));
    }
}

#[cfg(test)]
mod tests {
    use crate::in_place::tests::lab;

    fn warnings(conditions: &str) -> Vec<String> {
        let first = "{sql: {on: db, run: SELECT 9}, capture: {count: first, n: count}}";
        let parts =
            format!("- {{id: a, title: A, steps: [{first}, {{sql: {{on: db, run: SELECT 3}}, {conditions}}}]}}");
        crate::load_text("mine", &lab(&parts)).unwrap().warnings.into_iter().map(|it| it.message.to_string()).collect()
    }

    #[test]
    fn a_forbidden_header_needs_a_default() {
        let count = |condition: &str| {
            let parts =
                format!("- {{id: a, title: A, steps: [{{http: {{on: db, path: /}}, expect: [\"{condition}\"]}}]}}");
            let lab = format!(
                "lab: labrun/v1\nname: a\ntitle: A\ntopology: {{nodes: {{db: {{kind: service, image: a, ports: {{http: 8080}}}}}}}}\nparts:\n{parts}"
            );
            let warnings = crate::load_text("mine", &lab).unwrap().warnings;
            warnings.iter().filter(|it| it.message.en().contains("no `headers.server`")).count()
        };
        let conditions =
            ["'/' not in headers.server", "'/' not in headers.server | default('')", "'a' in headers.server"];
        assert_eq!(conditions.map(count), [1, 0, 0]);
    }

    #[test]
    fn constants_and_hidden_values_are_reported() {
        for (conditions, expected) in [
            ("expect: [first == 1 or 2]", "`2` does not depend"),
            ("expect: [not (first == 1 and 'a')]", "`'a'` does not depend"),
            ("expect: [\"'first > 1'\"]", "`'first > 1'` does not depend"),
            ("expect: [n == 1], require: [first == first]", "`first == first` does not depend"),
            ("expect: [first >= n], capture: {n: first}", "the same step captures `first` as `n`"),
            ("expect: [first >= count]", "here `count` is a field"),
            ("expect: [n == 1], capture: {twice: count * 2}", "here `count` is a field"),
        ] {
            let found = warnings(conditions);
            assert!(found.len() == 1 && found[0].starts_with(expected), "{conditions}: {found:?}");
        }
        assert_eq!(warnings("expect: [result.count == n, first > 1 if n else true, \"'a' not in columns\"]"), [""; 0]);
    }
}
