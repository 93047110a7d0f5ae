//! Puts together what an attempt in containers has shown besides its checks: a failed start, and the doubts.

use labrun_attach::{Counterparts, with_remedy};
use labrun_compose::project::Project;
use labrun_diagnosis::{Diagnosis, Origin};
use labrun_engine::Engine;
use labrun_lab::{Text, text};
use labrun_record::{Run, Verdict};

use super::builder::buildx_advice;
use super::{Caveats, Differences, Failure, Ran, Services, Subject, doubts};
use crate::course::Course;
use crate::examine::ignored::Ignored;
use crate::run::assess::Explains;
use crate::run::outline::passes_name_their_nodes;

/// What is known about the copy of a project.
pub struct Seen<'a> {
    pub subject: &'a Subject<'a>,
    pub course: &'a Course,
    pub project: Project,
    pub services: Services<'a>,
    pub differences: Differences,
}

impl Seen<'_> {
    pub fn not_started(mut self, failure: Failure) -> Ran {
        let first = self.services.start_failure.take();
        match failure {
            Failure::Project(later) => {
                let found = self.with_lines(*first.unwrap_or(later));
                if self.has_only_containers_of_lab() {
                    return failure_of_lab(&found.brief());
                }
                Ran::Broken { caveats: self.of_failures(&[Some(&found)]), diagnosis: found }
            }
            Failure::Unmapped(why) => {
                let found = first.map(|found| *found).or_else(|| self.services.any_failure());
                Ran::Unmapped { why, diagnosis: found.map(|found| self.with_lines(found)) }
            }
            Failure::Machine(why) => Ran::Failed(why),
            Failure::Unconfined(why) => Ran::Unsuitable(why),
        }
    }

    /// The failed start or the missing node, if no check has given points without it. The checks then add nothing.
    pub fn cause_of_zero(&self, run: &Run, found: &Counterparts) -> Option<Box<Diagnosis>> {
        let mut checks = run.parts.iter().flat_map(|part| &part.checks);
        if has_points(run) || checks.any(|check| check.verdict == Verdict::InfraError) {
            return None;
        }
        let shortage = found.shortage.as_ref().map(|problem| Diagnosis::new(with_remedy(problem), Origin::Cluster));
        self.services.start_failure.clone().or(shortage.map(Box::new))
    }

    /// The caveats of a run. Its containers must still exist.
    pub async fn caveats(mut self, run: &Run, found: &Counterparts, engine: &Engine) -> Caveats {
        let start_failure = self.services.start_failure.take().map(|found| self.with_lines(*found));
        let other_failure = self.services.other_failure.take().map(|found| self.with_lines(*found));
        let any_failure = start_failure.as_deref().or(other_failure.as_deref());
        let mut caveats = Caveats::default();
        if run.verdict != Verdict::Pass {
            self.services.watch.look().await;
            let of_checks = run.parts.iter().flat_map(|part| &part.checks).filter_map(|check| check.diagnosis.as_ref());
            let of_checks = Vec::from_iter(of_checks.map(|diagnosis| doubts::with_service(diagnosis, found)));
            let of_nodes = of_checks.iter().filter(|diagnosis| diagnosis.node.is_some());
            let mut failures = Vec::from_iter(any_failure.into_iter().chain(of_nodes).map(Some));
            if !has_points(run) {
                failures.push(of_checks.first());
            }
            caveats = Caveats { orders: found.orders, ..self.of_failures(&failures) };
            caveats.doubts.extend(doubts::of_mapping(found, of_checks.first()));
            if self.differences.has_mounts_in_image {
                caveats.doubts.extend(doubts::of_image_size(run));
            }
            caveats.doubts.extend(self.services.unfinished_job.iter().map(|name| {
                Explains::Answers.because(text!(
                    "к началу проверок сервис `{name}` ещё работал и, возможно, не успел загрузить данные",
                    "the service `{name}` was still running when the checks began, and may not have loaded its data yet"
                ))
            }));
            // The author of the lab knows the user and the folders of its own containers.
            let has_own_images = self.course.supplied().is_none() || has_builds(&self.project);
            if has_own_images && !found.nodes.is_empty() {
                caveats.doubts.extend(doubts::of_command(run));
            }
        }
        if has_points(run) {
            self.differences.allow_rewriting(found, &self.project, &self.course.visible().lab.file.topology);
            let of_success = self.differences.of_success(engine, self.subject.name).await;
            caveats.doubts.extend(of_success.into_iter().map(|text| Explains::Pass.because(text)));
        }
        if let Some(problem) = &found.shortage {
            caveats.notes.push(with_remedy(problem));
            if !passes_name_their_nodes(run) {
                caveats.doubts.push(Explains::Pass.because(text!(
                    "проверка могла пройти только потому, что в проекте нет этих узлов: {}",
                    "a check may have passed only because the project lacks these nodes: {}",
                    found.absent.join(", ")
                )));
            }
        }
        if let Some(failure) = &other_failure {
            let note = text!(
                "узлы лабораторной запустились, а другой сервис — нет: {}",
                "the lab's nodes have started, but another service has not: {}",
                failure.brief()
            );
            // A node can need that service, whose build or download may work on the author's computer.
            if failure.origin > Origin::Cluster {
                caveats.doubts.push(Explains::Answers.because(note.clone()));
            }
            caveats.notes.push(note);
        }
        caveats.notes.extend(self.services.unstarted_note().filter(|_| any_failure.is_some()));
        Caveats { start_failure, ..caveats }
    }

    /// Each failure has its diagnosis, if one was found.
    fn of_failures(&self, failures: &[Option<&Diagnosis>]) -> Caveats {
        let has_services = self.course.visible().lab.file.topology.nodes_to_find().next().is_some();
        let of_copy = failures.iter().find_map(|found| self.differences.of_failure(*found));
        let of_services = match has_services {
            true => {
                self.services.isolation_doubt(&self.project).or_else(|| self.services.start_order_doubt(&self.project))
            }
            false => None,
        };
        Caveats {
            doubts: Vec::from_iter(of_copy.map(|text| Explains::Answers.because(text)).or(of_services)),
            notes: Vec::from_iter(self.services.early_start_advice(&self.project)),
            build_advice: self.differences.has_rejected_dockerfile.then(buildx_advice),
            lacks_permission: failures.iter().flatten().any(|found| self.differences.lacks_permission(found)),
            may_download: doubts::may_download(&self.project),
            ..Caveats::default()
        }
    }

    fn with_lines(&self, mut found: Diagnosis) -> Box<Diagnosis> {
        let (subject, service) = (self.subject, found.node.clone());
        // Compose names the files of the copy. Its path is not the student's, and must select no line.
        let folders = [subject.project, subject.root, subject.runs].map(|folder| folder.display().to_string());
        found.mask(&|text| folders.iter().for_each(|it| *text = text.replace(&format!("{it}/"), "").replace(it, ".")));
        subject.sources.complete(&mut found, service.as_deref(), None);
        // Unlike a server, Compose and the builder quote the project's settings.
        if let (None, Ok(submission)) = (service, labrun_compose::read(subject.project)) {
            let ignored = Ignored::of(subject.project, &submission);
            found.mask(&|text| ignored.words.mask(text));
        }
        Box::new(found)
    }

    fn has_only_containers_of_lab(&self) -> bool {
        has_only_containers_of_lab(self.subject, self.course, &self.project, &self.differences)
    }
}

