//! The tables of the step `survival`, with the evidence of each row.

use super::evidence::{Evidence, reference};
use super::functions::link;
use super::markdown::{self, escape};
use labrun_lab::design::routes::Routes;
use labrun_lab::model::{Lang, LossFault};
use labrun_lab::results::survival::{Outcome, Survival};
use labrun_lab::{Text, text};
use labrun_record::survival::{Table, single_points_of_failure, table_of_cases, table_of_losses, table_of_targets};
use labrun_record::{Fact, Run};

/// The worst case of each loss, for the top of the report. Reasons and remedies follow their table.
pub fn losses(evidence: &Evidence, lang: Lang) -> String {
    let mut text = String::new();
    for fact in &evidence.run().facts {
        let Some(survival) = fact.survival() else { continue };
        let table = table_of_losses(&survival);
        text += &as_markdown(&table, evidence, lang);

        for (loss, row) in survival.losses.iter().zip(&table.rows).filter(|(_, row)| !row.remarks.is_empty()) {
            let title = escape(&capitalized(loss.group.title().get(lang)));
            let remarks = Vec::from_iter(
                row.remarks.iter().map(|remark| format!("- {}\n", markdown::with_code_spans(remark.get(lang)))),
            );
            text += &format!("**{title}** {}\n\n{}\n", link(&reference(&fact.id)), remarks.concat());
        }
    }
    text
}

/// Whether the run has tested somebody's design, and is no assignment. Reports of released versions keep their form.
pub fn is_of_design(run: &Run) -> bool {
    let is_assignment = run.lab.title_page.is_some() || run.lab.submission.is_some() || !run.answers.is_empty();
    !is_assignment && run.facts.iter().filter_map(Fact::survival).any(|survival| survival.clients.is_some())
}

/// The targets beside the worst values, and the single points of failure.
pub fn targets(evidence: &Evidence, lang: Lang) -> String {
    let mut text = String::new();
    for fact in &evidence.run().facts {
        let Some(survival) = fact.survival() else { continue };
        let mut table = table_of_targets(&survival);
        for row in table.rows.iter_mut().filter(|row| row.facts.is_empty()) {
            row.facts.push(fact.id.clone());
        }
        if !table.rows.is_empty() {
            text += &as_markdown(&table, evidence, lang);
        }

        let title = text!("Единые точки отказа", "Single points of failure");
        let found = escape(single_points_of_failure(&survival).get(lang));
        text += &format!("**{}:** {found}. {}\n\n", title.get(lang), link(&reference(&fact.id)));
    }
    text
}

/// All cases and how they were tested, if this is the fact of such a step.
pub fn cases(fact: &Fact, evidence: &Evidence, lang: Lang) -> Option<String> {
    let survival = fact.survival()?;
    let table = as_markdown(&table_of_cases(&survival), evidence, lang);
    Some(format!(
        "{table}{} {}\n\n",
        markdown::with_code_spans(method(&survival, evidence).get(lang)),
        link(&reference(&fact.id))
    ))
}

pub(super) fn as_markdown(table: &Table, evidence: &Evidence, lang: Lang) -> String {
    let line = |cells: &[String]| format!("| {} |\n", cells.join(" | "));
    let mut header = Vec::from_iter(table.header.iter().map(|cell| capitalized(cell.get(lang))));
    header.push(escape(evidence.words().label("facts_column")));

    let mut text = line(&header) + &line(&vec!["---".to_owned(); header.len()]);
    for row in &table.rows {
        let mut cells = Vec::from_iter(row.cells.iter().map(|cell| escape(cell.get(lang))));
        let known = row.facts.iter().filter(|id| evidence.fact(id).is_some());
        cells.push(Vec::from_iter(known.map(|id| link(&reference(id)))).join(" "));
        text += &line(&cells);
    }
    text + "\n"
}

fn method(survival: &Survival, evidence: &Evidence) -> Text {
    let routes = Routes::new(&evidence.run().lab.topology);
    let entries = Vec::from_iter(routes.for_writes().into_iter().map(|route| route.at.as_str()));
    let names = entries.join(", ");
    let client = match entries.len() {
        0 => {
            text!("Клиент подключался к узлам PostgreSQL по очереди.", "The client tried the PostgreSQL nodes in turn.")
        }
        2.. if survival.clients.is_some() => {
            text!("Клиент пробовал {names} по очереди.", "The client tried {names} in turn.")
        }
        1 => text!("Клиент подключался через {names}.", "The client connected through {names}."),
        _ => text!(
            "Клиент пробовал {names} по очереди. Это заменяет виртуальный адрес; время на его перенос в перерыв не входит.",
            "The client tried {names} in turn. This imitates a virtual IP address; the time to move a real one is not included."
        ),
    };
    let rule = match survival.clients {
        Some(_) => text!(
            "Запись считается продолжившейся, только если она шла и после всех последствий потери: когда истёк срок ключа \
             лидера (ttl) или все оставшиеся агенты снова связались с хранилищем, а HAProxy закончил проверки.",
            "Writes count as going on only if they outlasted every effect of the loss: the lease (ttl) had passed or all \
             remaining agents could still reach the store, and HAProxy had finished its health checks."
        ),
        None => text!(
            "Запись считается продолжившейся, только если она шла и после срока ключа лидера (ttl).",
            "Writes count as going on only if they outlasted the leader's lease (ttl)."
        ),
    };

    let mut sentences = vec![rule, client];
    if survival.cases.iter().any(|case| case.session.is_some()) {
        sentences.push(match survival.client_timeout_ms {
            Some(_) => text!(
                "В столбце «открытый сеанс» — клиенты, которые подключались снова только после ошибки или по истечении `client_timeout`.",
                "The column “open session” is for clients that connected again only after an error, or after `client_timeout`."
            ),
            None => text!(
                "В столбце «открытый сеанс» — клиенты на уцелевших адресах, которые подключались снова только после ошибки.",
                "The column “open session” is for clients at the remaining addresses that connected again only after an error."
            ),
        });
    }
    if survival.cases.iter().any(|case| case.fault == LossFault::Isolate && case.outcome != Outcome::Untested) {
        sentences.push(text!(
            "Отрезанные узлы были ему недоступны, но другие клиенты продолжали отправлять записи напрямую на каждый узел PostgreSQL.",
            "It could not reach isolated nodes, but other clients kept sending writes directly to each PostgreSQL node."
        ));
    }
    if !survival.fatal.is_empty() {
        sentences.push(text!(
            "Сбой, который остановил запись, при остальных лидерах не повторялся.",
            "A fault that stopped writes was not repeated under the remaining leaders."
        ));
    }
    Text::join(&sentences, " ")
}

pub(super) fn capitalized(text: &str) -> String {
    text.chars().take(1).flat_map(char::to_uppercase).chain(text.chars().skip(1)).collect()
}
