//! The output of a build that has failed, and the line of the Dockerfile to which it points.

use labrun_diagnosis::SourceFile;

use super::Subject;
use super::build::Build;
use super::failure::{Failure, failed_line};

pub struct FailedBuild {
    /// The end of the builder's output.
    pub output: Vec<String>,
    /// The number of the legacy builder's last step.
    pub last_step: usize,
}

impl FailedBuild {
    pub fn may_be_due_to_builder(&self) -> bool {
        let was_killed = self.output.iter().any(|line| line.contains("non-zero code: 137") || line.contains("Killed"));
        !was_killed && matches!(Failure::of_build(&self.output), Failure::Project(_))
    }

    /// Whether the legacy builder has stopped because the command of a `RUN` has failed.
    pub fn is_at_command(&self) -> bool {
        self.output.iter().any(|line| line.contains("returned a non-zero code"))
    }

    /// For a build of the author's own Dockerfile.
    pub fn explained(self, build: &Build, subject: &Subject<'_>) -> Failure {
        let line = failed_line(&self.output, Some(self.last_step), &build.dockerfile_text());
        self.explained_at(line, build, subject)
    }

    /// Stores the output, and returns the failure with this line of the Dockerfile.
    pub fn explained_at(self, line: Option<usize>, build: &Build, subject: &Subject<'_>) -> Failure {
        if let Some(mut file) = subject.sources.log_file(subject.logs, "build") {
            let _ = file.write(self.output.join("\n").as_bytes());
        }
        let mut failure = Failure::of_build(&self.output);
        if let (Failure::Project(found), None) = (&mut failure, &build.inline) {
            let path = &subject.sources.name_of(&build.dockerfile_path());
            let file = SourceFile { path, text: &build.dockerfile_text() };
            found.places.extend(line.and_then(|line| file.place(line)));
        }
        failure
    }
}
