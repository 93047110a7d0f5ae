//! Grades a course: checks the files of all submissions, runs their clusters, and writes the results.

pub mod merge;
mod options;
mod partition;
mod regrade;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::TryStreamExt;
use futures_util::stream::FuturesUnordered;
use labrun_deploy::Lock;
use labrun_lint::Expected;
use labrun_operation::file_error::{FileAct, FileError};
use labrun_verify::Cancel;

use self::regrade::{METHOD, kept_from_earlier_lab, reused};
use crate::attempts::Running;
use crate::copies::same_run::{self, Evidence};
use crate::corrections::{PointsFile, final_mark};
use crate::course::{Course, Work};
use crate::digest::digest;
use crate::intake::project::Chosen;
use crate::intake::{Delivery, Found, find, slug};
use crate::mark::{Basis, ONLY_FILES, Outcome, Points, Status};
use crate::publish::publish;
use crate::results::{NotGraded, Results};
use crate::run::Place;
use crate::run::admission::Admission;
use crate::run::containers::Containers;
use crate::store::Folder;
use crate::submission::{Prepared, prepare};
use crate::{GradeError, answers};

pub use options::Options;
pub use partition::Partition;

/// The folder for everything that is not a result.
const WORK: &str = ".work";

/// Shows the progress.
pub trait Grading: Sync {
    /// Where the clusters run.
    fn place(&self, place: &Place);
    /// A cluster starts.
    fn started(&self, student: &str);
    /// A submission has a result. `left` are still to do.
    fn finished(&self, outcome: &Outcome, left: usize);
}

/// A mark that would change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Changed {
    /// The student's name.
    pub student: String,
    /// The current mark.
    pub from: Option<Points>,
    /// The new mark.
    pub to: Option<Points>,
    /// The new points so far, if a person has to decide about the rest.
    pub provisional: Option<Points>,
}

/// The result of a call.
#[derive(Debug, Default)]
pub struct Report {
    /// The results in `marks.json`.
    pub results: Results,
    /// The marks that changed, or would change.
    pub changed: Vec<Changed>,
    /// The students of the last call who are no longer among the submissions.
    pub dropped: Vec<String>,
    /// The students who were to be graded again, but have their earlier result because of an interruption.
    pub not_regraded: Vec<String>,
    /// Whether the changed marks were replaced.
    pub is_replaced: bool,
    /// Whether the user interrupted it.
    pub is_interrupted: bool,
}

/// How the runs of one submission have ended.
enum End {
    /// With its current result, and the change of its mark.
    Settled((Outcome, Option<Changed>)),
    /// The user interrupted the call before it had a result. `earlier` is that of an earlier call for the same files.
    Interrupted { earlier: Option<Outcome> },
}

