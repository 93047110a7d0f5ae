//! Runs the queries of a class on servers that are started once. A server has one student at a time, and is replaced if
//! that student has left a trace outside the own copy of the database.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use labrun_attach::Attachment;
use labrun_deploy::Deployment;
use labrun_homework::server::{ClassServer, StudentCopy};
use labrun_lab::{Loaded, Text, text};
use labrun_observe::sql::database;
use labrun_verify::{Cancel, Options};

use super::differences::Differences;
use super::result::{self, Seen};
use super::{Containers, PENDING_REQUESTS, Services, add_sql_files, changes, with_all_checks};
use crate::course::Course;
use crate::intake::env_template;
use crate::run::evidence::Sources;
use crate::run::{Ran, Silent, Subject, check};

/// After so many failed starts and no successful one, the lab itself is taken to be broken.
const MOST_FAILED_STARTS: usize = 3;

/// A server that has started.
#[derive(Debug)]
struct Server {
    number: usize,
    attached: Attachment,
    /// The lab with all checks.
    loaded: Loaded,
    /// `None` if the lab needs a server for each student.
    class: Option<ClassServer>,
}

/// The servers of a class.
#[derive(Debug, Default)]
pub(super) struct Servers(Mutex<Pool>);

#[derive(Debug, Default)]
struct Pool {
    idle: Vec<Server>,
    /// The number of each server that has containers, with the attempt that has it now.
    users: BTreeMap<usize, Option<String>>,
    has_ever_started: bool,
    /// Why the starts for students have failed.
    failures: Vec<Text>,
}

impl Servers {
    fn pool(&self) -> MutexGuard<'_, Pool> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take_idle(&self, user: &str) -> Option<Server> {
        let mut pool = self.pool();
        let server = pool.idle.pop()?;
        pool.users.insert(server.number, Some(user.to_owned()));
        Some(server)
    }

    /// The lowest free number, so that a call finds and removes what a killed one has left.
    fn take_number(&self, user: &str) -> usize {
        let mut pool = self.pool();
        let mut number = 1;
        while pool.users.contains_key(&number) {
            number += 1;
        }
        pool.users.insert(number, Some(user.to_owned()));
        number
    }

    fn put_back(&self, server: Server) {
        let mut pool = self.pool();
        pool.users.insert(server.number, None);
        pool.idle.push(server);
    }

    fn note_start(&self, failure: Option<&Text>) {
        let mut pool = self.pool();
        pool.has_ever_started |= failure.is_none();
        pool.failures.extend(failure.cloned());
    }

    /// Why no further server is started. All students then get the same reason, and so one group.
    fn lasting_failure(&self) -> Option<Text> {
        let pool = self.pool();
        if pool.has_ever_started {
            return None;
        }
        pool.failures.get(MOST_FAILED_STARTS - 1).cloned()
    }
}

/// Prepares the new server of a lab that only runs queries. `None` if its database cannot be copied, for whatever reason:
/// the files then run in the database itself.
pub(super) async fn prepare(course: &Course, deployment: &Deployment) -> Option<ClassServer> {
    let lab = course.query_lab()?;
    let superuser = deployment.credentials();
    let database = lab.database.as_deref().unwrap_or(database(superuser));
    ClassServer::prepare(deployment.postgres_nodes().next()?.main, superuser, database, &lab.user).await.ok()?
}

/// The copy for the next student, if the server makes copies.
pub(super) async fn open_copy(server: Option<&ClassServer>) -> Result<Option<Arc<StudentCopy>>, Text> {
    let Some(server) = server else { return Ok(None) };
    let created = server.open_copy().await.map_err(|error| {
        text!("не удалось скопировать базу лабораторной: {error}", "the lab's database could not be copied: {error}")
    });
    Ok(Some(Arc::new(created?)))
}

impl Containers {
    /// Whether the submissions of this course run on the servers of the class.
    pub fn has_class_servers(&self, course: &Course) -> bool {
        course.query_lab().is_some() && !self.is_for_author()
    }

    fn server_name(&self, number: usize) -> String {
        format!("{}-server-{number}", self.owner)
    }

    /// Starts the first server, and returns whether students can share it. If it fails, their attempts will say why.
    pub async fn start_class(&self, course: &Course, output: &Path, limit: Duration, cancel: &Cancel) -> bool {
        let number = self.servers.take_number("");
        let started = Box::pin(self.start_server(number, course, output, None, limit, cancel));
        let Ok(Ok(server)) = tokio::time::timeout(limit, started).await else {
            // This is tried again at the end of the call.
            let _ = self.remove_server_of("", output).await;
            return false;
        };
        self.servers.note_start(None);
        let is_shared = server.class.is_some();
        self.servers.put_back(server);
        is_shared
    }

    /// Runs the checks of one student.
    pub(super) async fn run_on_class_server(&self, subject: &Subject<'_>, course: &Course, cancel: &Cancel) -> Ran {
        let server = match self.servers.take_idle(subject.name) {
            Some(server) => server,
            None => match self.start_for_student(subject, course, cancel).await {
                Ok(server) => server,
                Err(ran) => return ran,
            },
        };
        let student_copy = match open_copy(server.class.as_ref()).await {
            Ok(copy) => copy,
            Err(why) => return Ran::Failed(why),
        };

        let mut deployment = server.attached.deployment.clone();
        add_sql_files(&mut deployment, course, subject.project);
        let mut loaded = server.loaded.clone();
        course.complete(&mut loaded, subject.project);
        let options = Options {
            partial_credit: true,
            changes_in_copy: vec![changes::in_copy(&loaded.lab.file.topology, false)],
            student_copy: student_copy.clone(),
            ..Options::default()
        };
        let notes = server.attached.notes.clone();
        let checks = Box::pin(check(subject, &loaded, &deployment, options, notes, &*self.progress, cancel));
        let Some((class, copy)) = server.class.as_ref().zip(student_copy) else { return checks.await };

        let (ran, next_copy) = tokio::join!(checks, class.make_next_copy());
        if next_copy.is_ok() && class.remove_copy(&copy).await {
            self.servers.put_back(server);
        }
        ran
    }

