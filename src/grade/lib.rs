//! `labrun grade`: grades the submissions of a course.
//!
//! Each submission goes through the same steps: its files are unpacked ([`intake`]) and checked ([`examine`]), its cluster
//! runs with the checks ([`run`]), and the result ([`mark`]) becomes pages and tables ([`pages`], [`sheet`]).
//!
//! Files in the folder of the results:
//! ```text
//! marks.csv, marks.json     all marks
//! points.csv                the instructor's points and corrections
//! overview.html             the course at a glance
//! upload/                   the completed grade sheet and the feedback in the form that the system accepts
//! NAME/result.json          labrun's own result for a student, without the instructor's points
//! NAME/files/               the submission
//! NAME/run/                 the run that decided
//! NAME/feedback.html        for the student; teacher.html for the instructor
//! ```

mod answer_marks;
mod attempts;
pub mod cause;
pub mod check;
pub mod copies;
pub mod corrections;
pub mod course;
mod doubt;
mod env_template;
mod error;
pub mod examine;
mod first_leader;
pub mod grade;
mod handed_lab;
mod host;
mod ignored;
pub mod intake;
pub mod mark;
pub mod merge;
mod model_answers;
pub mod mutate;
pub mod pages;
pub mod partition;
pub mod predictions;
mod publish;
pub mod query_lab;
mod regrade;
pub mod review;
pub mod run;
pub mod same_answers;
pub mod score;
pub mod sheet;
mod start_mistakes;
mod start_script;
mod store;
mod submission;
mod tables;
pub mod total;

pub use error::GradeError;
pub use grade::{Changed, Grading, Options, Report, grade};
pub use partition::Partition;
pub use store::create_private_folder;
pub use tables::{NotGraded, Results};
