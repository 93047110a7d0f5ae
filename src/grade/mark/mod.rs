//! The result for a student: `result.json` in the student's folder. All other files are made from it and from the run.

pub mod cause;
mod mistake;
pub mod score;

use labrun_compose::project::facts;
use labrun_diagnosis::Diagnosis;
use labrun_lab::answers::{Grade, GradedAnswer};
use labrun_lab::expr::render;
use labrun_lab::model::{Lang, Question, Text};
use labrun_lab::results::Obstacle;
use labrun_record::{Run, Verdict};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::intake::Delivery;
use crate::intake::identity::Identity;
use cause::{Cause, CauseKind, ShownWork};
use score::Score;

pub use mistake::Mistake;

/// The format of `result.json`.
pub const FORMAT: &str = "labrun-result/v1";

/// The name of the page for the student.
pub const FEEDBACK: &str = "feedback.html";

/// The [place](Basis::place) of a result for which only the files were checked.
pub const ONLY_FILES: &str = "files";
/// The [place](Basis::place) of a result from the project's containers.
pub const IN_CONTAINERS: &str = "containers";

/// The item for the whole mark.
pub const TOTAL: &str = "total";
/// The item for points to add or deduct.
pub const ADJUSTMENT: &str = "adjustment";

/// Points.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Points {
    /// The points that the student has.
    pub reached: Score,
    /// The maximum.
    pub of: u32,
}

impl Points {
    /// Whole points.
    pub const fn new(reached: u32, of: u32) -> Points {
        Points { reached: Score::whole(reached), of }
    }

    /// The points that are missing to the maximum.
    pub fn lost(self) -> Score {
        Score::from(self.of) - self.reached
    }
}

/// What became of a submission.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// It has a mark.
    Graded,
    /// It was not started, because it wants access to the computer.
    Rejected,
    /// It has no mark, because labrun cannot decide. A person must.
    Open,
    /// Nothing is wrong, but it has no mark until a person has read its answers.
    Unread,
}

impl Status {
    /// The name used in files.
    pub fn word(self) -> &'static str {
        match self {
            Status::Graded => "graded",
            Status::Rejected => "rejected",
            Status::Open => "open",
            Status::Unread => "unread",
        }
    }
}

/// The result.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// [`FORMAT`].
    pub format: String,
    /// The student's folder.
    pub folder: String,
    /// The student's name.
    pub student: String,
    /// The student's identity in the system that the submissions are from.
    pub identity: Identity,
    /// The path of the feedback in the zip file that the system accepts.
    pub upload: String,
    /// When it was submitted, if known.
    pub submitted: Option<String>,
    /// Whether the system marked it as late. The instructor decides what that means.
    pub late: bool,
    /// What became of it.
    pub status: Status,
    /// The mark.
    pub points: Option<Points>,
    /// The points so far, while a person has to decide about the rest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provisional: Option<Points>,
    /// What is wrong or in doubt, so that a person should look at it.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub attention: Vec<Text>,
    /// The questions whose answers a person has yet to read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread: Vec<String>,
    /// The points that the instructor gave.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub corrections: Vec<Correction>,
    /// The causes about which the instructor has decided. A check can still wait for another one.
    #[serde(skip)]
    pub decided_causes: Vec<String>,
    /// The name of the team, according to the grade sheet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team: Option<String>,
    /// The students in the grade sheet whose submission this is.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<String>,
    /// The folder of the project or lab within the submission. Results of earlier versions do not have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub project: Option<String>,
    /// What the student and the instructor should know.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub notes: Vec<Text>,
    /// What only the instructor needs: what the run could not show, and how the cluster differed from the project.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub details: Vec<Text>,
    /// The mistakes in the files: errors first.
    pub mistakes: Vec<Mistake>,
    /// Why the last attempt has failed, unless only a hidden check shows that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
    /// The checks.
    pub checks: Vec<CheckMark>,
    /// The answers to control questions.
    pub answers: Vec<AnswerMark>,
    /// The lines in the file of answers whose meaning is not clear.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub answer_mistakes: Vec<Mistake>,
    /// The outages that were measured.
    pub outages: Vec<Outage>,
    /// All runs.
    pub attempts: Vec<Attempt>,
    /// Whether it has no mark for a reason that another run would not change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rerun_useless: bool,
    /// The name of the run that decided.
    pub run: Option<String>,
    /// What the result is based on.
    pub basis: Basis,
}

/// An explanation with the facts about the student's project. If they are missing, it stays as written.
fn explained(text: &Text, facts: &Value) -> Text {
    Text::each(|lang| render(text.get(lang), facts).unwrap_or_else(|_| text.get(lang).to_owned()))
}

