//! Builds the images of a project and starts its isolated copy.

use labrun_attach::configurations_with_statistics;
use labrun_compose::Kind;
use labrun_compose::project::Project;
use labrun_deploy::START_LIMIT;
use labrun_deploy::compose_copy::creation;
use labrun_diagnosis::{Diagnosis, Origin, Process};
use labrun_lab::model::Text;
use serde_json::Value;

use super::build::Build;
use super::builder::{BuildKit, is_rejected_by_builder, missing_buildkit_note};
use super::differences::Differences;
use super::isolate::{self, Isolated};
use super::program::Step;
use super::result::has_only_containers_of_lab;
use super::{COMPOSE_FILE, Containers, Failure, Services, addresses, image, out_of_reach, reach, replicas, upload};
use crate::course::Course;
use crate::examine::host::judge_resolved;
use crate::run::{Stage, Subject};

impl Containers {
    /// Builds the images and starts the containers. `differences` learns how they differ from the author's.
    pub(super) async fn start(
        &self,
        subject: &Subject<'_>,
        course: &Course,
        project: &Project,
        services: &mut Services<'_>,
        differences: &mut Differences,
    ) -> Result<(), Failure> {
        let inactive: Vec<_> = project.inactive.iter().map(|service| service.name.as_str()).collect();
        let resolved = self.program.resolved(subject.project, &project.profiles).await?;
        let findings = judge_resolved(&resolved, subject.root);
        let finding = findings.map_or_else(Some, |findings| findings.into_iter().next());
        if let Some(finding) = finding {
            return Err(Diagnosis::new(finding.message, Origin::Unknown).into());
        }
        let mut isolated = isolate::isolate(&resolved, subject.name, &inactive).map_err(Failure::of_files)?;
        let lab = &course.visible().lab.file.topology;
        let has_patroni = labrun_lint::Expected::of(lab).has_patroni;
        if !has_patroni {
            replicas::add(&mut isolated);
        }
        let Isolated { mut compose, builds, files, original } = isolated;
        (differences.services, differences.files) = (original, files.clone());
        differences.copied = isolate::copied_files(&compose, &files);
        // The images of a homework that only steps run are the instructor's choice.
        if !self.is_trusted && !has_only_containers_of_lab(subject, course, project, differences) {
            self.check_registries(&compose).await?;
        }
        upload::allow_scripts(subject.root);
        let show = |line: &str| self.progress.output(line);
        let step = Step { limit: subject.limit, show: &show, network: None };
        let mut build_network = None;
        if !builds.is_empty() {
            build_network = self.create_build_network(subject.name).await.map_err(Failure::Machine)?;
        }
        for one in &builds {
            self.progress.stage(Stage::Build);
            let build = self.build(one, subject, Step { network: build_network.as_deref(), ..step }, differences);
            let built = self.first_builds.run(&one.dockerfile_text(), Box::pin(build)).await;
            match built {
                Err(Failure::Project(found))
                    if !(has_patroni && is_image_of_all_members(&image(subject.name, one), project, &compose)) =>
                {
                    services.start_failure.get_or_insert(found);
                    self.replace_image(one, &mut compose, subject).await?;
                }
                built => built?,
            }
        }
        if let Some(name) = build_network {
            // Its addresses may be those that the project asks for. If it stays, it is removed with the project.
            let _ = self.engine.docker().remove_network(&name).await;
        }
        if let Some(permit) = subject.permit {
            permit.after_build().await;
        }
        self.progress.stage(Stage::Start);
        let fixed = addresses::fix(&self.engine, subject.name, &mut compose, lab.client_names().len()).await;
        fixed.map_err(|error| Failure::Machine(Text::of(error)))?;
        let file = subject.runs.join(COMPOSE_FILE);
        let write = |text: String| {
            let written = std::fs::create_dir_all(subject.runs).and_then(|()| std::fs::write(&file, text));
            written.map_err(|error| Failure::Machine(Text::of(error)))
        };
        write(creation::without_conditions(compose.clone()).to_string())?;
        let up = |arguments, step| self.program.compose(subject.project, subject.name, &file, arguments, step);
        // This downloads the other images.
        up(&["up", "--no-start", "--no-build"], step).await?;
        self.shield_networks(subject.name).await.map_err(Failure::Machine)?;
        write(compose.to_string())?;
        let writable =
            if subject.has_writable_mounts { isolate::writable_mounts(&differences.services) } else { Vec::new() };
        upload::upload(&self.engine, subject.name, &files, &writable).await.map_err(Failure::Machine)?;
        // In other labs, the page can be part of the task.
        if course.visible().lab.file.attach.add_statistics {
            for file in configurations_with_statistics(&self.engine, subject.name).await {
                // A container can be read-only. The missing page is then left to a person.
                let _ = upload::replace(&self.engine, &file).await;
                differences.files.iter_mut().filter(|it| it.target == file.path).for_each(|it| it.source.clear());
            }
        }
        let (start, step) = (["up", "--detach", "--no-build", "--no-recreate"], Step { limit: START_LIMIT, ..step });
        let servers = Vec::from_iter(project.services.iter().filter(|service| service.kind == Kind::Zookeeper));
        let names = servers.iter().map(|server| server.name.as_str());
        let start_servers = Vec::from_iter(start.into_iter().chain(["--"]).chain(names));
        if !servers.is_empty() && up(&start_servers, step).await.is_ok() {
            self.until_zookeeper_serves(subject.name, &servers, &compose, services).await;
        }
        if services.start_failure.is_none()
            && let Err(failure) = up(&start, step).await
        {
            let of_compose = match failure.of_start() {
                Failure::Project(found) => found,
                other => return Err(other),
            };
            services.watch.look().await;
            let named = self.named_in(subject.name, &of_compose).await;
            let found = services.diagnose(&named).unwrap_or(*of_compose);
            services.start_failure = Some(Box::new(found));
        }
        if let Some(found) = services.start_failure.clone() {
            self.start_remaining(subject.name, project, &compose).await.map_err(Failure::Machine)?;
            services.watch.look().await;
            if !services.has_file_checks
                && !services.any(|it| !matches!(it.process, Process::Stopped | Process::Exited(_)))
            {
                return Err(Failure::Project(found));
            }
        }
        self.join(subject.name).await.map_err(Failure::Machine)
    }