    async fn start_for_student(&self, subject: &Subject<'_>, course: &Course, cancel: &Cancel) -> Result<Server, Ran> {
        if let Some(why) = self.servers.lasting_failure() {
            return Err(Ran::Failed(why));
        }

        let number = self.servers.take_number(subject.name);
        let logs = Some(subject.logs);
        let started = Box::pin(self.start_server(number, course, subject.output, logs, subject.limit, cancel)).await;
        match &started {
            Ok(_) => self.servers.note_start(None),
            Err(Ran::Failed(why)) => self.servers.note_start(Some(why)),
            Err(_) => {}
        }
        started
    }

    /// If it does not start, its logs are stored in the folder `logs`.
    async fn start_server(
        &self,
        number: usize,
        course: &Course,
        output: &Path,
        logs: Option<&Path>,
        limit: Duration,
        cancel: &Cancel,
    ) -> Result<Server, Ran> {
        let name = self.server_name(number);
        let folder = output.with_file_name(&name);
        let project = &folder.join("project");
        copy_project(course, project).map_err(Ran::Failed)?;
        let subject = Subject {
            project,
            root: project,
            order: 0,
            has_writable_mounts: false,
            permit: None,
            sources: &Sources::read(project, project),
            name: &name,
            output,
            runs: &folder,
            logs: logs.unwrap_or(&folder),
            limit,
        };

        let attached = tokio::select! {
            started = Box::pin(self.start_lab(&subject, course)) => started,
            () = cancel.cancelled() => {
                tokio::time::sleep(PENDING_REQUESTS).await;
                return Err(Ran::Interrupted);
            }
        };
        if attached.is_err() {
            self.save_logs(&subject).await;
        }
        let mut attached = attached?;
        // The run of each student would store the lab's data again.
        attached.deployment.plan.project.retain(|file| !file.path.ends_with(".sql"));

        let loaded = with_all_checks(attached.loaded.clone(), &attached.counterparts.absent, course, project);
        let loaded = loaded.map_err(Ran::Unsuitable)?;
        let class = prepare(course, &attached.deployment).await;
        Ok(Server { number, attached, loaded, class })
    }

    /// Starts a project in which no student has a part.
    async fn start_lab(&self, subject: &Subject<'_>, course: &Course) -> Result<Attachment, Ran> {
        let (project, has_external_network) = self.admit(subject, course).await?;
        let mut services = Services::new(self.engine.project(subject.name), &project);
        let mut differences = Differences { has_external_network, ..Differences::default() };
        let started = match self.start(subject, course, &project, &mut services, &mut differences).await {
            Ok(()) => self.ready_nodes(subject, course, &project, &mut services).await,
            Err(failure) => Err(failure),
        };

        let attached = match started {
            Ok(attached) => attached,
            Err(failure) => return Err(Seen { subject, course, project, services, differences }.not_started(failure)),
        };
        match result::silent_server(&attached.counterparts, &services) {
            Some(failed) => Err(failed),
            None => Ok(attached),
        }
    }

    /// Removes the server that an attempt has not put back, if there is one.
    pub async fn remove_server_of(&self, attempt: &str, output: &Path) -> Result<(), Text> {
        let users = self.servers.pool().users.clone();
        for (number, _) in users.into_iter().filter(|(_, user)| user.as_deref() == Some(attempt)) {
            self.remove_server(number, output).await?;
        }
        Ok(())
    }

    /// Removes all servers at the end of a call. The next call removes one that stays, so errors are ignored.
    pub async fn remove_class_servers(&self, output: &Path) {
        self.servers.pool().idle.clear();
        let numbers: Vec<usize> = self.servers.pool().users.keys().copied().collect();
        for number in numbers {
            let _ = self.remove_server(number, output).await;
        }
    }

    async fn remove_server(&self, number: usize, output: &Path) -> Result<(), Text> {
        let name = self.server_name(number);
        self.remove(&name).await?;
        match labrun_deploy::destroy(output, &name, "labrun grade", &Silent).await {
            Ok(_) | Err(labrun_deploy::DeployError::NoDeployment { .. }) => {}
            Err(error) => return Err(Text::of(error)),
        }
        let _ = std::fs::remove_dir_all(output.with_file_name(&name));
        self.servers.pool().users.remove(&number);
        Ok(())
    }
}

/// Writes the lab's files, and prepares them in the same way as those of a submission.
fn copy_project(course: &Course, to: &Path) -> Result<(), Text> {
    let _ = std::fs::remove_dir_all(to);
    if let Some(supplied) = course.supplied() {
        supplied.copy_files_of_lab(to).map_err(Text::of)?;
    }
    env_template::complete(to, to).map_err(Text::of)?;
    match labrun_compose::read_files(to) {
        Ok(read) => read.write_resolved(to).map_err(Text::of),
        // The start reports that.
        Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lab_that_has_never_started_is_given_up() {
        let servers = Servers::default();
        for why in ["first", "second", "third"] {
            assert_eq!(servers.lasting_failure(), None);
            servers.note_start(Some(&Text::from(why)));
        }
        servers.note_start(Some(&Text::from("of a start at the same time")));
        assert_eq!(servers.lasting_failure(), Some(Text::from("third")));

        servers.note_start(None);
        assert_eq!(servers.lasting_failure(), None);
    }
}
