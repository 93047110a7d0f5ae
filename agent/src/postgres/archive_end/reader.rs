//! Asks the archive for a file, and tells a missing one from an error.

use std::path::Path;

use crate::config::Config;
use crate::postgres::missing_file::{self, ArchiveFailure};
use crate::postgres::restore_call::{self, Ending};

pub(super) struct ArchiveReader<'a> {
    pub config: &'a Config,
    /// The `restore_command`.
    pub line: &'a str,
    pub segment_size: u64,
}

pub(super) enum Answer<T> {
    Delivered(T),
    /// This counts only after [`ArchiveReader::confirm`].
    Missing(Ending),
}

/// Files of which an archive that works delivers at least one, unless it is empty.
pub(super) struct Samples {
    pub files: Vec<String>,
    /// Why the archive cannot be empty, if that is known.
    pub why_not_empty: Option<String>,
}

impl ArchiveReader<'_> {
    /// `read` gets the restored file if it is complete.
    pub async fn fetch<T>(&self, file: &str, read: impl Fn(&Path) -> Option<T>) -> Result<Answer<T>, ArchiveFailure> {
        let (ending, content) = self.call(file, read).await;
        if let Some(content) = content {
            return Ok(Answer::Delivered(content));
        }

        missing_file::check_against_impossible_file(self.config, self.line, &ending).await?;
        Ok(Answer::Missing(ending))
    }

    /// Whether the files in `endings` are really missing. The empty folder of a lost mount gives the same answers, and so may an
    /// error with an unusual exit code. In these cases the archive has to deliver another file.
    pub async fn confirm(&self, endings: &[Ending], samples: &Samples) -> Result<(), ArchiveFailure> {
        let unclear = endings.iter().find(|ending| !missing_file::says_missing(self.line, ending));
        // A command such as `false` has no archive.
        let has_archive = self.line.contains("%f");
        let failure = match (unclear, &samples.why_not_empty) {
            (Some(ending), _) => ArchiveFailure::of(ending),
            (None, Some(reason)) if has_archive => ArchiveFailure::ordinary(format!(
                "finds none of the earlier WAL files, as after a lost mount, although {reason}"
            )),
            (None, _) => return Ok(()),
        };
        if self.first_delivered(&samples.files).await.is_none() {
            return Err(failure);
        }

        // The archive may have come back only just now.
        for ending in endings {
            let (repeated, content) = self.call(&ending.file, |_| Some(())).await;
            if content.is_some() || repeated.code != ending.code {
                return Err(ArchiveFailure::ordinary(format!("has changed its answer for {}", ending.file)));
            }
        }
        Ok(())
    }

    /// False if the archive delivers the file, fails, or gives an unclear answer.
    pub async fn reports_missing(&self, file: &str) -> bool {
        let answer = self.fetch(file, |_| Some(())).await;
        matches!(answer, Ok(Answer::Missing(ending)) if missing_file::says_missing(self.line, &ending))
    }

    pub async fn first_delivered<'f>(&self, files: &'f [String]) -> Option<&'f String> {
        for file in files {
            if self.call(file, |_| Some(())).await.1.is_some() {
                return Some(file);
            }
        }
        None
    }

    /// PostgreSQL never reads a WAL file of another size. And a pipeline can succeed with an empty file for every name.
    async fn call<T>(&self, file: &str, read: impl Fn(&Path) -> Option<T>) -> (Ending, Option<T>) {
        let is_complete = |size: u64| if file.ends_with(".history") { size > 0 } else { size == self.segment_size };
        let read_complete = |path: &Path| is_complete(path.metadata().ok()?.len()).then(|| read(path))?;

        let (ending, content) = restore_call::call(self.config, self.line, file, read_complete).await;
        if ending.code != Some(0) {
            return (ending, None);
        }
        (ending, content)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EARLIER: &str = "000000010000000000000002";
    const NEXT: &str = "000000010000000000000003";
    const COPY: &str = "cp archive/%f %p";

    /// Asks for [`NEXT`]. The archive has complete `files`. Returns whether the WAL ends there.
    async fn ends(line: &str, files: &[&str], is_expected: bool) -> Result<bool, String> {
        let data = tempfile::tempdir().unwrap();
        let mut config = crate::config::read("f", include_str!("../../../tests/data/postgres0.yml"), []).unwrap().0;
        config.data_dir = data.path().into();
        for folder in ["base", "archive"] {
            std::fs::create_dir(data.path().join(folder)).unwrap();
        }
        for file in files {
            std::fs::write(data.path().join("archive").join(file), "data").unwrap();
        }

        let reader = ArchiveReader { config: &config, line, segment_size: 4 };
        let samples =
            Samples { files: vec![EARLIER.into()], why_not_empty: is_expected.then(|| "it had files".into()) };
        match reader.fetch(NEXT, |_| Some(())).await.map_err(|failure| failure.why)? {
            Answer::Delivered(()) => Ok(false),
            Answer::Missing(ending) => reader.confirm(&[ending], &samples).await.map(|()| true).map_err(|it| it.why),
        }
    }

    #[tokio::test]
    async fn the_wal_ends_where_an_archive_that_works_lacks_a_file() {
        assert_eq!(ends(COPY, &[EARLIER, NEXT], true).await, Ok(false));
        for line in [
            COPY,
            "cp archive/%f %p 2>/dev/null",
            "cp archive/%f %p 2>/dev/null || exit 23",
            "cat archive/%f | cat >%p",
            "cp archive/%f %p 2>/dev/null || { echo $$: unable to find %f; exit 1; }",
        ] {
            assert_eq!(ends(line, &[EARLIER], true).await, Ok(true), "{line}");
        }
    }

    #[tokio::test]
    async fn an_empty_archive_is_an_error_only_if_it_should_have_files() {
        assert!(ends(COPY, &[], true).await.unwrap_err().ends_with("although it had files"));
        assert_eq!(ends(COPY, &[], false).await, Ok(true));
        assert_eq!(ends("false", &[], true).await, Ok(true));
    }

    #[tokio::test]
    async fn an_error_for_the_next_file_alone_is_not_the_end() {
        for failure in ["echo invalid compressed data; exit 1", "echo da >%p; exit 1", "exit 3"] {
            let line = format!("test -e archive/%f || exit 1; test %f != {NEXT} || {{ {failure}; }}; {COPY}");
            let why = ends(&line, &[EARLIER, NEXT], false).await.unwrap_err();
            assert!(why.starts_with(&format!("fails for {NEXT}")), "{why}");
        }
    }

    #[tokio::test]
    async fn a_mount_that_comes_back_between_the_questions_is_asked_again() {
        let line = format!("test -e mounted || {{ touch mounted; exit 1; }}; {COPY}");
        assert_eq!(ends(&line, &[EARLIER, NEXT], true).await, Err(format!("has changed its answer for {NEXT}")));
    }
}