/// Grades the submissions. Without a course, only the files are checked. Results that exist already are kept.
pub async fn grade(
    options: &Options,
    course: Option<&Course>,
    shown: &dyn Grading,
    cancel: &Cancel,
) -> Result<Report, GradeError> {
    let create = |path: &Path| fs::create_dir_all(path).map_err(file_error(FileAct::Create, path));
    create(&options.to)?;
    let to = options.to.canonicalize().map_err(file_error(FileAct::Find, &options.to))?;
    let lock = Lock::take(&to, "labrun grade")?;
    let work = to.join(WORK);
    let _ = fs::remove_dir_all(work.join("submissions"));
    create(&work)?;
    let Found { deliveries, ignored } = find(&options.submissions, &work.join("submissions"))?;
    if deliveries.is_empty() {
        return Err(GradeError::None(options.submissions.clone()));
    }
    let names = slug::all(&deliveries);
    let earlier = Results::read(&to)?.unwrap_or_default().outcomes;
    let dropped =
        earlier.into_iter().filter(|known| !names.contains(&known.folder)).map(|known| known.student).collect();
    let again = chosen(&options.again, &deliveries, &names)?;
    let submitters: Vec<&str> = deliveries.iter().map(|one| one.student.as_str()).collect();
    let sheet = options.read_sheet(&submitters)?;
    let students: Vec<_> =
        names.iter().zip(&deliveries).map(|(name, one)| (name.as_str(), one.student.as_str())).collect();
    let entries = PointsFile::read(&to, options.separator, &students)?.entries(&students)?;
    let maximum = course.map(Course::maximum);
    let with_entries =
        |outcome: &Outcome| final_mark(outcome.clone(), course.map_or(&[], |_| entries.as_slice()), maximum);
    let is_decided = |outcome: &Outcome| !with_entries(outcome).needs_person();
    let owner = format!("g{}", &digest(to.as_os_str().as_encoded_bytes())[..6]);
    let in_containers = options.in_containers && course.is_some_and(|course| course.work == Work::Project);
    let basis = Basis {
        files: String::new(),
        checks: course.map(Course::digest_of_checks).unwrap_or_default(),
        rules: course.map(Course::digest_of_rules).unwrap_or_default(),
        place: course.map_or(ONLY_FILES, |_| Place::name(in_containers)).to_owned(),
        method: course.map_or(0, |_| METHOD),
        nodes: course.map(Course::digest_of_nodes).unwrap_or_default(),
    };
    let own: Vec<usize> = (0..deliveries.len()).filter(|place| options.partition.has(*place)).collect();
    let in_sheet =
        |delivery: &Delivery| sheet.as_ref()?.assign(&delivery.student, &delivery.identity).rows.first().copied();
    let expected = course.map_or_else(|| options.expected.clone(), |course| Expected::for_lab(&course.visible().lab));
    let prepared = in_parallel(&own, |place| {
        let (folder, mut delivery) = (Folder::of(&to, &names[place]), deliveries[place].clone());
        let row = in_sheet(&delivery);
        delivery.submitted = delivery.submitted.or_else(|| sheet.as_ref()?.submitted(row?));
        let prepared = prepare(&delivery, &folder, &names[place], basis.clone(), course, &expected);
        // In an SQL homework, no student runs a server, so whatever looks like its output is from the course.
        let has_own_servers = !course.is_some_and(Course::is_sql_homework);
        (place, prepared, if has_own_servers { same_run::evidence(&folder.files()) } else { Evidence::new() })
    });
    let left = AtomicUsize::new(own.len());
    // A submission may lack its final mark only because it was not trusted. Its next run then replaces that result.
    let awaits_trust = |known: &Outcome| options.is_trusted && with_entries(known).points.is_none();
    let finish = |folder: &Folder, mut outcome: Outcome| -> Result<(Outcome, Option<Changed>), GradeError> {
        if let Some(course) = course {
            answers::add(&mut outcome, folder, course);
        }
        let stored = folder.result()?;
        let settled = match course.and_then(|course| kept_from_earlier_lab(folder, stored, &outcome, course)) {
            Some(known) => {
                // The next call then needs no run.
                folder.write_next(&outcome)?;
                (known, None)
            }
            None => {
                let replace = options.replace || folder.result()?.as_ref().is_some_and(awaits_trust);
                settle(folder, outcome, replace, with_entries)?
            }
        };
        shown.finished(&with_entries(&settled.0), left.fetch_sub(1, Ordering::Relaxed) - 1);
        Ok(settled)
    };
    let mut evidence = BTreeMap::<String, Evidence>::new();
    let mut without_run = Vec::<(usize, Outcome)>::new();
    let mut running = Vec::<(usize, Outcome, Chosen)>::new();
    for (place, prepared, found) in prepared {
        evidence.insert(names[place].clone(), found);
        let folder = Folder::of(&to, &names[place]);
        // A mark that cannot be read stops the call before anything runs.
        let stored = [folder.next()?, folder.result()?].into_iter().flatten().collect();
        match prepared {
            Prepared::Done(outcome) => without_run.push((place, *outcome)),
            Prepared::Ready(outcome, chosen) => {
                let known = course
                    .filter(|_| !again.contains(&place))
                    .and_then(|course| reused(&folder, stored, &outcome, course, is_decided))
                    .filter(|known| !awaits_trust(known));
                match known {
                    Some(known) => without_run.push((place, known)),
                    None => running.push((place, *outcome, chosen)),
                }
            }
        }
    }

    let place = match find_place(in_containers, &owner, options.is_trusted).await {
        Ok(place) => Some(place),
        // Applying the instructor's points to stored results needs no engine.
        Err(_) if running.is_empty() => None,
        Err(error) => return Err(error),
    };
    if let Some(place) = &place
        && course.is_some_and(|course| course.work == Work::Project)
    {
        shown.place(place);
    }

    let mut settled = Vec::new();
    for (number, outcome) in without_run {
        settled.push((number, finish(&Folder::of(&to, &names[number]), outcome)?));
    }
    let mut not_reached = BTreeSet::new();
    if let Some((course, place)) = course.zip(place.as_ref()) {
        let output = &work.join("output");
        let admission = &match place {
            Place::Containers(containers)
                if containers.has_class_servers(course)
                    && !running.is_empty()
                    && containers.start_class(course, output, options.limit, cancel).await =>
            {
                Admission::for_shared_servers(options.jobs, running.len())
            }
            _ if course.is_sql_homework() => Admission::for_short_attempts(options.jobs),
            _ => Admission::new(options.jobs),
        };
        let clusters = running.into_iter().map(|(number, outcome, chosen)| {
            let (folder, name) = (Folder::of(&to, &names[number]), format!("{owner}-{}", names[number]));
            let limit = options.limit;
            let (shown, finish) = (&shown, &finish);
            async move {
                let running = Running { place, course, output, name: &name, limit, admission, cancel };
                let files = outcome.basis.files.clone();
                let is_valid = |known: &Outcome| known.basis.files == files && known.basis.place != ONLY_FILES;
                let end = match running.grade(outcome, &chosen, &folder, |student| shown.started(student)).await {
                    Some(outcome) => End::Settled(finish(&folder, outcome)?),
                    None => End::Interrupted { earlier: folder.result()?.filter(is_valid) },
                };
                Ok::<_, GradeError>((number, end))
            }
        });
        let ends: Result<Vec<_>, _> = clusters.collect::<FuturesUnordered<_>>().try_collect().await;
        if let Place::Containers(containers) = place {
            containers.remove_class_servers(output).await;
        }
        for end in ends? {
            match end {
                (number, End::Settled(result)) => settled.push((number, result)),
                (number, End::Interrupted { earlier }) => {
                    not_reached.insert(number);
                    // An interruption must not remove an earlier mark from the tables.
                    settled.extend(earlier.map(|known| (number, (known, None))));
                }
            }
        }
        // After an interruption, the next call needs them.
        if let Place::Containers(containers) = place
            && !cancel.is_cancelled()
        {
            containers.remove_images().await;
        }
    }
    let is_interrupted = cancel.is_cancelled();
    if !is_interrupted {
        let _ = fs::remove_dir_all(&work);
    }

    let mut not_graded = Vec::new();
    let mut not_regraded = Vec::new();
    for number in not_reached {
        let student = deliveries[number].student.clone();
        if settled.iter().any(|(place, _)| *place == number) {
            not_regraded.push(student);
        } else {
            not_graded.push(NotGraded { student, folder: names[number].clone() });
        }
    }

    settled.sort_by_key(|(place, _)| *place);
    let (outcomes, changed): (Vec<Outcome>, Vec<Option<Changed>>) =
        settled.into_iter().map(|(_, settled)| settled).unzip();
    let results = Results {
        lab: course.map(|course| course.graded().lab.file.title.clone()),
        maximum,
        outcomes,
        not_graded,
        all: names,
        ignored,
        same_run: same_run::pairs(&evidence),
        ..Results::default()
    };
    let results = publish(&to, results, sheet, &options.for_publishing(), &[])?;
    lock.remove()?;
    let changed = changed.into_iter().flatten().collect();
    Ok(Report { results, changed, dropped, not_regraded, is_replaced: options.replace, is_interrupted })
}

