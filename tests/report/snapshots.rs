//! Snapshots of complete reports. Files and long outputs are shortened to their first line, and checksums
//! are omitted.

use labrun::lab::model::Lang;
use labrun::record::Run;
use regex::Regex;

use super::{ended, fixture, report};

/// How many lines of a fenced block are kept.
const KEPT: usize = 6;

fn shortened(run: &Run, lang: Lang) -> String {
    let markdown = report(run, lang).markdown;
    let mut out = String::new();
    let mut fence: Option<(usize, usize)> = None;
    for line in markdown.lines() {
        let marks = line.bytes().take_while(|byte| *byte == b'`').count();
        match &mut fence {
            Some((open, length)) if marks >= *open && line.len() == marks => {
                if *length > KEPT {
                    out.push_str(&format!("… {} lines\n", *length - KEPT));
                }
                fence = None;
            }
            Some((_, length)) => {
                *length += 1;
                if *length > KEPT {
                    continue;
                }
            }
            None if marks >= 3 => fence = Some((marks, 0)),
            None => {}
        }
        out.push_str(line);
        out.push('\n');
    }
    let appendix = "\n<a id=\"facts\"></a>";
    let facts = out.find(appendix).unwrap_or(out.len());
    out.truncate(facts);
    let sums = Regex::new(r"[0-9a-f]{64}").expect("a pattern");
    sums.replace_all(&out, "[sha256]").into_owned()
}

#[test]
fn the_report_of_a_passed_run() {
    insta::assert_snapshot!("passed.ru", shortened(&fixture::passed(), Lang::Ru));
    insta::assert_snapshot!("passed.en", shortened(&fixture::passed(), Lang::En));
}

#[test]
fn the_report_of_a_failed_run() {
    insta::assert_snapshot!("failed.en", shortened(&ended::failed(), Lang::En));
}

#[test]
fn the_report_of_an_inconclusive_run() {
    insta::assert_snapshot!("inconclusive.ru", shortened(&ended::inconclusive(), Lang::Ru));
}