    async fn build(
        &self,
        build: &Build,
        subject: &Subject<'_>,
        step: Step<'_>,
        differences: &mut Differences,
    ) -> Result<(), Failure> {
        if !self.is_trusted {
            return self.build_confined(build, subject, step, differences).await;
        }

        if !self.program.has_buildkit && BuildKit::of(&build.dockerfile_text()) == BuildKit::Preferred {
            differences.doubt_about_builder = Some(missing_buildkit_note());
        }
        let built = self.program.build(build, subject, self.label.as_deref(), step).await;
        if let Err(Failure::Project(found)) = &built {
            differences.has_rejected_dockerfile |= !self.program.has_buildkit && is_rejected_by_builder(found);
        }
        built
    }

    /// Makes the containers reachable. They have started before, so labrun cannot take an address that one of them asks for.
    pub(super) async fn join(&self, project: &str) -> Result<(), Text> {
        if let Some(own) = &self.own {
            own.join(&self.engine, project).await.map_err(Text::of)?;
        }
        for (id, _) in self.engine.project(project).containers().await.map_err(Text::of)? {
            let found = self.engine.container(&id).inspect().await.map_err(Text::of)?;
            let networks = found.network_settings.and_then(|settings| settings.networks).unwrap_or_default();
            if !networks
                .values()
                .filter_map(|network| network.ip_address.as_ref()?.parse().ok())
                .all(reach::is_neighbour)
            {
                return Err(out_of_reach());
            }
        }
        Ok(())
    }

    /// The services that an error of Compose names.
    async fn named_in(&self, project: &str, error: &Diagnosis) -> Vec<String> {
        let lines = Vec::from_iter(error.quotes.iter().flat_map(|quote| &quote.lines));
        let mut containers = self.engine.project(project).containers().await.unwrap_or_default();
        containers.retain(|(id, service)| {
            // Compose 1 names a container by the start of its id.
            let names = [format!("{project}-{service}-1"), format!("\"{service}\""), id.chars().take(12).collect()];
            names.iter().any(|name| lines.iter().any(|line| line.contains(name)))
        });
        containers.into_iter().map(|(_, service)| service).collect()
    }
}

/// Without such an image no check can pass, so the student need not wait for the other services.
fn is_image_of_all_members(image: &str, project: &Project, compose: &Value) -> bool {
    let mut members = project.services.iter().filter(|service| service.kind == Kind::Patroni).peekable();
    members.peek().is_some() && members.all(|member| compose["services"][&member.name]["image"] == image)
}
