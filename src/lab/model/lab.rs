//! `lab.yaml`: texts, topology, parts with checks, and control questions.

use std::net::Ipv4Addr;

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{CheckFile, Lang, Span, Step, Text, Topology};
use crate::kinds::Site;
use crate::library::Library;

/// A lab.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LabFile {
    /// The format version: `labrun/v1`.
    pub lab: String,
    /// The lab's name: lower-case letters, digits and dashes. It is the default name of deployments.
    pub name: String,
    /// The title of the report.
    #[serde(serialize_with = "crate::bilingual")]
    pub title: Text,
    /// The topic in the report.
    #[serde(default, serialize_with = "crate::bilingual")]
    pub topic: Text,
    /// The goal of the lab, a section of the report.
    #[serde(default, serialize_with = "crate::bilingual")]
    pub goal: Text,
    /// The lines of a title page before the report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title_page: Option<TitlePage>,
    /// The lab's entry in a catalogue: who it is for, and what it teaches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<About>,
    /// The only language of the lab: its texts, answers and reports [default: Russian and English].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lang: Option<Lang>,
    /// Codes of warnings about this lab that are intended and not shown, such as `LR0131` for a read-only entry point.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accept_warnings: Vec<String>,
    /// Services that may end by themselves and be restarted. Otherwise that fails a check whose requests depend on them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accept_ends: Vec<String>,
    /// Another lab file in the same folder, with which compose projects are checked. It is for a lab whose steps would do the
    /// student's work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub for_projects: Option<String>,
    /// The files that students hand in, if the lab brings the rest of the project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub submission: Option<Submission>,
    /// How students' queries may differ from their models, in each task that does not say so itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queries: Option<crate::steps::QueryRules>,
    /// How the lab treats a cluster that labrun did not start.
    #[serde(default, skip_serializing_if = "Attach::is_default")]
    pub attach: Attach,
    /// What the checks expect of the cluster, if the topology has a mistake on purpose [default: what the topology says].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expects: Option<Expects>,
    /// Values for expressions, which use them as `vars.NAME`.
    #[serde(default)]
    pub vars: IndexMap<String, Value>,
    /// The nodes and their settings.
    pub topology: Topology,
    /// The parts of the assignment, in order.
    pub parts: Vec<Part>,
    /// The control questions.
    #[serde(default)]
    pub questions: Vec<Question>,
}

impl LabFile {
    /// The languages of its texts.
    pub fn languages(&self) -> &[Lang] {
        match self.lang {
            None => &[Lang::Ru, Lang::En],
            Some(Lang::Ru) => &[Lang::Ru],
            Some(Lang::En) => &[Lang::En],
        }
    }

    /// The language of its reports if `asked` is requested.
    pub fn language(&self, asked: Lang) -> Lang {
        self.lang.unwrap_or(asked)
    }
}

impl<'a> Site<'a> {
    /// Assigns the addresses of `block` to the nodes of the lab.
    pub fn new(lab: &'a LabFile, library: &'a Library, block: Ipv4Addr) -> Self {
        Site::of_topology(&lab.topology, &lab.vars, library, block)
    }
}

/// The files that students hand in, and the rest of the project.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Submission {
    /// The files and folders of the students, by their paths in the project.
    pub files: Vec<String>,
    /// The lab's folder with the compose file and all other files of the project.
    pub project: String,
}

/// The lines of a title page, as plain text. The title, the topic and the student's name stand between them.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct TitlePage {
    /// The lines at the top, such as the university and the course.
    #[serde(serialize_with = "crate::bilingual")]
    pub top: Vec<Text>,
    /// The lines at the bottom, such as the city and the year.
    #[serde(serialize_with = "crate::bilingual")]
    pub bottom: Vec<Text>,
}

/// How a lab treats a cluster that labrun did not start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Attach {
    /// Add a statistics page to HAProxy in the copy of a graded project that has none.
    pub add_statistics: bool,
    /// Verify nothing if the cluster contradicts its endpoints file, or is asynchronous although the lab is not.
    pub refuse_mismatch: bool,
}

impl Attach {
    fn is_default(&self) -> bool {
        *self == Attach::default()
    }
}

/// What the checks expect of the cluster, whatever the topology says.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Expects {
    /// The mode of replication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<ReplicationMode>,
    /// The least number of synchronous standbys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sync_standbys: Option<usize>,
    /// Whether standbys have replication slots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slots: Option<bool>,
}

/// A mode of replication.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ReplicationMode {
    /// Commits wait for no standby.
    Asynchronous,
    /// They wait for the standbys in the sync key.
    Synchronous,
    /// They wait for some of them.
    Quorum,
}

/// The entry of a lab in a catalogue.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct About {
    /// Who the lab is for, such as `administrators`.
    #[serde(default, serialize_with = "crate::bilingual")]
    pub audience: Text,
    /// How long `labrun run` takes, from the deployment to the report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub takes: Option<Span>,
    /// The labs to do before: names of included labs, or of folders beside this lab's folder.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    /// What students learn to do: phrases such as `send reads to standbys`.
    #[serde(default, skip_serializing_if = "Vec::is_empty", serialize_with = "crate::bilingual")]
    pub learn: Vec<Text>,
}

