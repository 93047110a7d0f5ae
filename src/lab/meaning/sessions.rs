//! Validates the order of the steps in each named session of a check.

use indexmap::IndexMap;

use super::Meaning;
use crate::diagnostic::{Code, listed};
use crate::model::{CheckFile, Mistake, SqlStep, StepAction};
use crate::{expr, text};

/// A session after the steps so far.
struct Session<'c> {
    /// The step that opens it, unless that depends on a `when` or can be rejected.
    first: Option<&'c SqlStep>,
    /// Whether a statement waits in it; `None` if that depends on a `when`.
    waits: Option<bool>,
}

/// The sessions by their names and targets.
type Sessions<'c> = IndexMap<(&'c str, &'c str), Session<'c>>;

impl Meaning<'_> {
    pub(super) fn sessions(&mut self, check: &CheckFile) {
        let mut sessions = Sessions::new();
        for (list, steps) in [("steps", &check.steps), ("finally", &check.finally)] {
            for (index, step) in steps.iter().enumerate() {
                let StepAction::Sql(sql @ SqlStep { session: Some(name), .. }) = &step.action else { continue };
                let (key, is_certain) = ((name.as_str(), sql.on.as_str()), step.when.is_none());
                let session = sessions.get(&key);
                let mistake = match session.map_or(Some(false), |session| session.waits) {
                    Some(false) if sql.awaits => Some(nothing_waits(key, &sessions)),
                    Some(true) if sql.run.is_some() && !sql.awaits => Some(busy(name)),
                    _ if session.is_none() => no_transaction(name, sql, &sessions),
                    _ => session.and_then(|session| other_login(name, session.first?, sql)),
                };
                mistake.into_iter().for_each(|mistake| self.mistake(&[list, &index.to_string(), "sql"], mistake));
                let first = (is_certain && sql.expect_error.is_none()).then_some(sql);
                let session = sessions.entry(key).or_insert(Session { first, waits: Some(false) });
                if sql.blocks || sql.awaits {
                    session.waits = is_certain.then_some(sql.blocks);
                }
            }
            sessions.values_mut().for_each(|session| session.waits = Some(false));
        }
    }
}

fn nothing_waits((name, on): (&str, &str), sessions: &Sessions<'_>) -> Mistake {
    let message = text!(
        "в сеансе `{name}` на `{on}` нет ждущего запроса",
        "no statement waits in the session `{name}` on `{on}`"
    );
    let help = match sessions.iter().find(|(_, session)| session.waits != Some(false)) {
        Some(((name, on), _)) => text!("запрос ждёт в `{name}` на `{on}`", "one waits in `{name}` on `{on}`"),
        None => text!(
            "запустите его с `blocks: true` раньше, в том же списке шагов",
            "start one with `blocks: true` earlier in the same list of steps"
        ),
    };
    Mistake::new(Code::UnknownName, &["session"], message, help)
}

fn busy(name: &str) -> Mistake {
    let message = text!(
        "в сеансе `{name}` ещё не получен результат запроса с `blocks`",
        "the session `{name}` still has a statement with `blocks`"
    );
    let help = text!(
        "сначала получите его шагом с `await: true` или используйте другой сеанс",
        "first get its result in a step with `await: true`, or use another session"
    );
    Mistake::new(Code::UnknownValue, &["session"], message, help)
}

/// Every new name opens a session, so this is how a misspelled one shows.
fn no_transaction(name: &str, sql: &SqlStep, sessions: &Sessions<'_>) -> Option<Mistake> {
    let statement = sql.run.as_ref()?.trim().trim_end_matches(';').to_uppercase();
    let names = || sessions.keys().map(|(name, _)| *name);
    if !["COMMIT", "ROLLBACK"].contains(&statement.as_str()) || names().any(|known| known == name) {
        return None;
    }
    let message = text!(
        "сеанс `{name}` здесь только открывается, поэтому {statement} ничего не завершает",
        "the session `{name}` is opened only here, so {statement} ends nothing"
    );
    let help = match sessions.is_empty() {
        true => text!("сеанс заканчивается вместе со своей проверкой", "a session ends with its check"),
        false => text!("открытые сеансы: {}", "open sessions: {}", listed(names())),
    };
    Some(Mistake { is_warning: true, ..Mistake::new(Code::UnknownName, &["session"], message, help) })
}

