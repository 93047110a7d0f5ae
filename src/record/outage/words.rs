//! Describes an outage in a few lines for the terminal.

use super::limits::NOTICED_MS;
use crate::run::{Outage, Run};
use crate::texts;
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};

/// The lines of all outages of a run. Each outage begins with its check, and with its workload if the check has several.
pub fn of_run(run: &Run, lang: Lang) -> Vec<String> {
    let check = |outage: &Outage| run.facts.iter().find(|fact| fact.id == outage.fact)?.scope.split('/').nth(1);
    let named = |outage: &Outage| {
        let mut lines = lines(outage, lang);
        if let Some((first, name)) = lines.first_mut().zip(check(outage)) {
            let has_several = run.outages.iter().any(|it| it.workload != outage.workload && check(it) == Some(name));
            let workload = if has_several { format!(" ({})", outage.workload) } else { String::new() };
            *first = format!("{name}{workload}: {first}");
        }
        lines
    };
    run.outages.iter().flat_map(named).collect()
}

/// Why there was no election, on one line.
pub fn why_no_election(outage: &Outage, lang: Lang) -> Option<String> {
    let lines = unelected(outage, lang);
    (!lines.is_empty()).then(|| Vec::from_iter(lines.iter().map(|line| line.trim())).join("; "))
}

/// The outage with its duration, its phases, their causes, and the reasons if there was no election.
pub fn lines(outage: &Outage, lang: Lang) -> Vec<String> {
    if outage.is_http() {
        return vec![locale::within(lang, || of_requests(outage, lang))];
    }
    let mut lines = vec![whole(outage, lang)];
    if outage.unhurt {
        return lines;
    }
    for phase in outage.phases.iter().filter(|phase| phase.is_noticeable()) {
        let cause = outage.cause(&phase.name).filter(|_| phase.took() >= NOTICED_MS);
        let cause = cause.map(|cause| format!(": {}", cause.get(lang))).unwrap_or_default();
        if outage.phases.len() > 1 || !cause.is_empty() {
            lines.push(format!("{:>8}  {}{cause}", texts::time(phase.took(), lang), phase_word(&phase.name, lang)));
        }
    }
    lines.extend(unelected(outage, lang));
    lines
}

/// Some requests can fail while others succeed, so the gap alone would say too little.
fn of_requests(outage: &Outage, lang: Lang) -> String {
    let (gap, (acked, rejected, unknown)) = (texts::time(outage.gap_ms, lang), outage.counts);
    let (failed, all) = (rejected + unknown, acked + rejected + unknown);
    let pause = match outage.closed && !outage.cut_short {
        true => {
            localized!("самая долгая пауза между успешными: {gap}", "the longest pause between successful ones: {gap}")
        }
        false => localized!("успешных не было не меньше {gap}", "none succeeded for at least {gap}"),
    };
    localized!("неудачных HTTP-запросов: {failed} из {all}; {pause}", "{failed} of {all} HTTP requests failed; {pause}")
}

