//! `labrun grade`: grades the submissions of a course.
//!
//! Each submission goes through the same steps: its files are unpacked ([`intake`]) and checked ([`examine`]), its cluster
//! runs with the checks ([`run`]), and the result ([`mark`]) becomes pages, tables and a grade [`sheet`].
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

mod answers;
mod attempts;
pub mod check;
mod class;
pub mod copies;
pub mod corrections;
pub mod course;
mod digest;
mod error;
pub mod examine;
mod handed_lab;
pub mod intake;
pub mod mark;
pub mod mutate;
mod publish;
mod results;
pub mod review;
pub mod run;
pub mod sheet;
mod store;
mod submission;

pub use attempts::predictions::relevant_mistakes;
pub use class::merge::merge;
pub use class::{Changed, Grading, Options, Partition, Report, grade};
pub use error::GradeError;
pub use publish::total;
pub use results::{NotGraded, Results};
pub use store::create_private_folder;
