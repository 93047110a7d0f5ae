//! The table of the step `application`, with the evidence of each row.

use super::evidence::{Evidence, reference};
use super::functions::link;
use super::markdown;
use super::survival::{as_markdown, capitalized};
use labrun_lab::model::Lang;

/// The table of each such step in the run. The findings and their remedies follow it.
pub fn tables(evidence: &Evidence, lang: Lang) -> String {
    let mut text = String::new();
    for fact in &evidence.run().facts {
        let Some(application) = fact.application() else { continue };
        let table = labrun_record::application::table(&application);
        text += &as_markdown(&table, evidence, lang);

        for (case, row) in application.cases.iter().zip(&table.rows).filter(|(_, row)| !row.remarks.is_empty()) {
            let title = markdown::escape(&capitalized(case.fault.title().get(lang)));
            text += &format!("**{title}** {}\n\n", link(&reference(&fact.id)));
            text.extend(
                row.remarks.iter().map(|remark| format!("- {}\n", markdown::with_code_spans(remark.get(lang)))),
            );
            text += "\n";
        }
    }
    text
}