fn whole(outage: &Outage, lang: Lang) -> String {
    let gap = texts::time(outage.gap_ms, lang);
    let through = if lang == Lang::Ru { "через HAProxy" } else { "through HAProxy" };
    let pooled = if lang == Lang::Ru { "через PgBouncer" } else { "through PgBouncer" };
    let path = match (lang, outage.path.as_str()) {
        (_, "proxy") => through.to_owned(),
        (_, "pooler") => pooled.to_owned(),
        (Lang::Ru, "proxies") => "через все HAProxy по очереди (вместо виртуального адреса)".to_owned(),
        (Lang::En, "proxies") => "through each HAProxy in turn (in place of a virtual address)".to_owned(),
        (Lang::Ru, "clients") => "через точки входа клиентов".to_owned(),
        (Lang::En, "clients") => "where clients connect".to_owned(),
        (Lang::Ru, "commands") => "через команды клиента".to_owned(),
        (Lang::En, "commands") => "by the client's commands".to_owned(),
        (Lang::Ru, "direct") => "напрямую".to_owned(),
        (Lang::En, "direct") => "on direct connections".to_owned(),
        (Lang::Ru, other) if other.starts_with("entry:") => other.replacen("entry:", "через ", 1),
        (Lang::En, other) if other.starts_with("entry:") => other.replacen("entry:", "through ", 1),
        (_, other) => match other.split_once(':') {
            Some(("proxy", entry_point)) => format!("{through} ({entry_point})"),
            Some(("pooler", node)) => format!("{pooled} ({node})"),
            _ => other.to_owned(),
        },
    };
    match (lang, outage.closed) {
        // Without a fault, the longest pause of a client is not an outage.
        (Lang::Ru, true) if outage.fault_at_ms.is_none() => {
            format!("под нагрузкой сбоев не было; самая долгая пауза между записями {path}: {gap}")
        }
        (Lang::En, true) if outage.fault_at_ms.is_none() => {
            format!("there was no fault under load; the longest pause between writes {path}: {gap}")
        }
        (Lang::Ru, closed) if outage.cut_short => {
            let open = if closed { "" } else { "; когда она возобновилась, неизвестно" };
            format!("до прерывания проверки запись {path} была недоступна {gap}{open}")
        }
        (Lang::En, closed) if outage.cut_short => {
            let open = if closed { "" } else { "; it is unknown when they resumed" };
            format!("writes {path} were unavailable for {gap} until the run was interrupted{open}")
        }
        (Lang::Ru, true) if outage.unhurt => {
            format!("запись не прерывалась; самая долгая пауза между записями {path}: {gap}")
        }
        (Lang::En, true) if outage.unhurt => {
            format!("writes did not stop; the longest pause between writes {path}: {gap}")
        }
        (Lang::Ru, true) => format!("запись {path} была недоступна {gap}"),
        (Lang::Ru, false) => {
            format!("запись {path} была недоступна дольше {gap}: до остановки клиентов ни одна запись не подтверждена")
        }
        (Lang::En, true) => format!("writes {path} were unavailable for {gap}"),
        (Lang::En, false) => {
            format!(
                "writes {path} were unavailable for more than {gap}: none was acknowledged before the clients stopped"
            )
        }
    }
}

fn unelected(outage: &Outage, lang: Lang) -> Vec<String> {
    let Some(none) = &outage.no_election else { return Vec::new() };
    let (title, fit) = match lang {
        Lang::Ru => ("выборов не было", "препятствий не замечено"),
        Lang::En => ("there was no election", "no obstacle was observed"),
    };
    let because: Vec<&str> = none.because.iter().map(|text| text.get(lang)).collect();
    let mut lines = vec![match because.is_empty() {
        true => format!("  {title}"),
        false => format!("  {title}: {}", because.join("; ")),
    }];
    for candidate in &none.candidates {
        let reasons: Vec<&str> = candidate.reasons.iter().map(|text| text.get(lang)).collect();
        let reasons = if reasons.is_empty() { fit.to_owned() } else { reasons.join("; ") };
        lines.push(format!("    {}: {reasons}", candidate.node));
    }
    lines
}

/// What the clients waited for in the phase that ends with `mark`.
pub(super) fn phase_word(mark: &str, lang: Lang) -> &str {
    let (ru, en) = match mark {
        "detected" => ("ожидание остановки лидера", "waiting for the old leader to stop"),
        "lock_free" => ("ожидание освобождения ключа", "waiting for a free leader key"),
        "lock_taken" => ("ожидание выборов", "waiting for the election"),
        "promoted" => ("ожидание повышения реплики", "waiting for the promotion"),
        "role_taken" => ("ожидание передачи роли", "waiting for the change of role"),
        "proxy_up" => ("ожидание проверок HAProxy", "waiting for HAProxy checks"),
        "first_ack" => ("ожидание успешной записи", "waiting for a successful write"),
        "unacknowledged" => ("запись так и не возобновилась", "waiting in vain for a write"),
        "first_success" => ("ожидание успешного запроса", "waiting for a successful request"),
        "no_success" => ("успешных запросов больше не было", "waiting in vain for an answer"),
        other => (other, other),
    };
    if lang == Lang::Ru { ru } else { en }
}

#[cfg(test)]
mod tests {
    use super::super::testing::outage;
    use super::super::{election, phases};
    use super::*;
    use labrun_lab::text;

