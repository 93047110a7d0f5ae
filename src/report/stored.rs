//! Finds a run's folder and reads the run.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::ReportError;
use labrun_lab::localized;
use labrun_operation::folder_link;
use labrun_record::run::RUN_FORMAT;
use labrun_record::series::{SERIES_FORMAT, Series};
use labrun_record::{Run, migration};

/// The file of a run.
const RUN_FILE: &str = "run.json";
/// The link to the newest run.
const LATEST: &str = "latest";
/// The maximum size of a file of a run or a series, in bytes.
const MAX_FILE: u64 = 2 << 30;
/// How many names of runs an error lists.
const LISTED: usize = 5;

/// The folder of the requested run: given as a path to the folder or to its run.json, or as a name below `runs`. Without a
/// request, the newest run.
pub fn find_run(runs: &Path, wanted: Option<&str>) -> Result<PathBuf, ReportError> {
    let name = wanted.unwrap_or(LATEST);
    let path = &folder_link::follow(Path::new(name));
    if path.file_name().is_some_and(|file| file == RUN_FILE) && path.is_file() {
        return Ok(path.parent().unwrap_or(Path::new("")).to_owned());
    }
    if path.join(RUN_FILE).is_file() {
        return Ok(path.to_owned());
    }
    let below = folder_link::follow(&runs.join(name));
    if !name.contains('/') && name != ".." && below.join(RUN_FILE).is_file() {
        // The link changes with the next run, but the folder does not.
        return Ok(fs::canonicalize(&below).unwrap_or(below));
    }
    Err(match name.contains('/') {
        true => ReportError::NoRun {
            wanted: name.to_owned(),
            known: localized!("в папке прогона есть файл run.json", "the folder of a run contains run.json"),
        },
        false => ReportError::NoRun {
            wanted: localized!("{name} в {}", "{name} in {}", runs.display()),
            known: known(runs),
        },
    })
}

/// Reads the run in a folder, in today's form.
pub fn read_run(folder: &Path) -> Result<Run, ReportError> {
    let path = folder.join(RUN_FILE);
    let bytes = content(&path, MAX_FILE)?;
    let bad = |why: String| ReportError::BadRun { path: path.clone(), why };
    let mut run: Run = serde_json::from_slice(&bytes).map_err(|error| bad(error.to_string()))?;
    if run.format != RUN_FORMAT {
        return Err(bad(localized!(
            "формат файла — {}, а эта версия labrun поддерживает {RUN_FORMAT}",
            "its format is {}, but this version of labrun supports {RUN_FORMAT}",
            run.format
        )));
    }
    migration::to_current_form(&mut run);
    Ok(run)
}

/// Reads a series from a file.
pub fn read_series(path: &Path) -> Result<Series, ReportError> {
    let bytes = content(path, MAX_FILE)?;
    let bad = |why: String| ReportError::BadRun { path: path.to_owned(), why };
    let series: Series = serde_json::from_slice(&bytes).map_err(|error| bad(error.to_string()))?;
    match series.format == SERIES_FORMAT {
        true => Ok(series),
        false => Err(bad(localized!(
            "формат файла — {}, а эта версия labrun поддерживает {SERIES_FORMAT}",
            "its format is {}, but this version of labrun supports {SERIES_FORMAT}",
            series.format
        ))),
    }
}

/// Reads a file of at most `most` bytes; a larger one is rejected before it is read.
fn content(path: &Path, most: u64) -> Result<Vec<u8>, ReportError> {
    let size = fs::metadata(path).map_err(|source| ReportError::unreadable(path, source))?.len();
    if size > most {
        let why = localized!(
            "файл занимает {size} байт, а читается не больше {most}",
            "it has {size} bytes, and at most {most} are read"
        );
        return Err(ReportError::BadRun { path: path.to_owned(), why });
    }
    fs::read(path).map_err(|source| ReportError::unreadable(path, source))
}

fn known(runs: &Path) -> String {
    let entries = match fs::read_dir(runs) {
        Ok(entries) => entries,
        Err(error) if error.kind() == ErrorKind::NotFound => {
            return localized!(
                "прогонов нет; создайте первый: `labrun verify`",
                "there are no runs; create one with `labrun verify`"
            );
        }
        Err(error) => return format!("{}: {error}", runs.display()),
    };
    let whole = entries.flatten().filter(|entry| entry.path().join(RUN_FILE).is_file());
    let mut names: Vec<String> = whole.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.retain(|name| name != LATEST);
    names.sort_unstable_by(|a, b| b.cmp(a));
    match names.len() {
        0 => localized!(
            "полных прогонов нет; создайте первый: `labrun verify`",
            "there are no complete runs; create one with `labrun verify`"
        ),
        count if count > LISTED => {
            localized!(
                "есть прогоны: {}, а также более старые ({})",
                "existing runs: {}, and {} older ones",
                names[..LISTED].join(", "),
                count - LISTED
            )
        }
        _ => localized!("есть прогоны: {}", "existing runs: {}", names.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn runs_with(names: &[&str]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().expect("tempdir");
        for name in names {
            fs::create_dir(folder.path().join(name)).expect("mkdir");
            fs::write(folder.path().join(name).join(RUN_FILE), "{}").expect("write");
        }
        folder
    }

    #[test]
    fn a_run_is_found_by_name_path_or_as_the_newest() {
        let runs = runs_with(&["one", "two"]);
        std::os::unix::fs::symlink("two", runs.path().join(LATEST)).expect("link");
        let two = runs.path().join("two").canonicalize().expect("there");
        assert_eq!(find_run(runs.path(), Some("two")).expect("found"), two);
        assert_eq!(find_run(runs.path(), None).expect("found"), two);
        // As on Windows.
        fs::remove_file(runs.path().join(LATEST)).expect("removed");
        fs::write(runs.path().join(LATEST), "two\n").expect("written");
        assert_eq!(find_run(runs.path(), None).expect("found"), two);
        assert_eq!(
            find_run(runs.path(), runs.path().join("latest/run.json").to_str()).expect("found"),
            runs.path().join("two")
        );
        let path = runs.path().join("one");
        assert_eq!(find_run(Path::new("/nowhere"), path.to_str()).expect("found"), path);
        assert_eq!(find_run(Path::new("/nowhere"), path.join(RUN_FILE).to_str()).expect("found"), path);
    }

    #[test]
    fn the_error_for_an_unknown_run_lists_the_existing_ones() {
        let runs = runs_with(&["one", "two"]);
        let error = find_run(runs.path(), Some("three")).expect_err("none");
        assert!(matches!(&error, ReportError::NoRun { known, .. } if known == "existing runs: two, one"), "{error:?}");
        let error = find_run(&runs.path().join("none"), None).expect_err("none");
        assert!(matches!(&error, ReportError::NoRun { known, .. } if known.contains("labrun verify")));
    }

    #[test]
    fn a_file_that_is_too_large_is_rejected() {
        let runs = runs_with(&["one"]);
        let path = runs.path().join("one").join(RUN_FILE);
        assert_eq!(content(&path, 2).expect("read"), b"{}");
        let error = content(&path, 1).expect_err("too large").to_string();
        assert!(error.ends_with("it has 2 bytes, and at most 1 are read"), "{error}");
    }

    #[test]
    fn an_invalid_run_is_rejected() {
        let runs = runs_with(&["one"]);
        assert!(matches!(read_run(&runs.path().join("one")), Err(ReportError::BadRun { .. })));
        assert!(matches!(read_run(runs.path()), Err(ReportError::Io { .. })));
    }
}
