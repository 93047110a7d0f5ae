//! The result of the step `application`: what each fault did to the cluster and to the application.

mod findings;
mod recovery;
#[cfg(test)]
mod tests;

use labrun_lab::model::{ApplicationFault, Lang};
use labrun_lab::{Text, text};
use serde::{Deserialize, Serialize};

pub use self::findings::{Ending, Finding, FindingKind, Observed};
pub use self::recovery::{back_at_us, is_steady, outage_start_us};
use crate::survival::{Row, Table};
use crate::{Fact, Source, texts};

/// The key of the step.
pub const ACTION: &str = "application";

/// One fault. The step's result type describes the fields.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Case {
    pub fault: ApplicationFault,
    pub cluster_back_ms: Option<u64>,
    pub application_back_ms: Option<u64>,
    pub is_back: bool,
    pub acked: u64,
    pub lost: Option<Vec<u64>>,
    pub twice: Option<Vec<u64>>,
    pub findings: Vec<Finding>,
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub remarks: Vec<Text>,
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub doubt: Option<Text>,
    pub facts: Vec<String>,
}

impl Case {
    /// Nothing is known about it yet.
    pub fn new(fault: ApplicationFault) -> Case {
        Case {
            fault,
            cluster_back_ms: None,
            application_back_ms: None,
            is_back: false,
            acked: 0,
            lost: None,
            twice: None,
            findings: Vec::new(),
            remarks: Vec::new(),
            doubt: None,
            facts: Vec::new(),
        }
    }

    /// Its findings, or why it proves nothing, in one line.
    pub fn brief(&self) -> Text {
        let mut all: Vec<Text> = self.findings.iter().map(|finding| finding.seen.clone()).collect();
        all.extend(self.doubt.iter().map(|why| text!("не проверено: {why}", "not tested: {why}")));
        if all.is_empty() { text!("ошибок не найдено", "nothing wrong") } else { Text::join(&all, "; ") }
    }

    fn row(&self) -> Row {
        let application_back = match self.application_back_ms.map(time) {
            Some(time) if !self.is_back => text!("> {time}"),
            other => other.unwrap_or_default(),
        };
        let count = |ids: &Option<Vec<u64>>| ids.as_ref().map(|ids| Text::of(ids.len())).unwrap_or_default();
        let mut kinds: Vec<Text> = self.findings.iter().map(|finding| finding.kind.title()).collect();
        kinds.extend(self.doubt.iter().map(|_| text!("не проверено", "not tested")));

        let findings = self.findings.iter().map(|finding| text!("{}; {}", finding.seen, finding.remedy));
        Row {
            cells: vec![
                self.fault.title(),
                self.cluster_back_ms.map(time).unwrap_or_default(),
                application_back,
                count(&self.lost),
                count(&self.twice),
                Text::join(&kinds, ", "),
            ],
            remarks: findings.chain(self.doubt.clone()).chain(self.remarks.iter().cloned()).collect(),
            facts: self.facts.clone(),
        }
    }
}

/// The value of the step's fact.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Application {
    pub cases: Vec<Case>,
    pub max_outage_ms: Option<u64>,
    /// The mistakes that this run could not reveal.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub limits: Vec<Text>,
}

impl Application {
    /// `None` unless this is the fact of such a step.
    pub fn from_fact(fact: &Fact) -> Option<Application> {
        if !matches!(&fact.source, Source::Step { action, .. } if action == ACTION) {
            return None;
        }
        Application::deserialize(&fact.value).ok()
    }

    /// Why the step fails: the first finding of each kind.
    pub fn failure(&self) -> Option<Text> {
        let mut kinds = Vec::new();
        let mut failures = Vec::new();
        for case in &self.cases {
            for finding in &case.findings {
                if !kinds.contains(&finding.kind) {
                    kinds.push(finding.kind);
                    failures.push(text!("{}: {}", case.fault.title(), finding.seen));
                }
            }
        }
        (!failures.is_empty()).then(|| Text::join(&failures, "; "))
    }

    /// Why the step cannot pass, even if nothing has failed.
    pub fn doubt(&self) -> Option<Text> {
        let (case, why) = self.cases.iter().find_map(|case| Some((case, case.doubt.as_ref()?)))?;
        Some(text!("{}: {why}", case.fault.title()))
    }

    pub fn table(&self) -> Table {
        let header = vec![
            text!("сбой", "fault"),
            text!("кластер вернулся", "cluster back"),
            text!("приложение вернулось", "application back"),
            text!("потеряно", "lost"),
            text!("дважды", "twice"),
            text!("вывод", "finding"),
        ];
        Table { header, rows: self.cases.iter().map(Case::row).collect() }
    }
}

fn time(ms: u64) -> Text {
    Text::each(|lang: Lang| texts::time(ms, lang))
}