/// Templates are compared when the step runs.
fn other_login(name: &str, first: &SqlStep, sql: &SqlStep) -> Option<Mistake> {
    let options = [("database", &first.database, &sql.database), ("user", &first.user, &sql.user)];
    let (key, ..) = options.into_iter().find(|(_, then, now)| {
        now.is_some() && then != now && !then.iter().chain(now.iter()).any(|text| expr::is_template(text))
    })?;
    let message = text!(
        "сеанс `{name}` уже открыт без этого значения `{key}`",
        "the session `{name}` was opened without this `{key}`"
    );
    let help = text!(
        "задайте `{key}` в первом шаге сеанса или используйте другой сеанс",
        "set `{key}` in the session's first step, or use another session"
    );
    Some(Mistake::new(Code::UnknownValue, &[key], message, help))
}

#[cfg(test)]
mod tests {
    use crate::in_place::tests::errors;

    /// The findings about steps that begin in line 11, while `b` waits.
    fn after_blocks(steps: &str) -> Vec<String> {
        errors(&format!(
            "- id: a\n  title: A\n  steps:\n  - sql: {{on: db, session: a, user: anna, run: BEGIN}}\n  \
             - sql: {{on: db, session: b, run: LOCK t, blocks: true}}\n  {steps}"
        ))
    }

    #[test]
    fn a_wrong_use_of_a_session_is_reported_with_its_line() {
        for (options, expected) in [
            ("session: c, await: true", "no statement waits in the session `c` on `db`; one waits in `b`"),
            ("session: b, run: COMMIT", "the session `b` still has a statement"),
            ("session: a, user: boris, run: COMMIT", "the session `a` was opened without this `user`"),
            ("session: b, await: true, run: COMMIT", "`await` and `run` cannot"),
            ("session: c, blocks: true, run: x, expect_error: '40001'", "`expect_error` and `blocks` cannot"),
            ("run: LOCK t, blocks: true", "`blocks` requires a `session`"),
            ("session: a", "missing `run`"),
            ("session: b, awiat: true", "unknown key `awiat`"),
        ] {
            let found = after_blocks(&format!("- sql: {{on: db, {options}}}"));
            assert!(found.len() == 1 && found[0].starts_with(&format!("11: {expected}")), "{options}: {found:?}");
        }
        let late = "- sql: {on: db, session: aa, run: commit}\n  finally: [sql: {on: db, session: b, await: true}]";
        let found = after_blocks(late);
        assert!(found[0].starts_with("12: no statement waits") && found[1].contains("ends nothing"), "{found:?}");
    }

    #[test]
    fn a_students_file_needs_a_user_with_or_without_a_session() {
        for keys in ["file: a.sql", "file: a.sql, session: a", "file: a.sql, session: c"] {
            let found = after_blocks(&format!("- sql: {{on: db, {keys}}}")).concat();
            assert!(found.contains("`file` requires a `user`"), "{keys}: {found}");
            let found = after_blocks(&format!("- sql: {{on: db, {keys}, user: anna}}")).concat();
            assert!(!found.contains("`user`"), "{keys}: {found}");
        }
    }

    #[test]
    fn a_session_is_free_after_an_await_and_in_finally() {
        let (awaits, commit) = ("sql: {on: db, session: b, await: true}", "sql: {on: db, session: b, run: COMMIT}");
        let either = format!("- {{when: run.id == 'a', {awaits}}}\n  - {{when: run.id != 'a', {awaits}}}");
        for steps in [format!("- {awaits}\n  - {commit}"), format!("finally: [{commit}]"), either] {
            assert_eq!(after_blocks(&steps), Vec::<String>::new(), "{steps}");
        }
    }
}
