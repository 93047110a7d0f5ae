//! Builds the image of a submission so that it cannot reach the services of the instructor's machine.
//!
//! Only the legacy builder runs its steps in a network that labrun can filter, and students write for BuildKit. So labrun
//! writes another Dockerfile with the same result. What has no such form is left to the instructor, and so is a download that
//! the engine itself would make from an unknown server.

mod copy;
mod obstacle;
mod rewrite;
mod run;
mod script;
mod sources;
mod stages;
mod statements;
#[cfg(test)]
mod tests;
mod volumes;
mod words;

use std::collections::BTreeMap;

use bollard::models::ImageInspect;
use bollard::query_parameters::InspectImageOptions;
use labrun_diagnosis::{Diagnosis, Origin, SourceFile};
use labrun_lab::{Text, text};
use serde_json::Value;

use super::build::Build;
use super::differences::Differences;
use super::failed_build::FailedBuild;
use super::program::Step;
use super::shield::Networks;
use super::{Containers, Failure, REPOSITORY, Subject};
use obstacle::{Obstacle, Reason};
use rewrite::{Image, rewrite};
use script::Script;
use stages::{Stages, Wanted};

pub use obstacle::with_trust_advice;

/// The errors of the legacy builder that BuildKit has, too.
const OF_EVERY_BUILDER: [&str; 6] = [
    "file not found in build context",
    "file does not exist",
    "no source files",
    "no such file or directory",
    "requires at least",
    "requires exactly",
];

impl Containers {
    /// Refuses a service whose image Compose would download from an unknown registry.
    pub(super) async fn check_registries(&self, compose: &Value) -> Result<(), Failure> {
        for (name, service) in compose["services"].as_object().into_iter().flatten() {
            let image = service["image"].as_str().unwrap_or(REPOSITORY);
            if !sources::has_known_registry(image) && self.local_image(image).await.is_none() {
                let why = text!("сервис {name}: {}", "the service {name}: {}", Reason::UnknownRegistry.text());
                return Err(Failure::Unconfined(with_trust_advice(&why)));
            }
        }
        Ok(())
    }

    /// Builds an image. `differences` learns where BuildKit could have had another result.
    pub(super) async fn build_confined(
        &self,
        build: &Build,
        subject: &Subject<'_>,
        step: Step<'_>,
        differences: &mut Differences,
    ) -> Result<(), Failure> {
        let stopped = |obstacle| failure_at(&obstacle, build, subject);
        build.provide_dockerfile(subject)?;
        let stages = Stages::read(&build.dockerfile_text(), build, &self.platform().await).map_err(stopped)?;
        let mut images = BTreeMap::new();
        for wanted in stages.images() {
            images.insert(wanted.clone(), self.provide_image(wanted, build, subject, step).await?);
        }
        let script = rewrite(&stages, &images).map_err(stopped)?;
        differences.has_mounts_in_image |= script.has_mounts;

        let text = script.text().map_err(stopped)?;
        let Some(failed) = self.program.build_rewritten(build, &text, subject, step).await? else { return Ok(()) };
        if step.network.is_none() && failed.is_at_command() {
            return Err(Failure::Unconfined(with_trust_advice(&text!(
                "образ не собирается без сети, а этот движок не позволяет закрыть от сборки ваш компьютер",
                "the image cannot be built without a network, and this engine does not let labrun keep a build from your computer"
            ))));
        }
        if may_be_due_to_rewriting(&failed, &script) {
            differences.doubt_about_builder = Some(with_trust_advice(&text!(
                "образ не собирается без BuildKit, шагам которого доступны службы вашего компьютера",
                "the image cannot be built without BuildKit, whose steps can reach the services of your computer"
            )));
        }
        let line = script.step(failed.last_step).map(|line| line.origin);
        let is_filtered_download = self.networks == Networks::Hidden && failed.is_at_command();
        Err(match failed.explained_at(line, build, subject) {
            Failure::Machine(why) if is_filtered_download => Failure::Machine(with_trust_advice(&text!(
                "{why}; на этом движке сборке доступны только публичные веб-серверы",
                "{why}; on this engine, a build reaches only public web servers"
            ))),
            failure => failure,
        })
    }

    async fn platform(&self) -> String {
        let architecture = self.engine.docker().version().await.ok().and_then(|version| version.arch);
        format!("linux/{}", architecture.as_deref().unwrap_or("amd64"))
    }

    /// Finds an image in the engine, or downloads it.
    async fn provide_image(
        &self,
        wanted: &Wanted,
        build: &Build,
        subject: &Subject<'_>,
        step: Step<'_>,
    ) -> Result<Image, Failure> {
        let architecture = wanted.platform.as_ref().and_then(|platform| platform.split('/').nth(1));
        let mut found = self.local_image(&wanted.name).await;
        found.take_if(|image| architecture.is_some() && image.architecture.as_deref() != architecture);
        if found.is_none() {
            if !sources::has_known_registry(&wanted.name) {
                return Err(failure_at(&Reason::UnknownRegistry.at(wanted.line), build, subject));
            }
            if let Some(failed) = self.program.pull(&wanted.name, wanted.platform.as_deref(), step).await? {
                return Err(failed.explained_at(Some(wanted.line), build, subject));
            }
            found = self.local_image(&wanted.name).await;
        }

        let Some(ImageInspect { id: Some(id), config, .. }) = found else {
            return Err(Failure::Machine(text!("скачанный образ исчез", "a downloaded image has disappeared")));
        };
        Ok(Image { id, config: config.unwrap_or_default() })
    }

    async fn local_image(&self, name: &str) -> Option<ImageInspect> {
        // The name becomes a part of the request's path.
        let is_plain = |character: char| character.is_ascii_alphanumeric() || "_-.:/@".contains(character);
        if name.is_empty() || name.contains("..") || !name.chars().all(is_plain) {
            return None;
        }
        self.engine.docker().inspect_image(name, None::<InspectImageOptions>).await.ok()
    }
}

fn may_be_due_to_rewriting(failed: &FailedBuild, script: &Script) -> bool {
    if script.step(failed.last_step).is_some_and(|line| line.is_added) {
        return true;
    }
    if failed.is_at_command() {
        return script.has_mounts;
    }
    let error = failed.output.last().map_or("", String::as_str);
    !OF_EVERY_BUILDER.iter().any(|words| error.contains(words))
}

fn failure_at(obstacle: &Obstacle, build: &Build, subject: &Subject<'_>) -> Failure {
    let Obstacle { line, reason } = *obstacle;
    let path = match build.inline {
        Some(_) => "dockerfile_inline".to_owned(),
        None => subject.sources.name_of(&build.dockerfile_path()),
    };
    let why: Text = text!("{path}:{line}: {}", reason.text());
    if !reason.is_mistake() {
        return Failure::Unconfined(with_trust_advice(&why));
    }

    let summary = text!("образ не собирается: {why}", "the image cannot be built: {why}");
    let place = SourceFile { path: &path, text: &build.dockerfile_text() }.place(line);
    Diagnosis { places: place.into_iter().collect(), ..Diagnosis::new(summary, Origin::Build) }.into()
}