/// One part of the assignment: a section of the report with its checks.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// The part's name, for `--only` and for `needs` of other parts.
    pub id: String,
    /// The section's heading. A part with `checks` can leave it out, and then has the title and the files of its checks.
    #[serde(default, serialize_with = "crate::bilingual")]
    pub title: Text,
    /// A description of the part: one paragraph of Markdown [default: the `text` of its only check].
    #[serde(default, serialize_with = "crate::bilingual")]
    pub text: Text,
    /// Parts that must pass before this one. Otherwise this part is `skipped`.
    #[serde(default)]
    pub needs: Vec<String>,
    /// Files of the compose project that the report shows in this part.
    #[serde(default)]
    pub files: Vec<String>,
    /// The checks, in order. A part has either `checks` or `steps`.
    #[serde(default)]
    pub checks: Vec<CheckUse>,
    // Loading turns the following fields into a check, so a run never stores them.
    /// The steps, in order. They are one check, with the part's `id` and `title`.
    #[serde(default, skip_serializing)]
    pub steps: Vec<Step>,
    /// With `steps`: steps that always run at the end, to clean up.
    #[serde(default, skip_serializing)]
    pub finally: Vec<Step>,
    /// With `steps`: what a pass proves. The report shows it next to the verdict.
    #[serde(default, skip_serializing)]
    pub proves: Option<Text>,
    /// With `steps`: the points for a pass [default: 1].
    #[serde(default, skip_serializing)]
    pub points: Option<u32>,
    /// With `steps`: the key figures that the report shows for a pass.
    #[serde(default, skip_serializing)]
    pub figures: Vec<Figure>,
}

/// The use of a check from the library, with parameters.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckUse {
    /// The check's name: a file in `checks/` without the extension.
    #[serde(rename = "use")]
    pub uses: String,
    /// The name by which later checks use this one's captures (`checks.ID.NAME`) [default: the check's name].
    #[serde(default)]
    pub id: Option<String>,
    /// Values for the check's parameters. Strings can be templates.
    #[serde(default)]
    pub with: IndexMap<String, Value>,
    /// The points for a pass.
    #[serde(default = "one")]
    pub points: u32,
    /// The key figures that the report shows if the check passes [default: the check's own, or the outages and lost writes of its workloads].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub figures: Vec<Figure>,
}

impl CheckUse {
    /// Each parameter of its check with the value from `with` or the default, as it is written.
    pub fn written_params<'a>(&'a self, check: &'a CheckFile) -> impl Iterator<Item = (&'a String, Option<&'a Value>)> {
        check.params.iter().map(|(name, param)| (name, self.with.get(name).or(param.default.as_ref())))
    }
}

fn one() -> u32 {
    1
}

/// A key figure of the report: a duration or a number. Its expressions can use the result of its step, and the check's
/// parameters and captured values.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Figure {
    /// What was measured.
    #[serde(serialize_with = "crate::bilingual")]
    pub title: Text,
    /// The step of the check that measured it.
    pub step: String,
    /// An expression for a duration in ms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ms: Option<String>,
    /// An expression for a number, instead of `ms`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<String>,
    /// An expression for the total of which `count` is a part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
    /// A condition about `params` and `vars`. If it is false, the figure is left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<String>,
}

/// A control question. A template answers it with facts from the deployment, or the student answers it in the file
/// `answers.yaml` beside the lab file. With `accept`, `labrun quiz` asks both kinds of questions.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Question {
    /// The question's name.
    pub id: String,
    /// The text of the question. It can use `vars` and `checks`.
    #[serde(serialize_with = "crate::bilingual")]
    pub ask: Text,
    /// The template of the answer: `templates/questions/ANSWER.LANG.md.j2`, built-in or in the lab's folder [default: the
    /// student answers the question].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<String>,
    /// A short answer in place of `answer`: the template itself.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "crate::bilingual")]
    pub answer_text: Option<Text>,
    /// The template of a model answer, like `answer`. `labrun grade` shows it to the instructor beside the student's answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub model: Option<String>,
    /// The correct answers of a student. Upper and lower case, surrounding quotes and final punctuation make no difference.
    /// An answer can be a template with `vars`, `checks` and the facts about the student's `project`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accept: Vec<String>,
    /// A regular expression that a student's correct answer must match. Without `accept` and `matches`, the answer is
    /// graded by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matches: Option<String>,
    /// The answers from which students choose.
    #[serde(default, skip_serializing_if = "Vec::is_empty", serialize_with = "crate::bilingual")]
    pub choices: Vec<Text>,
    /// Why the correct answer is correct. `labrun quiz` and the feedback of `labrun grade` show it after a wrong answer. It is
    /// a template, like `accept`.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "crate::bilingual")]
    pub explain: Option<Text>,
    /// The points for a student's correct answer [default: 1].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub points: Option<u32>,
    /// A test on a copy of the deployment's project, whose result the answer shows. Tests need a deployment in
    /// containers; other backends skip them.
    #[serde(default, rename = "try", skip_serializing_if = "Option::is_none")]
    pub experiment: Option<Experiment>,
}

impl Question {
    /// Whether students answer it, and not the report.
    pub fn is_for_students(&self) -> bool {
        self.answer.is_none() && self.answer_text.is_none()
    }
}

/// A test for a control question.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Experiment {
    /// Restart a copy of the project, and run `up` again.
    Restart,
    /// Do this after a change to a node's configuration.
    EditConfig,
    /// Do this after a change to the Dockerfile.
    EditDockerfile,
    /// Connect to a node's ports from the host and from another node's container.
    Ports,
}