/// Systems assign feedback to students by the names of the files that were downloaded.
fn upload(folder: &str, delivery: &Delivery) -> String {
    let prefix = delivery.parts.last().map_or("", |part| part.named.prefix.as_str());
    match delivery.identity {
        Identity::Moodle { .. } => format!("{prefix}/{FEEDBACK}"),
        Identity::Canvas { .. } => format!("{prefix}{FEEDBACK}"),
        _ => format!("{folder}/{FEEDBACK}"),
    }
}

/// What a result is based on. If it changes, the submission is graded again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Basis {
    /// The digest of the submission's files.
    pub files: String,
    /// The digest of the checks, without their points.
    pub checks: String,
    /// The digest of the points and of the accepted answers, which can be applied to a stored run.
    pub rules: String,
    /// Where it ran: `files` (only the files were checked), `local` or `containers`.
    pub place: String,
    /// The version of labrun's way to run and judge projects; 0 in earlier results, and without a run.
    #[serde(default)]
    pub method: u32,
    /// The digest of the lab's nodes. Changing them can give a result to a project that had none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub nodes: String,
}

/// Points that the instructor gave.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Correction {
    /// The name of a question, a check or a cause, `total` or `adjustment`.
    pub item: String,
    /// The points. Only an adjustment can be negative.
    pub points: Score,
    /// The comment for the student.
    pub comment: String,
}

/// The result of a check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckMark {
    /// Its name.
    pub id: String,
    /// Its title.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
    /// Its verdict.
    pub verdict: Verdict,
    /// Why it did not pass, for the instructor.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub reason: Option<Text>,
    /// Why it did not pass, for the student. For a hidden check, this is only its hint.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub hint: Option<Text>,
    /// Its points.
    pub points: Points,
    /// Whether students do not have it.
    pub hidden: bool,
    /// Why it has lost points, or has them in doubt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
    /// The other differences of its query. The instructor decides about each, and the fewest points count.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_causes: Vec<Cause>,
    /// The student's SQL on which it has failed, or which is doubtful.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub work: Option<ShownWork>,
    /// Why its query has passed without a trial on other data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub untried: Option<Obstacle>,
}

impl CheckMark {
    /// All its causes.
    pub fn causes(&self) -> impl Iterator<Item = &Cause> {
        self.cause.iter().chain(&self.further_causes)
    }

    /// Whether its query has a difference from the model about which the instructor decides.
    pub fn has_open_difference(&self) -> bool {
        self.causes().any(|cause| cause.difference.is_some())
    }

    /// Whether only a person can give its points.
    pub fn is_undecided(&self) -> bool {
        self.cause.as_ref().is_some_and(|cause| cause.kind == CauseKind::Undecided)
    }

    /// Whether it has passed with a query that differs from the model on other data.
    pub fn is_doubtful(&self) -> bool {
        self.cause.as_ref().is_some_and(|cause| cause.kind == CauseKind::Doubtful)
    }
}

/// The student's answer to a control question.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerMark {
    /// The name of the question; empty in results of earlier versions.
    #[serde(default)]
    pub question: String,
    /// The question.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub ask: Text,
    /// The answer.
    pub text: Option<String>,
    /// Its grade.
    pub grade: Grade,
    /// Why another answer is correct.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub explain: Option<Text>,
    /// A model answer for the instructor, in Markdown.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "labrun_lab::bilingual")]
    pub model: Option<Text>,
    /// Its points.
    pub points: Points,
}

impl AnswerMark {
    /// The mark of an answer, without a model answer. `facts` are about the student's project.
    pub fn new(answer: &GradedAnswer, question: &Question, facts: &Value) -> AnswerMark {
        let explain = question.explain.as_ref().filter(|_| answer.grade == Grade::Wrong);
        AnswerMark {
            question: question.id.clone(),
            ask: question.asked(facts),
            text: answer.text.clone(),
            grade: answer.grade,
            explain: explain.map(|text| explained(text, facts)),
            model: None,
            points: Points::new(answer.points.0, answer.points.1),
        }
    }
}

/// The time without writes after a fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// The fault.
    pub fault: String,
    /// How the clients were connected: `proxy` or `direct`.
    pub path: String,
    /// The time in ms.
    pub ms: u64,
}

/// One run of the checks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The name of its folder in `runs/`; none if the checks did not start.
    pub run: Option<String>,
    /// Its verdict.
    pub verdict: Verdict,
    /// Its points; none if it proves nothing.
    pub points: Option<Points>,
    /// The check that did not pass, and why.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub reason: Option<Text>,
    /// The name of the folder in `runs/` with the logs of the services, if it has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logs: Option<String>,
}

