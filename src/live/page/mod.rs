//! The page: a frame that is sent once, and its parts, which the server sends again whenever they change.
//!
//! All texts of users, labs and logs are escaped.

mod changes;
mod controls;
mod outage;
mod steps;

use std::collections::BTreeMap;

use crate::story::{Period, Story};
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};
use labrun_report::ReportError;
use labrun_report::live::{Pictures, secrets, styles, text};

pub use controls::Choice;

/// The script of the page.
pub const SCRIPT: &str = include_str!("live.js");
/// The length of the shorter view of the roles, in ms.
const RECENT: u64 = 60_000;

/// The parts of the page, by the id of their element.
pub type Parts = BTreeMap<&'static str, String>;

/// The stylesheet of the page: that of the report, with additions.
pub fn stylesheet() -> String {
    styles() + include_str!("live.css")
}

/// The page in one language.
#[derive(Debug)]
pub struct Page {
    lang: Lang,
    title: String,
    pictures: Pictures,
    secrets: Vec<String>,
    choice: Choice,
}

impl Page {
    /// A page about the lab of `story`, with these faults and nodes to choose from.
    pub fn new(lang: Lang, story: &Story, choice: Choice) -> Result<Page, ReportError> {
        let title = text(story.lab.lab.title.get(lang));
        Ok(Page {
            lang,
            title,
            pictures: Pictures::new(lang)?.for_nodes(&story.lab),
            secrets: secrets(&story.lab.project),
            choice,
        })
    }

    /// All parts, as they are now.
    pub fn parts(&self, story: &Story) -> Parts {
        locale::within(self.lang, || {
            let whole = story.whole();
            let run = story.as_run(whole);
            let active = story.faults.iter().filter(|fault| fault.is_active);
            let faults: Vec<_> = active.flat_map(|it| it.nodes.iter().map(|node| (node.as_str(), it.kind))).collect();
            Parts::from([
                ("status", steps::status(story, self.lang)),
                ("topology", self.pictures.topology(&run, story.up().as_ref(), &faults)),
                ("roles", self.roles(story, whole)),
                ("outage", self.outage(story, whole)),
                ("changes", self.changes(story, whole)),
                ("steps", self.steps(story)),
                ("faults", controls::faults(story)),
                ("busy", controls::busy(story)),
            ])
        })
    }

    /// The roles and writes of the whole story and, if it is long, those of the last minute.
    fn roles(&self, story: &Story, whole: Period) -> String {
        let words = self.pictures.words();
        let label = |path: &str| (words.picture.rate.replace("{}", &words.path(path)), words.picture.peak.clone());
        let draw = |period: Period| {
            let (run, rates) = (story.as_run(period), story.rates(period, label));
            self.pictures.roles(&run, &rates, (0, run.took_ms))
        };
        let mut html = format!("<div class=\"whole\">{}</div>", draw(whole));
        if story.now.saturating_sub(whole.from) > RECENT {
            // Whole seconds, so that the picture does not change more often.
            let to = story.now / 1_000 * 1_000;
            let recent = draw(Period { from: to.saturating_sub(RECENT), to });
            html += &format!("<div class=\"recent\">{recent}</div>");
        }
        if story.lab.has_postgres() && story.rates(whole, label).is_empty() {
            let note = localized!(
                "Подтверждённые записи видны, когда проверка даёт нагрузку или нажата кнопка «Начать запись».",
                "Acknowledged writes appear while a verification runs a workload, or after “Start writes”."
            );
            html += &format!("<p class=\"note\">{}</p>", text(&note));
        }
        html
    }

    /// The frame with these parts.
    pub fn html(&self, parts: &Parts) -> String {
        let part = |id: &str| parts.get(id).map_or("", String::as_str);
        let title = &self.title;
        locale::within(self.lang, || {
            let heading = |text: String| format!("<h2>{text}</h2>");
            let section = |id: &str, title: String| {
                format!("<section class=\"{id}\">{}<div id=\"{id}\">{}</div></section>\n", heading(title), part(id))
            };
            let periods = format!(
                "<p class=\"periods\"><button data-period=\"whole\">{}</button><button data-period=\"recent\">{}</button></p>",
                localized!("всё время", "whole time"),
                localized!("последняя минута", "last minute"),
            );
            let roles = match self.choice.has_leader {
                true => localized!("Роли и записи", "Roles and writes"),
                false => localized!("Состояние узлов", "States of the nodes"),
            };
            let lost = localized!("нет связи с labrun watch", "no connection to labrun watch");
            let (other, name) = match self.lang {
                Lang::Ru => (Lang::En, "English"),
                Lang::En => (Lang::Ru, "Русский"),
            };
            [
                format!("<!doctype html>\n<html lang=\"{}\">\n<head>\n<meta charset=\"utf-8\">\n", self.lang.code()),
                "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n".to_owned(),
                "<meta name=\"color-scheme\" content=\"light dark\">\n".to_owned(),
                format!("<title>{title}</title>\n<link rel=\"stylesheet\" href=\"live.css\">\n"),
                "<script src=\"live.js\" defer></script>\n</head>\n<body data-period=\"whole\">\n<main>\n".to_owned(),
                format!(
                    "<header><h1>{title}</h1><a class=\"lang\" href=\"?lang={}\" lang=\"{0}\">{name}</a>",
                    other.code()
                ),
                format!("<div id=\"status\" data-lost=\"{lost}\">{}</div></header>\n", part("status")),
                self.controls(parts),
                "<div class=\"columns\">\n<div>\n".to_owned(),
                section("topology", localized!("Топология", "Topology")),
                section("steps", localized!("Проверка", "Verification")),
                "</div>\n<div>\n".to_owned(),
                section("roles", roles).replacen("</h2>", &format!("</h2>{periods}"), 1),
                section("outage", localized!("Последний перерыв", "Latest outage")),
                section("changes", localized!("События", "Events")),
                "</div>\n</div>\n</main>\n</body>\n</html>\n".to_owned(),
            ]
            .concat()
        })
    }
}