/// Whether no file of the student has a part in the start, because only steps run them.
pub fn has_only_containers_of_lab(
    subject: &Subject<'_>,
    course: &Course,
    project: &Project,
    copy: &Differences,
) -> bool {
    let Some(submission) = &course.visible().lab.file.submission else { return false };
    let is_mounted = |path: &String| {
        let path = subject.project.join(path);
        copy.files.iter().any(|file| path.starts_with(&file.source) || file.source.starts_with(&path))
    };
    course.is_sql_homework() && !has_builds(project) && !submission.files.iter().any(is_mounted)
}

/// The failure of a lab's own project in which a node does not listen.
pub fn silent_server(found: &Counterparts, services: &Services<'_>) -> Option<Ran> {
    let silent = found.nodes.iter().find(|node| !node.is_listening)?;
    let why = text!("{} не открыл свой порт", "{} has not opened its port", silent.service);
    Some(failure_of_lab(&services.any_failure().map_or(why, |found| found.brief())))
}

fn failure_of_lab(why: &Text) -> Ran {
    Ran::Failed(text!(
        "не запустилась часть проекта, которая входит в лабораторную: {why}",
        "the lab's own part of the project has not started: {why}"
    ))
}

fn has_builds(project: &Project) -> bool {
    project.services.iter().any(|service| service.build.is_some())
}

fn has_points(run: &Run) -> bool {
    run.parts.iter().flat_map(|part| &part.checks).any(|check| check.points.0 > 0)
}
