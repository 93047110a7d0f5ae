//! Tests of expressions that need the results of steps, a whole lab, or the included templates.

use labrun_expr::infer::Scope;
use labrun_expr::types::Type;
use labrun_expr::{report_environment, strict_page, unknown_in_expression};

use crate::in_place::tests::errors;

#[test]
fn a_wrong_pattern_or_group_is_reported_with_its_line() {
    for (condition, expected) in [
        ("stdout is matching('(')", "unclosed group"),
        ("stdout | match_all('[a') == []", "unclosed character class"),
        ("stdout | lines | select('matching', '(') | list", "unclosed group"),
        ("stdout | lines | map('match', '(') | list", "unclosed group"),
        ("(stdout | match('(?<role>.+)')).rloe == 'a'", "did you mean `role`?"),
    ] {
        let step = format!("  - exec: {{on: db, argv: [ls]}}\n    expect:\n    - {condition}");
        let found = errors(&format!("- id: a\n  title: A\n  steps:\n{step}")).join("\n");
        assert!(found.starts_with("11: ") && found.contains(expected), "{condition}: {found}");
    }
}

#[test]
fn every_included_template_can_be_made_strict_and_keeps_its_lines() {
    for (path, text) in crate::library::builtin_files("").filter(|(path, _)| path.ends_with(".md.j2")) {
        let strict = strict_page(text);
        assert!(!strict.contains("_unchecked") && strict.lines().count() == text.lines().count(), "{path}");
        report_environment().template_from_str(&strict).expect(path);
    }
}

#[test]
fn validation_reports_the_comparisons_that_can_never_have_a_meaning() {
    struct Sql;
    impl Scope for Sql {
        fn get(&self, name: &str) -> Option<Type> {
            Some(Type::of::<crate::results::SqlResult>().fields()?.get(name)?.is.clone())
        }
        fn names(&self) -> Vec<String> {
            Vec::new()
        }
    }
    let findings = |expr| unknown_in_expression(expr, &Sql).expect(expr).1;
    for expr in ["rows > 0", "count == 'many'", "3 not in rows", "count < none", "columns is eq 'a'", "rows != [1]"] {
        assert!(matches!(&findings(expr)[..], [found] if found.is_warning), "{expr}");
    }
    for expr in ["first > 1", "count == '1'", "sqlstate == 25006", "rows == []", "[1] in rows", "error != none"] {
        assert_eq!(findings(expr), [], "{expr}");
    }
    assert_eq!(findings("rows > 0")[0].message, "this comparison of a list with a number has no meaning");
}
