//! The local backend: the nodes of a student's lab run as processes of this machine. A project becomes a lab first.

use labrun_deploy::{LogPart, Options, Request, all_run, deploy};
use labrun_diagnosis::{Diagnosis, Origin};
use labrun_import::to_lab;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_lab::{LabError, Loaded, load_text};
use labrun_verify::{Blocked, Cancel};

use super::{Ran, Silent, Subject, check, commands};
use crate::course::{Course, Work};
use crate::examine::ignored::Ignored;
use crate::handed_lab::{self, services};

/// Runs the cluster.
pub async fn run(subject: &Subject<'_>, course: &Course, cancel: &Cancel) -> Ran {
    let (loaded, notes) = match prepare(subject, course) {
        Ok(prepared) => prepared,
        Err(ran) => return *ran,
    };
    let request = Request {
        loaded: &loaded,
        output: subject.output,
        name: Some(subject.name),
        options: Options { publish: false, ..Options::default() },
        existing: labrun_deploy::Existing::Keep,
        clean_on_failure: false,
        command: "labrun grade",
    };
    match deploy(request, &Silent, cancel.cancelled()).await {
        Ok(mut deployed) => {
            let is_lab_private = course.work == Work::Project && has_ignored_settings(subject);
            if is_lab_private {
                // The files of the nodes are made from those settings.
                let plan = &mut deployed.deployment.plan;
                let of_servers = plan.project.iter().filter(|file| file.secret || file.path.ends_with(".cfg"));
                plan.ignored_files = of_servers.map(|file| file.path.clone()).collect();
            }
            // A cluster with a leader is checked like a running project: a mistake in HAProxy costs only the checks about it.
            let deployment = &deployed.deployment;
            let is_running = matches!(all_run(deployment).await, Ok(true));
            let works = is_running && deployment.observer().look().await.leader.is_some();
            let blocked = deployed.unready.as_ref().filter(|_| !works).map(Blocked::from);
            let partial_credit = course.work == Work::Project;
            let options = labrun_verify::Options { blocked, partial_credit, is_lab_private, ..Default::default() };
            let ran = check(subject, &loaded, deployment, options, notes, &Silent, cancel).await;
            for node in deployment.nodes.iter().filter(|_| ran.needs_logs()) {
                let Some(mut file) = subject.sources.log_file(subject.logs, &node.name) else { continue };
                // A node that was never started has no log.
                let _ = deployment.backend().logs(&node.name, LogPart::All, &mut |piece| file.write(piece)).await;
            }
            ran
        }
        Err(_) if cancel.is_cancelled() => Ran::Interrupted,
        Err(error) => Ran::Failed(Text::of(error)),
    }
}

/// The lab with all checks and the student's topology, and what its run cannot show.
fn prepare(subject: &Subject<'_>, course: &Course) -> Result<(Loaded, Vec<Text>), Box<Ran>> {
    let lab = &course.visible().lab.file.topology;
    let (mut own, notes) = match course.work {
        // Its services have images and commands of their own, and those of the lab would prove nothing about them.
        Work::Project if lab.is_plain() || lab.service_nodes().next().is_some() => {
            return Err(Box::new(Ran::Unsuitable(text!(
                "сервисы проекта labrun запускает только в контейнерах: проверьте работы с --backend docker",
                "labrun runs the services of a project only in containers; grade with --backend docker"
            ))));
        }
        Work::Project => of_project(subject)?,
        Work::Lab => {
            let mut own = handed_lab::load(subject.project, course).map_err(failed)?;
            // Students do not decide whether their nodes can reach other servers.
            own.lab.file.topology.network = course.visible().lab.file.topology.network;
            (own, Vec::new())
        }
    };
    services::replace(&mut own.lab.file.topology, subject.project, course).map_err(|name| {
        Box::new(Ran::Unsuitable(text!("сервис `{name}` или его файлы не такие, как в курсе: чужие команды labrun запускает только в контейнерах", "the service `{name}` or its files differ from the course; labrun runs commands of others only in containers")))
    })?;
    let [student, known] = [&own, course.visible()].map(|lab| services::without(&lab.lab.file.topology));
    let several_lines = || handed_lab::with_control_character(&student, &known).filter(|_| course.work == Work::Lab);
    // The correction of a lab can be a command that its mistake has removed.
    let correct = course.correct().map(services::without);
    let trusted: Vec<_> = std::iter::once(&known).chain(&correct).collect();
    let unsuitable = |command: &str| {
        Box::new(Ran::Unsuitable(text!(
            "в настройках есть `{command}`: чужие команды labrun запускает только в контейнерах",
            "the settings contain `{command}`; labrun runs commands of others only in containers"
        )))
    };
    if let Some(command) = commands::foreign(&student, &trusted).or_else(several_lines) {
        return Err(unsuitable(&command));
    }
    let mut loaded = course.on_topology_of(own).map_err(failed)?;
    if services::has_foreign_login(&loaded, course) {
        return Err(unsuitable("superuser"));
    }
    course.complete(&mut loaded, subject.project);
    Ok((loaded, notes))
}

fn failed(error: LabError) -> Box<Ran> {
    let first = error.diagnostics.iter().find(|finding| !finding.warning).map(|finding| finding.message.clone());
    Box::new(Ran::Unsuitable(first.unwrap_or_else(|| Text::of(&error))))
}

fn has_ignored_settings(subject: &Subject<'_>) -> bool {
    labrun_compose::read(subject.project).is_ok_and(|read| Ignored::of(subject.project, &read).has_settings(&read))
}

/// The lab for a project, and how it differs from the project.
fn of_project(subject: &Subject<'_>) -> Result<(Loaded, Vec<Text>), Box<Ran>> {
    let read = labrun_compose::read(subject.project);
    let imported = read.and_then(|read| to_lab(&read, subject.name, labrun_lint::diagnostics));
    let imported = imported.map_err(|finding| Box::new(Ran::broken(Diagnosis::new(finding.message, Origin::Build))))?;
    let own = load_text(subject.name, &imported.text).map_err(failed)?;
    let differs = Text::join(&[imported.left_out, imported.changed].concat(), "; ");
    let mut notes = vec![text!(
        "кластер запущен без контейнеров, по настройкам из проекта: Dockerfile и порты не проверены",
        "the cluster ran without containers, with the project's settings; the Dockerfile and the ports were not tested"
    )];
    if !differs.is_empty() && !has_ignored_settings(subject) {
        notes.push(differs);
    }
    Ok((own, notes))
}

#[cfg(test)]
mod tests;
