//! `labrun check`: grades a student's own project, as `labrun grade` would with the visible checks.
//!
//! The project is copied and handed in as a course with one submission. Only the runs are kept, in `OUTPUT/check/runs/`.

pub(crate) mod copy;

use std::fs::{self, File, Permissions, TryLockError};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use labrun_compose::files::COPIES_MARK;
use labrun_deploy::Lock;
use labrun_lab::text;
use labrun_lint::Expected;
use labrun_operation::file_error::{FileAct, FileError};
use labrun_verify::Cancel;

use crate::attempts::Running;
use crate::course::Course;
use crate::intake::identity::{Identity, Naming};
use crate::intake::{Delivery, Part, project};
use crate::mark::{Basis, Mistake, Outcome};
use crate::run::admission::{Admission, Jobs};
use crate::run::containers::Containers;
use crate::run::{Place, RunProgress};
use crate::store::Folder;
use crate::submission::{Prepared, prepare};
use crate::{GradeError, answers};

pub use crate::error::CheckError;

/// The name under which other commands find the runs.
const NAME: &str = "check";

/// A project whose files were copied and examined. The copy is removed when it is dropped.
pub struct OwnProject {
    prepared: Option<Prepared>,
    dir: PathBuf,
    folder: Folder,
    /// Of the project, which calls in different containers share, and of labrun's folder.
    locks: Option<(File, Lock)>,
}

impl OwnProject {
    /// Copies the project in `dir` into the folder for deployments, and examines its files.
    pub fn read(dir: &Path, output: &Path, course: &Course) -> Result<OwnProject, GradeError> {
        let no_project = || CheckError::NoProject(std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned()));
        let dir = dir.canonicalize().ok().filter(|dir| dir.is_dir()).ok_or_else(no_project)?;
        let of_project = File::open(&dir).map_err(FileError::of::<GradeError>(FileAct::Read, &dir))?;
        // Some shared folders have no locks.
        if matches!(of_project.try_lock(), Err(TryLockError::WouldBlock)) {
            return Err(CheckError::Locked(dir).into());
        }
        let created =
            labrun_operation::output_folder::create(output).and_then(|()| fs::create_dir_all(output.join(NAME)));
        created.map_err(FileError::of::<GradeError>(FileAct::Create, output))?;
        let output = output.canonicalize().map_err(FileError::of::<GradeError>(FileAct::Find, output))?;
        let folder = Folder::of(&output, NAME);
        // The copy has the project's private files, with the modes that containers need. A folder of Windows has no modes.
        let _ = fs::set_permissions(folder.path(), Permissions::from_mode(0o700));
        let locks = Some((of_project, Lock::take(folder.path(), "labrun check")?));
        let mut own = OwnProject { prepared: None, dir, folder, locks };
        let mark = own.folder.path().join(COPIES_MARK);
        fs::write(&mark, "").map_err(FileError::of::<GradeError>(FileAct::Create, &mark))?;
        let copied = own.work().join("project");
        let _ = fs::remove_dir_all(own.work());
        let own_folder = if output == own.dir { own.folder.path() } else { &output };
        let left_out = copy::copy(&own.dir, &copied, own_folder).map_err(CheckError::from)?;
        let expected = Expected::for_lab(&course.visible().lab);
        if course.supplied().is_none() {
            project::choose(&[(copied.clone(), 0)], &expected).ok_or_else(no_project)?;
        }
        let parts = vec![Part { path: copied, named: Naming::of("", &[]).read(NAME) }];
        let delivery =
            Delivery { student: NAME.to_owned(), identity: Identity::Name, late: false, submitted: None, parts };
        let mut prepared = prepare(&delivery, &own.folder, NAME, Basis::default(), Some(course), &expected);
        let (Prepared::Done(outcome) | Prepared::Ready(outcome, _)) = &mut prepared;
        outcome.notes.extend(left_out.iter().map(|path| path.display()).map(|path| {
            text!(
                "папка {path} не скопирована: в ней данные сервера или её нельзя прочитать",
                "the folder {path} was not copied: it has the data of a server, or cannot be read"
            )
        }));
        own.prepared = Some(prepared);
        Ok(own)
    }

    /// The mistakes in the files of a project that will be started.
    pub fn mistakes(&self) -> &[Mistake] {
        match &self.prepared {
            Some(Prepared::Ready(outcome, _)) => &outcome.mistakes,
            _ => &[],
        }
    }

    /// The folder with the runs.
    pub fn runs(&self) -> PathBuf {
        self.folder.runs()
    }

    /// Runs its cluster, unless the files decide the result. `None` if the user interrupted it. With `keep`, the
    /// containers stay, and their names are returned.
    pub async fn grade(
        mut self,
        course: &Course,
        limit: Duration,
        keep: bool,
        progress: Arc<dyn RunProgress>,
        cancel: &Cancel,
    ) -> Result<Option<(Outcome, Vec<String>)>, GradeError> {
        let (outcome, chosen) = match self.prepared.take() {
            Some(Prepared::Ready(outcome, chosen)) => (outcome, chosen),
            Some(Prepared::Done(outcome)) => return Ok(Some((self.with_answers(*outcome, course), Vec::new()))),
            None => return Ok(None),
        };
        let (mut containers, name) = self.remove_copy(progress).await?;
        containers.keeps_copy = keep;
        let place = Place::Containers(Box::new(containers));
        let admission = &Admission::new(Jobs::Fixed(1));
        let running = Running { place: &place, course, output: &self.work(), name: &name, limit, admission, cancel };
        let outcome = running.grade(*outcome, &chosen, &self.folder, |_| ()).await;
        let mut kept = Vec::new();
        if let Place::Containers(containers) = &place {
            kept = containers.names(&name).await;
            containers.remove_old_images().await;
        }
        Ok(outcome.map(|outcome| (self.with_answers(outcome, course), kept)))
    }

    /// Removes the containers that an earlier call has kept, or has left when it was killed. Returns their project's name.
    pub async fn remove_copy(&self, progress: Arc<dyn RunProgress>) -> Result<(Containers, String), GradeError> {
        let containers = Containers::for_author(&self.dir, progress).await.map_err(CheckError::NoContainers)?;
        let name = format!("labrun-{}", containers.owner());
        containers.remove(&name).await.map_err(CheckError::NoContainers)?;
        Ok((containers, name))
    }

    fn with_answers(&self, mut outcome: Outcome, course: &Course) -> Outcome {
        answers::add(&mut outcome, &self.folder, course);
        outcome
    }

    fn work(&self) -> PathBuf {
        self.folder.path().join("work")
    }
}

impl Drop for OwnProject {
    fn drop(&mut self) {
        let _ = (fs::remove_dir_all(self.work()), self.folder.clear_files());
        let _ = fs::remove_file(self.runs().join(crate::run::containers::COMPOSE_FILE));
        let _ = fs::remove_file(self.folder.path().join(COPIES_MARK));
        if let Some((_, lock)) = self.locks.take() {
            let _ = lock.remove();
        }
        // Only empty folders are removed.
        for folder in self.runs().ancestors().take(3) {
            labrun_operation::output_folder::remove_if_unused(folder);
        }
    }
}