fn file_error(what: FileAct, path: &Path) -> impl FnOnce(std::io::Error) -> GradeError {
    FileError::of(what, path)
}

/// The places of the students to grade again.
fn chosen(wanted: &[String], deliveries: &[Delivery], names: &[String]) -> Result<Vec<usize>, GradeError> {
    let place = |wanted: &String| {
        let is_it = |place: &usize| {
            names[*place] == *wanted || deliveries[*place].student.to_lowercase() == wanted.to_lowercase()
        };
        let found = (0..names.len()).find(is_it);
        found.ok_or_else(|| GradeError::NoStudent { wanted: wanted.clone(), known: names.join(", ") })
    };
    wanted.iter().map(place).collect()
}

/// Where clusters run. Local processes never stand in for a missing engine: they build no image, so a project with a broken
/// Dockerfile would get full marks.
async fn find_place(in_containers: bool, owner: &str, is_trusted: bool) -> Result<Place, GradeError> {
    if !in_containers {
        return Ok(Place::Local);
    }
    Ok(Place::Containers(Box::new(Containers::for_submissions(owner, is_trusted).await?)))
}

/// Stores a result, unless it would change a mark and this is not wanted. Returns the current result. `with_entries` adds the
/// instructor's points, which no longer count if an answer has changed.
fn settle(
    folder: &Folder,
    outcome: Outcome,
    replace: bool,
    with_entries: impl Fn(&Outcome) -> Outcome,
) -> Result<(Outcome, Option<Changed>), GradeError> {
    // The instructor's points can hide that a new result has no run. The one on which the mark rests must not be removed then.
    let has_the_only_run = |known: &Outcome| {
        let is_same_mark = with_entries(known).points.is_some_and(|mark| Some(mark) == with_entries(&outcome).points);
        known.run.is_some() && outcome.run.is_none() && known.basis.files == outcome.basis.files && is_same_mark
    };
    if let Some(known) = folder.result()?.filter(has_the_only_run) {
        return Ok((known, None));
    }
    let change = |known: Outcome| {
        let (old, new) = (with_entries(&known), with_entries(&outcome));
        let (from, to) = match old.points {
            Some(mark) => (Some(mark), new.points),
            // The student has been told to submit it again.
            None if known.status == Status::Rejected && known.basis.files == new.basis.files => (None, new.points),
            // Runs without a result are repeated by each call, and give way to any other.
            None => (Some(known.points.and(old.provisional)?), new.points.or(new.provisional)),
        };
        let provisional = new.provisional.filter(|_| to.is_none());
        (from != to).then(|| (known, Changed { student: outcome.student.clone(), from, to, provisional }))
    };
    // A mark for the files alone gives way to a run or to new files, but not silently to other rules of the linter.
    let is_protected = |known: &Outcome| known.basis.place != ONLY_FILES || known.basis == outcome.basis;
    let Some((known, changed)) = folder.result()?.filter(is_protected).and_then(change) else {
        folder.write(&outcome)?;
        return Ok((outcome, None));
    };
    if replace {
        folder.write(&outcome)?;
        return Ok((outcome, Some(changed)));
    }
    folder.write_next(&outcome)?;
    Ok((known, Some(changed)))
}