impl Outcome {
    /// A result without a mark.
    pub fn new(folder: &str, delivery: &Delivery, basis: Basis) -> Outcome {
        Outcome {
            format: FORMAT.to_owned(),
            folder: folder.to_owned(),
            student: delivery.student.clone(),
            identity: delivery.identity.clone(),
            upload: upload(folder, delivery),
            submitted: delivery.submitted.clone(),
            late: delivery.late,
            status: Status::Open,
            points: None,
            provisional: None,
            attention: Vec::new(),
            unread: Vec::new(),
            corrections: Vec::new(),
            decided_causes: Vec::new(),
            team: None,
            members: Vec::new(),
            project: None,
            notes: Vec::new(),
            details: Vec::new(),
            mistakes: Vec::new(),
            diagnosis: None,
            checks: Vec::new(),
            answers: Vec::new(),
            answer_mistakes: Vec::new(),
            outages: Vec::new(),
            attempts: Vec::new(),
            is_rerun_useless: false,
            run: None,
            basis,
        }
    }

    /// Without a mark, because of this.
    pub fn open(mut self, why: Text) -> Outcome {
        (self.status, self.points) = (Status::Open, None);
        self.attention.insert(0, why);
        self
    }

    /// With this mark.
    pub fn graded(mut self, points: Points) -> Outcome {
        (self.status, self.points) = (Status::Graded, Some(points));
        self
    }

    /// With the mark and the checks of a run.
    pub fn of_run(mut self, run: &Run) -> Outcome {
        let shown = labrun_report::for_students(run);
        let points = |(reached, of): (u32, u32)| Points::new(reached, of);
        let of_run = run.parts.iter().flat_map(|part| &part.checks);
        let for_student = shown.parts.iter().flat_map(|part| &part.checks);
        self.checks = of_run
            .zip(for_student)
            .map(|(check, shown)| CheckMark {
                id: check.id.clone(),
                title: check.title.clone(),
                verdict: check.verdict,
                reason: check.reason.clone(),
                hint: shown.reason.clone(),
                points: points(check.points),
                hidden: check.hidden,
                cause: None,
                further_causes: Vec::new(),
                work: None,
                untried: None,
            })
            .collect();
        let facts = facts(&run.project);
        let answers = run.answers.iter().filter_map(|answer| {
            let question = run.lab.questions.iter().find(|question| question.id == answer.question)?;
            Some(AnswerMark::new(answer, question, &facts))
        });
        self.answers = answers.collect();
        let outages =
            run.outages.iter().filter(|outage| !outage.fault.is_empty() && !outage.unhurt && !outage.is_http());
        self.outages = outages
            .map(|outage| Outage { fault: outage.fault.clone(), path: outage.path.clone(), ms: outage.gap_ms })
            .collect();
        self.run = Some(run.id.clone());
        self.graded(points(run.points))
    }

    /// Gives each check that has not passed its own title as the cause, unless a better one is known.
    pub(crate) fn add_missing_causes(&mut self) {
        for check in self.checks.iter_mut().filter(|check| check.verdict != Verdict::Pass && check.cause.is_none()) {
            let kind = if check.verdict == Verdict::Fail { CauseKind::Wrong } else { CauseKind::NotRun };
            check.cause = Some(kind.titled(check.title.clone()));
        }
    }

    /// The answers for which `points.csv` can have a row. Early versions stored no names of questions, and gave final marks
    /// without the answers that a person reads. With names, such a mark would no longer be final.
    pub(crate) fn named_answers(&self) -> impl Iterator<Item = &AnswerMark> {
        self.answers.iter().filter(|answer| !answer.question.is_empty())
    }

    /// Whether something is wrong, so that a person should look at it. Answers that are only to be read do not count.
    pub fn needs_person(&self) -> bool {
        matches!(self.status, Status::Open | Status::Rejected) || !self.attention.is_empty()
    }

    /// Whether its first reason for attention is that some checks have no result.
    pub fn waits_for_checks(&self) -> bool {
        self.points.is_none() && !self.attention.is_empty() && self.checks.iter().any(CheckMark::is_undecided)
    }

    /// The points for checks that it lacks, also if they have not run. `maximum` is that of the lab.
    pub fn lost_in_checks(&self, maximum: u32) -> Score {
        let for_answers = self.answers.iter().map(|answer| answer.points.of).sum();
        Score::from(maximum.saturating_sub(for_answers)) - self.checks.iter().map(|check| check.points.reached).sum()
    }

    /// Why a person should look at it.
    pub fn why(&self, lang: Lang) -> String {
        let access = self.errors().next().filter(|_| self.status == Status::Rejected).map(|mistake| &mistake.message);
        access.into_iter().chain(&self.attention).map(|text| text.get(lang)).collect::<Vec<_>>().join("; ")
    }

    /// The instructor's points for an item.
    pub fn correction(&self, item: &str) -> Option<&Correction> {
        self.corrections.iter().find(|correction| correction.item == item)
    }

    /// Whether both are copies of one team's submission.
    pub fn is_teammate_of(&self, other: &Outcome) -> bool {
        self.team.is_some() && self.team == other.team
    }

    /// The errors in the files.
    pub fn errors(&self) -> impl Iterator<Item = &Mistake> {
        self.mistakes.iter().filter(|mistake| !mistake.is_warning)
    }
}
