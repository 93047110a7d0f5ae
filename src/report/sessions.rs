//! The sessions of a check side by side: a column for each, and a row for each step, in the order of time.

use super::evidence::{Evidence, reference};
use super::functions::link;
use super::markdown::{code_in_cell, escape};
use labrun_lab::locale::within;
use labrun_lab::localized;
use labrun_lab::model::Lang;
use labrun_lab::results::{BlockedResult, SqlResult};
use labrun_record::{CheckResult, Fact, Run, Source, SqlClient, SqlStage, Verdict};

/// The most lines of an output in a cell, and the most characters of a line or a statement. The appendix has the rest.
const LINES: usize = 10;
const CHARACTERS: usize = 400;

/// The name of a session, and its target.
type Column<'r> = (&'r str, &'r str);

/// The client of a fact that is an SQL statement.
pub fn client(fact: &Fact) -> Option<&SqlClient> {
    if let Source::Sql { client, .. } = &fact.source { Some(client) } else { None }
}

fn column(fact: &Fact) -> Option<Column<'_>> {
    let Source::Sql { via, client, .. } = &fact.source else { return None };
    Some((client.session.as_deref()?, via))
}

/// The facts about the statements that no step of the check has awaited.
pub fn abandoned<'r>(run: &'r Run, part: &str, check: &CheckResult) -> impl Iterator<Item = &'r Fact> + use<'r> {
    // `labrun step` can restart a check, and the facts of its earlier attempts remain.
    let (prefix, began) = (format!("{part}/{}/", check.id), check.span_ms.0);
    let own = run.facts.iter().filter(move |fact| fact.scope.starts_with(&prefix) && fact.at_ms > began);
    own.filter(|fact| client(fact).is_some_and(|client| client.stage == SqlStage::Abandoned))
}

/// The table; `None` for a check with fewer than two named sessions.
pub fn table(evidence: &Evidence, part: &str, check: &CheckResult, lang: Lang) -> Option<String> {
    let of_steps = check.steps.iter().filter_map(|step| {
        let title = Some(step.title.get(lang).trim()).filter(|title| !title.is_empty()).unwrap_or(&step.id);
        let mark = match step.verdict {
            Verdict::Pass => String::new(),
            other => format!(": **{}**", escape(evidence.words().verdict(other))),
        };
        Some((escape(title) + &mark, evidence.fact(step.facts.last()?)?))
    });
    let end = within(lang, || localized!("Конец шагов", "The end of the steps"));
    let mut rows: Vec<_> = of_steps.chain(abandoned(evidence.run(), part, check).map(|it| (end.clone(), it))).collect();
    rows.sort_by_key(|(_, fact)| (fact.id.len(), &fact.id));
    let mut firsts: Vec<&Fact> = Vec::new();
    for (_, fact) in &rows {
        if column(fact).is_some() && firsts.iter().all(|first| column(first) != column(fact)) {
            firsts.push(fact);
        }
    }
    (firsts.len() > 1).then(|| within(lang, || written(&rows, &firsts, evidence.words().label("step"))))
}

/// `firsts` has the first fact of each session.
fn written(rows: &[(String, &Fact)], firsts: &[&Fact], step: &str) -> String {
    let statements = || rows.iter().map(|(_, fact)| *fact).filter(|fact| client(fact).is_some());
    let names_nodes = statements().any(|fact| firsts.iter().any(|first| first.node != fact.node));
    let heading = |fact: &&Fact| {
        let name = code_in_cell(column(fact).unwrap_or_default().0);
        (localized!("Сеанс {name} ", "Session {name} ") + &login(fact, names_nodes)).trim_end().to_owned()
    };
    let mut columns: Vec<_> = firsts.iter().map(|fact| (column(fact), heading(fact))).collect();
    if statements().any(|fact| column(fact).is_none()) {
        columns.push((None, localized!("Новый сеанс", "A new session")));
    }
    let line = |first: &str, cells: Vec<String>| format!("| {first} | {} |\n", cells.join(" | "));
    let mut text = line(&escape(step), columns.iter().map(|(_, heading)| heading.clone()).collect());
    text += &line("---", vec!["---".to_owned(); columns.len()]);
    for (title, fact) in rows {
        let cells = columns.iter().map(|(own, _)| cell(fact, names_nodes).filter(|_| *own == column(fact)));
        text +=
            &line(&format!("{title} {}", link(&reference(&fact.id))), cells.map(Option::unwrap_or_default).collect());
    }
    text + "\n"
}

/// The user, the database and the node, as far as they are worth naming.
fn login(fact: &Fact, names_node: bool) -> String {
    let Source::Sql { via, client, .. } = &fact.source else { return String::new() };
    let user = client.user.iter().map(|name| localized!("пользователь {name}", "user {name}"));
    let database = client.database.iter().map(|name| localized!("база {name}", "database {name}"));
    let all: Vec<String> = user.chain(database).chain(names_node.then(|| via.clone())).collect();
    if all.is_empty() { String::new() } else { format!("({})", escape(&all.join(", "))) }
}

fn cell(fact: &Fact, names_node: bool) -> Option<String> {
    let Source::Sql { statement, client, .. } = &fact.source else { return None };
    let sent = match client.stage {
        SqlStage::Awaited => localized!("*итог ждавшего запроса*", "*the end of the statement that waited*"),
        SqlStage::Abandoned => localized!("*запрос без `await`*", "*the statement without `await`*"),
        _ => Vec::from_iter(short(statement).lines().map(|line| code_in_cell(line.trim()))).join("<br/>"),
    };
    let result = match client.stage {
        SqlStage::Blocked => {
            let BlockedResult { blocked_by, wait_event, .. } = fact.result()?;
            let names = blocked_by.iter().map(|name| code_in_cell(name)).collect::<Vec<_>>().join(", ");
            let event = escape(&wait_event.unwrap_or_default());
            localized!("**ждёт** {names} ({event})", "**waits** for {names} ({event})")
        }
        _ => output(fact),
    };
    let login = if client.session.is_none() { login(fact, names_node) } else { String::new() };
    Some(format!("{login} {sent}<br/>→ {result}").trim_start().to_owned())
}

/// The output without the frame of its table, because a cell has no fixed width.
fn output(fact: &Fact) -> String {
    let mut lines: Vec<String> = Vec::new();
    let result = fact.result::<SqlResult>().unwrap_or_default();
    let rows = result.rows.len();
    let is_single = rows == 1 && result.columns.len() == 1;
    let count = if rows == 1 { "(1 row)".to_owned() } else { format!("({rows} rows)") };
    let mut follows_rule = false;
    for line in fact.output.lines().filter(|line| rows == 0 || *line != count) {
        let is_rule = line.starts_with('-') && line.chars().all(|c| "-+".contains(c));
        let words = escape(&short(&line.split_whitespace().collect::<Vec<_>>().join(" ")));
        match lines.last_mut() {
            _ if is_rule => {}
            Some(title) if is_single && follows_rule => *title += &format!(": {words}"),
            _ => lines.push(words),
        }
        follows_rule = is_rule;
    }
    if lines.len() > LINES {
        lines.splice(LINES - 1.., ["…".to_owned()]);
    }
    lines.join("<br/>")
}

fn short(text: &str) -> String {
    text.char_indices().nth(CHARACTERS).map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}