#[cfg(test)]
mod tests {
    use labrun_lab::model::{FaultKind, Text};
    use labrun_record::run::RoleChange;

    use super::*;
    use crate::story::testing::{failover, fault, story};

    /// A page after a failover, in this language.
    pub fn page(lang: Lang, change: impl FnOnce(&mut Story)) -> String {
        let mut story = story(9_000);
        let role = |at_ms, node: &str, role: &str| RoleChange {
            at_ms,
            node: node.into(),
            role: role.into(),
            timeline: Some(1),
        };
        story.samples = failover(9_000);
        story.faults = vec![fault(1_000, FaultKind::Stop, "pg-master")];
        story.roles =
            vec![role(10, "pg-master", "leader"), role(1_150, "pg-master", "down"), role(1_300, "pg-slave", "leader")];
        change(&mut story);
        let choice = Choice { faults: vec![FaultKind::Stop], nodes: vec!["pg-master".into()], has_leader: true };
        let page = Page::new(lang, &story, choice).unwrap();
        page.html(&page.parts(&story))
    }

    #[test]
    fn a_page_shows_a_failover_in_both_languages() {
        let (en, ru) = (page(Lang::En, |_| ()), page(Lang::Ru, |_| ()));
        for word in
            ["HAProxy has no leader for 4 s", "waiting for a free leader key", "stop pg-master", "Stop the leader"]
        {
            assert!(en.replace('\u{a0}', " ").contains(word), "{word}: {en}");
        }
        for word in
            ["HAProxy не видит лидера 4 с", "ожидание освобождения ключа", "остановка pg-master", "Остановить лидера"]
        {
            assert!(ru.replace('\u{a0}', " ").contains(word), "{word}: {ru}");
        }
    }

    #[test]
    fn services_are_shown_with_their_states_and_faults_and_without_a_leader() {
        let mut story = crate::story::testing::of_services(9_000);
        let state =
            |at_ms, node: &str, role: &str| RoleChange { at_ms, node: node.into(), role: role.into(), timeline: None };
        story.roles = vec![state(0, "web", "running"), state(0, "worker", "running"), state(2_000, "worker", "frozen")];
        story.faults = vec![fault(1_000, FaultKind::Isolate, "web")];
        let page = Page::new(Lang::En, &story, Choice::default()).unwrap();
        let parts = page.parts(&story);
        assert!(parts["topology"].contains(">isolation<") && parts["topology"].contains(">frozen<"), "{parts:?}");
        assert!(parts["roles"].contains(">running<") && parts["changes"].contains(">frozen<"), "{parts:?}");
        let html = page.html(&parts).to_lowercase();
        assert!(["leader", "writes", "client", "cluster"].iter().all(|word| !html.contains(word)), "{html}");
    }

    #[test]
    fn texts_of_labs_and_logs_are_escaped() {
        let html = page(Lang::En, |story| {
            let markup = "<script>alert(1)</script>";
            story.lab.lab.title = Text::Same(markup.to_owned());
            story.busy = Some(markup.to_owned());
            let line = format!("1970-01-01 00:00:01,250 INFO: acquiring the lease {markup} password=secret\n");
            story.logs.entry("pg-slave".to_owned()).or_default().extend(&line, 1_300);
        });
        assert!(html.contains("acquiring the lease &lt;script&gt;"), "{html}");
        assert!(!html.contains("<script>") && !html.contains("secret"), "{html}");
    }

    #[test]
    fn the_page_needs_no_inline_scripts_or_styles_and_no_other_server() {
        let html = page(Lang::En, |_| ());
        for forbidden in ["<script>", " style=", " onclick=", "http://", "https://"] {
            assert!(!html.contains(forbidden), "{forbidden}");
        }
        assert!(!stylesheet().contains("url(") && !stylesheet().contains("@import"));
    }
}