/// Applies a function to all items on all cores. The results have the order of the items.
fn in_parallel<T: Send>(items: &[usize], work: impl Fn(usize) -> T + Sync) -> Vec<T> {
    let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get());
    let (next, done) = (AtomicUsize::new(0), Mutex::new(Vec::with_capacity(items.len())));
    std::thread::scope(|scope| {
        for _ in 0..cores.min(items.len()) {
            scope.spawn(|| {
                while let Some(item) = items.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let result = work(*item);
                    done.lock().unwrap_or_else(std::sync::PoisonError::into_inner).push((*item, result));
                }
            });
        }
    });
    let mut done = done.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner);
    done.sort_by_key(|(item, _)| *item);
    done.into_iter().map(|(_, result)| result).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::intake::identity::Identity;

    #[test]
    fn a_regrading_without_a_result_keeps_the_run_on_which_the_mark_rests() {
        let dir = tempfile::tempdir().unwrap();
        let (folder, mark) = (Folder::of(dir.path(), "anna"), Points::new(4, 5));
        let delivery =
            Delivery { student: "Anna".into(), identity: Identity::Name, late: false, submitted: None, parts: vec![] };
        let open = Outcome::new("anna", &delivery, Basis::default());
        fs::create_dir_all(folder.runs().join("first")).unwrap();
        folder.write(&Outcome { run: Some("first".into()), ..open.clone().graded(mark) }).unwrap();
        settle(&folder, open.clone(), false, Outcome::clone).unwrap();
        settle(&folder, open, false, |outcome| outcome.clone().graded(mark)).unwrap();
        assert!(folder.path().join("run").is_dir());
    }

    #[test]
    fn another_mark_for_the_same_files_is_shown_first() {
        let dir = tempfile::tempdir().unwrap();
        let folder = Folder::of(dir.path(), "anna");
        let delivery =
            Delivery { student: "Anna".into(), identity: Identity::Name, late: false, submitted: None, parts: vec![] };
        let settled = |files: &str, reached| {
            let basis = Basis { files: files.into(), place: ONLY_FILES.into(), ..Basis::default() };
            let outcome = Outcome::new("anna", &delivery, basis).graded(Points::new(reached, 1));
            let (current, changed) = settle(&folder, outcome, false, Outcome::clone).unwrap();
            (current.points.unwrap().reached.value() as u32, changed.is_some())
        };
        fs::create_dir_all(folder.path()).unwrap();
        assert_eq!([settled("a", 1), settled("a", 0), settled("b", 0)], [(1, false), (1, true), (0, false)]);
    }
}
