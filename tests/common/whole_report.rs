//! The files of a report as one page.

use labrun::report::Report;

/// The report, the commands and the evidence, with links that stay on this page.
pub fn whole(report: &Report) -> String {
    let all = [&report.markdown, &report.by_hand, &report.evidence].map(String::as_str);
    let all = Vec::from_iter(all.into_iter().filter(|text| !text.is_empty())).join("\n");
    let local = |all: String, name: &str| all.replace(&format!("]({name}.{}.md#", report.lang.code()), "](#");
    ["report", "by-hand", "evidence"].into_iter().fold(all, local)
}
