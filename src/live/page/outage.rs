//! The latest outage as a picture, and all outages that the run has measured as text.

use super::Page;
use crate::story::outage::{Interrupted, latest};
use crate::story::{Period, Story};
use labrun_lab::localized;
use labrun_record::outage::words::lines;
use labrun_report::format::millis;
use labrun_report::live::{OutagePath, text};

impl Page {
    pub(super) fn outage(&self, story: &Story, period: Period) -> String {
        let picture = latest(story, period.from).map(|latest| {
            let (at, fault) = latest.cause;
            let label = match fault.and_then(|place| story.faults.get(place)) {
                Some(fault) => {
                    format!("{} {}", self.pictures.words().fault(fault.kind.word()), fault.nodes.join(", "))
                }
                None => localized!("потеря лидера", "leader lost"),
            };
            let paths: Vec<OutagePath> = latest.on.into_iter().map(|on| self.path(story, on)).collect();
            self.pictures.outage(Some((at, &label)), &paths)
        });
        let measured = story.shown_run().into_iter().flat_map(|run| &run.outages);
        let measured = measured.filter(|outage| outage.fault_at_ms.is_some()).map(|outage| {
            let lines = lines(outage, self.lang);
            let (first, rest) = lines.split_first().map_or(("", &[][..]), |(first, rest)| (first.as_str(), rest));
            let rest: Vec<String> = rest.iter().map(|line| text(line.trim())).collect();
            format!("<li>{}<br><small>{}</small></li>\n", text(first), rest.join("<br>"))
        });
        let measured: String = measured.collect();
        match (picture, measured.is_empty()) {
            (None, true) => format!(
                "<p class=\"note\">{}</p>",
                localized!("Перерывов пока не было.", "There has been no outage yet.")
            ),
            (picture, true) => picture.unwrap_or_default(),
            (picture, false) => format!("{}<ul>\n{measured}</ul>", picture.unwrap_or_default()),
        }
    }

    fn path(&self, story: &Story, on: Interrupted) -> OutagePath {
        let mut path = self.pictures.outage_path(&on.outage, on.phases, &story.lab.timing);
        // Only the present is drawn. A limit that is still running grows with the outage; its label has the whole time.
        path.observed_until = path.observed_until.or(Some(story.now));
        path.budgets.retain(|(_, from, _)| *from <= story.now);
        path.budgets.iter_mut().for_each(|(_, _, to)| *to = story.now.min(*to));
        let time = millis(on.outage.gap_ms, self.lang);
        if on.has_writes {
            return path;
        }
        let gap_text = match on.outage.path.as_str() {
            "proxy" => localized!("HAProxy не видит лидера {time}", "HAProxy has no leader for {time}"),
            _ => localized!("нет лидера {time}", "no leader for {time}"),
        };
        OutagePath { gap_text, ..path }
    }
}

#[cfg(test)]
mod tests {
    use labrun_lab::model::{FaultKind, Lang};

    use super::*;
    use crate::page::Choice;
    use crate::story::testing::{failover, fault, story};

    fn path_at(now: u64) -> OutagePath {
        let mut story = story(now);
        (story.faults, story.samples) = (vec![fault(1_000, FaultKind::Kill, "pg-master")], failover(now));
        let on = latest(&story, 0).unwrap().on.remove(0);
        Page::new(Lang::En, &story, Choice::default()).unwrap().path(&story, on)
    }

    #[test]
    fn nothing_of_an_outage_is_drawn_in_the_future() {
        for now in [1_210, 3_000, 5_200] {
            let path = path_at(now);
            assert_eq!(path.observed_until, Some(now));
            assert!(!path.budgets.is_empty() && path.budgets.iter().all(|(_, _, to)| *to <= now), "{path:?}");
        }
    }
}