    #[test]
    fn an_entry_point_is_called_by_its_name() {
        let seen = Outage { path: "entry:db:5000".to_owned(), ..outage((100, 2_100), Some(100), &[]) };
        assert_eq!(lines(&seen, Lang::En), ["writes through db:5000 were unavailable for 2.0 s"]);
    }

    #[test]
    fn an_outage_is_described_with_its_phases_and_advice() {
        let mut seen = outage((100, 7_300), Some(150), &[("detected", 400), ("lock_taken", 900), ("proxy_up", 7_200)]);
        seen.phases = phases(&seen);
        seen.dominant = Some("proxy_up".to_owned());
        seen.advice = Some(text!("уменьшите inter", "reduce inter"));
        seen.causes.insert("first_ack".to_owned(), text!("слишком коротко", "too short to show"));
        insta::assert_snapshot!(lines(&seen, Lang::En).join("\n"), @r"
        writes through HAProxy were unavailable for 7.2 s
           0.3 s  waiting for the old leader to stop
           0.5 s  waiting for the election
           6.3 s  waiting for HAProxy checks: reduce inter
           0.1 s  waiting for a successful write
        ");
    }

    #[test]
    fn without_a_fault_a_pause_is_no_outage_unless_writes_never_resume() {
        let mut seen = outage((100, 180), None, &[]);
        let found = [Lang::En, Lang::Ru].map(|lang| lines(&seen, lang).join("\n"));
        insta::assert_snapshot!(found.join("\n"), @r"
        there was no fault under load; the longest pause between writes through HAProxy: 0.1 s
        под нагрузкой сбоев не было; самая долгая пауза между записями через HAProxy: 0,1 с
        ");
        seen.closed = false;
        assert!(
            lines(&seen, Lang::En)[0]
                .contains("were unavailable for more than 0.1 s: none was acknowledged before the clients stopped")
        );
    }

    #[test]
    fn a_fault_that_did_not_stop_writes_is_no_outage() {
        let mut seen = outage((100, 180), Some(120), &[("proxy_up", 170)]);
        seen.phases = phases(&seen);
        seen.unhurt = true;
        let found = [Lang::En, Lang::Ru].map(|lang| lines(&seen, lang).join("\n"));
        insta::assert_snapshot!(found.join("\n"), @r"
        writes did not stop; the longest pause between writes through HAProxy: 0.1 s
        запись не прерывалась; самая долгая пауза между записями через HAProxy: 0,1 с
        ");
    }

    #[test]
    fn the_outage_of_an_interrupted_run_has_an_unknown_end() {
        let mut seen = outage((100, 1_400), Some(150), &[("detected", 400)]);
        (seen.closed, seen.cut_short) = (false, true);
        seen.phases = phases(&seen);
        let open = [Lang::En, Lang::Ru].map(|lang| lines(&seen, lang).join("\n"));
        seen.closed = true;
        insta::assert_snapshot!(format!("{}\n{}", open.join("\n"), lines(&seen, Lang::En)[0]), @r"
        writes through HAProxy were unavailable for 1.3 s until the run was interrupted; it is unknown when they resumed
           0.3 s  waiting for the old leader to stop
           1.0 s  waiting in vain for a write
        до прерывания проверки запись через HAProxy была недоступна 1,3 с; когда она возобновилась, неизвестно
           0,3 с  ожидание остановки лидера
           1,0 с  запись так и не возобновилась
        writes through HAProxy were unavailable for 1.3 s until the run was interrupted
        ");
    }

    #[test]
    fn without_an_election_every_candidate_is_listed() {
        let mut seen = outage((100, 60_000), Some(150), &[]);
        seen.closed = false;
        let candidate = |node: &str, reasons| election::Candidate { node: node.to_owned(), reasons };
        seen.no_election = Some(election::NoElection {
            because: vec![text!("кластер на паузе", "the cluster is paused")],
            candidates: vec![
                candidate("a", vec![text!("тег nofailover", "the tag nofailover")]),
                candidate("b", vec![]),
            ],
        });
        insta::assert_snapshot!(lines(&seen, Lang::En).join("\n"), @r"
        writes through HAProxy were unavailable for more than 59.9 s: none was acknowledged before the clients stopped
          there was no election: the cluster is paused
            a: the tag nofailover
            b: no obstacle was observed
        ");
    }
}
