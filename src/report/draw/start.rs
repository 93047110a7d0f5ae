//! Shows the start of a project: Compose's list of its services, and the log of its store.

use super::{Artist, SHOWN_LINES};
use crate::markdown;
use crate::picture::terminal::{self, Entry};
use crate::words::fill;
use labrun_record::start::{ServiceList, StoreLog};

impl Artist {
    pub(super) fn project_start(&self) -> String {
        let start = &self.run().start;
        let services = start.services.as_ref().map_or_default(|list| self.service_list(list));
        services + &start.store_log.as_ref().map_or_default(|log| self.store_log(log))
    }

    fn service_list(&self, list: &ServiceList) -> String {
        let entries = [Entry { note: String::new(), command: list.command.clone(), output: list.output.clone() }];
        let title = self.words().label("services_after_start");
        let more = |left: usize| fill(&self.words().picture.more_lines, &[&left.to_string()]);
        self.show("start", title, |screen| terminal::draw(title, &entries, SHOWN_LINES, more, screen))
    }

    fn store_log(&self, log: &StoreLog) -> String {
        let caption = fill(self.words().label("store_log"), &[self.run().dcs_name(), &log.node]);
        let lines = markdown::printable(&log.lines.join("\n"));
        format!("*{}*\n\n{}\n", markdown::escape(&caption), markdown::fence(&lines, "text"))
    }
}
