//! The programs `docker` and `docker compose` (or `docker-compose`). Both run without the variables of this machine, so that
//! a compose file cannot read them.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use labrun_deploy::compose_copy::process::Process;
use labrun_engine::Address;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_record::start::ServiceList;
use tempfile::{NamedTempFile, TempDir};
use tokio::process::Command;

use super::build::Build;
use super::builder::BuildKit;
use super::failed_build::FailedBuild;
use super::failure::{Failure, step_number};
use super::{Subject, docker_config, image, outdated};

/// The variables that the programs need to find the engine.
pub const NEEDED: [&str; 6] =
    ["PATH", "HOME", "XDG_RUNTIME_DIR", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH", "DOCKER_CONFIG"];
/// The variables with which Buildx reaches a registry. Compose does not get them, because they can contain passwords.
const FOR_DOWNLOADS: [&str; 6] =
    ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR"];
/// The limits while an image is built.
const BUILD_MEMORY: &str = "2g";
const BUILD_PERIOD_US: u32 = 100_000;
/// The forms of `ps`, of which older versions of Compose know only the last. The usual table would show the copy's own
/// names, and commands that are cut off in the middle of a password.
const LISTINGS: [[&str; 4]; 2] = [
    ["ps", "--all", "--format", r"table {{.Service}}\t{{.State}}\t{{.Status}}"],
    ["ps", "--services", "--filter", "status=running"],
];
const LISTING_LIMIT: Duration = Duration::from_secs(15);

/// The program that understands compose files.
#[derive(Debug, Clone)]
pub struct Program {
    compose: Vec<&'static str>,
    /// The address of the engine. Without it, a project's `.env` could select another one.
    engine: String,
    /// Whether images are built as `docker compose build` would: without limits, and with its cache.
    builds_like_compose: bool,
    /// Whether the steps of a build get the proxy. A submission could print its password.
    shares_proxy: bool,
    /// What replaces the user's configuration of Docker, if that has proxies.
    config: Option<Arc<TempDir>>,
    /// Since version 23, `docker` needs a plugin for that.
    pub has_buildkit: bool,
}

impl Program {
    /// Finds it.
    pub async fn find(engine: &Address) -> Result<Program, Text> {
        let config = docker_config::of_user().map(|folder| docker_config::without_proxies(&folder)).transpose();
        let config = config.map_err(|error| {
            text!(
                "не удалось скопировать настройки Docker без прокси: {error}",
                "cannot copy Docker's configuration without its proxies: {error}"
            )
        })?;
        let config = config.flatten().map(Arc::new);
        for compose in [vec!["docker", "compose"], vec!["docker-compose"]] {
            let program = Program {
                compose,
                engine: engine.to_string(),
                builds_like_compose: false,
                shares_proxy: false,
                config: config.clone(),
                has_buildkit: false,
            };
            if has_version(program.command()).await {
                let mut help = program.clean("docker");
                help.env("DOCKER_BUILDKIT", "1").args(["build", "--help"]);
                return Ok(Program { has_buildkit: succeeds(help).await, ..program });
            }
        }
        Err(text!("не установлен docker compose", "docker compose is not installed"))
    }

    /// For the user's own project: its images are probably in the cache of BuildKit already.
    pub async fn trust_builds(&mut self) {
        let mut buildx = self.clean("docker");
        buildx.arg("buildx");
        self.builds_like_compose = has_version(buildx).await;
        self.shares_proxy = true;
    }

    /// A command with only the variables that it needs, and without proxies.
    fn clean(&self, program: &str) -> Command {
        let mut command = self.with_users_config(program);
        command.envs(self.config.as_ref().map(|folder| ("DOCKER_CONFIG", folder.path())));
        command
    }

    fn with_users_config(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.env_clear().stdin(Stdio::null()).env("DOCKER_HOST", &self.engine);
        for name in NEEDED {
            command.envs(std::env::var_os(name).map(|value| (name, value)));
        }
        command
    }

    fn command(&self) -> Command {
        let mut command = self.clean(self.compose[0]);
        command.args(&self.compose[1..]);
        command
    }

    /// The compose file of a project with all variables, included files and absolute paths.
    pub async fn resolved(&self, project: &Path, profiles: &[String]) -> Result<String, Failure> {
        let mut command = self.command();
        command.envs((!profiles.is_empty()).then(|| ("COMPOSE_PROFILES", profiles.join(","))));
        // Compose cannot make a name from that of a folder without Latin letters.
        command.args(["--project-name", "project", "config"]).current_dir(project).env("PWD", project);
        let ended = within(Duration::from_secs(60), async { Process::start(command)?.output().await });
        let (status, resolved, messages) = ended.await?;
        if status.success() {
            return Ok(resolved);
        }
        let is_in_image = labrun_operation::launched::get().is_some();
        let remedy = |installed| outdated::remedy(installed, &messages, is_in_image);
        if let Some(remedy) = self.version().await.and_then(remedy) {
            return Err(Failure::Machine(remedy));
        }
        let failure = Failure::of_compose(&messages);
        // Compose 1 also rejects other files that its successor accepts.
        Err(if self.compose.len() == 1 { failure } else { failure.certain() })
    }

    async fn version(&self) -> Option<outdated::Version> {
        let output = self.command().args(["version", "--short"]).output().await.ok()?;
        outdated::version(&String::from_utf8_lossy(&output.stdout))
    }

    /// Builds an image of an author whom the user trusts.
    pub async fn build(
        &self,
        build: &Build,
        subject: &Subject<'_>,
        label: Option<&str>,
        step: Step<'_>,
    ) -> Result<(), Failure> {
        let has_limits = match BuildKit::of(&build.dockerfile_text()) {
            _ if !build.contexts.is_empty() => false,
            BuildKit::Required => false,
            BuildKit::Preferred => !self.has_buildkit,
            BuildKit::Optional => !self.builds_like_compose,
        };
        let mut failed = self.build_once(build, subject, label, step, has_limits).await?;

        // No list of what only BuildKit accepts is complete. But a build that has hit its limit gets no second one without.
        if has_limits && self.has_buildkit && failed.as_ref().is_some_and(FailedBuild::may_be_due_to_builder) {
            failed = self.build_once(build, subject, label, step, false).await?;
        }
        failed.map_or(Ok(()), |failed| Err(failed.explained(build, subject)))
    }

    async fn build_once(
        &self,
        build: &Build,
        subject: &Subject<'_>,
        label: Option<&str>,
        step: Step<'_>,
        has_limits: bool,
    ) -> Result<Option<FailedBuild>, Failure> {
        build.provide_dockerfile(subject)?;
        let mut command = self.builder(&image(subject.name, build), has_limits);
        command.args(label.iter().flat_map(|label| ["--label", label]));
        if self.shares_proxy {
            // Without a value, Docker takes it from the environment, so the password is in no command line.
            let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
            command.args(names.filter(|name| is_proxy_variable(name)).map(|name| format!("--build-arg={name}")));
        }
        command.args(build.options());
        if has_limits && step.network.is_some() {
            // The last `--network` counts.
            command.args(["--network", step.network_for(build)]);
        }
        command.arg("--file").arg(build.dockerfile_path()).arg(&build.context);
        step.run_build(command).await
    }

    /// Builds an image from a Dockerfile that labrun has written, which ends with the wanted stage.
    pub async fn build_rewritten(
        &self,
        build: &Build,
        dockerfile: &str,
        subject: &Subject<'_>,
        step: Step<'_>,
    ) -> Result<Option<FailedBuild>, Failure> {
        let of_machine = |error| Failure::Machine(Text::of(error));
        let mut file = NamedTempFile::with_prefix("labrun-dockerfile-").map_err(of_machine)?;
        file.write_all(dockerfile.as_bytes()).map_err(of_machine)?;

        let mut command = self.builder(&image(subject.name, build), true);
        let network = Some(step.network_for(build).to_owned());
        command.args(Build { target: None, network, ..build.clone() }.options());
        command.arg("--file").arg(file.path()).arg(&build.context);
        step.run_build(command).await
    }

    /// Downloads an image for a build.
    pub async fn pull(
        &self,
        image: &str,
        platform: Option<&str>,
        step: Step<'_>,
    ) -> Result<Option<FailedBuild>, Failure> {
        let mut command = self.clean("docker");
        command.arg("pull").args(platform.map(|platform| format!("--platform={platform}"))).args(["--", image]);
        step.run_build(command).await
    }

    /// The start of `docker build`. Only the legacy builder has limits.
    fn builder(&self, tag: &str, has_limits: bool) -> Command {
        let mut command = if self.shares_proxy { self.with_users_config("docker") } else { self.clean("docker") };
        command
            .envs(std::env::vars_os().filter(|(name, _)| FOR_DOWNLOADS.iter().any(|it| name.eq_ignore_ascii_case(it))));
        command.env("DOCKER_BUILDKIT", if has_limits { "0" } else { "1" });
        command.args(["build", "--force-rm", "--tag", tag]);
        if has_limits {
            let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get());
            let quota = BUILD_PERIOD_US as usize * cores.div_ceil(2);
            command.args(["--memory", BUILD_MEMORY, "--memory-swap", BUILD_MEMORY]);
            command.args(["--cpu-period", &BUILD_PERIOD_US.to_string(), "--cpu-quota", &quota.to_string()]);
        }
        command
    }

    /// Runs a command of Compose for the project `name`.
    pub async fn compose(
        &self,
        project: &Path,
        name: &str,
        file: &Path,
        arguments: &[&str],
        step: Step<'_>,
    ) -> Result<(), Failure> {
        let command = self.in_project(project, name, file, arguments);
        step.run(command).await?.map_or(Ok(()), |output| Err(Failure::of_compose(&output)))
    }

    /// Lists the services of the project `name`, for the report. No result depends on that, so errors are ignored.
    pub async fn list_services(&self, project: &Path, name: &str, file: &Path) -> Option<ServiceList> {
        for arguments in LISTINGS {
            let command = self.in_project(project, name, file, &arguments);
            let ended = within(LISTING_LIMIT, async { Process::start(command)?.output().await });
            let (status, output, _) = ended.await.ok()?;
            if status.success() && !output.trim().is_empty() {
                let typed =
                    arguments.map(|word| if word.contains(' ') { format!("'{word}'") } else { word.to_owned() });
                return Some(ServiceList {
                    command: format!("{} {}", self.compose.join(" "), typed.join(" ")),
                    output,
                });
            }
        }
        None
    }

    fn in_project(&self, project: &Path, name: &str, file: &Path, arguments: &[&str]) -> Command {
        let mut command = self.command();
        command.args(["--project-name", name, "--project-directory"]).arg(project).arg("--file").arg(file);
        command.args(arguments).current_dir(project);
        command
    }
}

/// How long a program may take, and who sees its output.
#[derive(Clone, Copy)]
pub struct Step<'a> {
    pub limit: Duration,
    pub show: &'a (dyn Fn(&str) + Sync),
    /// The filtered network for a build.
    pub network: Option<&'a str>,
}

impl Step<'_> {
    fn network_for(&self, build: &Build) -> &str {
        self.network.filter(|_| build.network.as_deref() != Some("none")).unwrap_or("none")
    }

    /// Returns the end of the output if the program fails.
    async fn run(self, command: Command) -> Result<Option<Vec<String>>, Failure> {
        let (status, lines) = within(self.limit, async { Process::start(command)?.follow(self.show).await }).await?;
        Ok((!status.success()).then_some(lines))
    }

    async fn run_build(self, command: Command) -> Result<Option<FailedBuild>, Failure> {
        let last_step = AtomicUsize::new(0);
        let show = |line: &str| {
            last_step.fetch_max(step_number(line).unwrap_or(0), Ordering::Relaxed);
            (self.show)(line);
        };
        let output = Step { show: &show, ..self }.run(command).await?;
        Ok(output.map(|output| FailedBuild { output, last_step: last_step.into_inner() }))
    }
}

fn is_proxy_variable(name: &str) -> bool {
    FOR_DOWNLOADS.iter().any(|known| known.ends_with("_PROXY") && name.eq_ignore_ascii_case(known))
}

async fn has_version(mut command: Command) -> bool {
    command.arg("version");
    succeeds(command).await
}

async fn succeeds(mut command: Command) -> bool {
    command.stdout(Stdio::null()).stderr(Stdio::null());
    command.status().await.is_ok_and(|status| status.success())
}

/// Waits for a program. When the time is over, it is killed.
async fn within<T>(limit: Duration, program: impl Future<Output = std::io::Result<T>>) -> Result<T, Failure> {
    let Ok(ended) = tokio::time::timeout(limit, program).await else {
        let minutes = limit.as_secs() / 60;
        return Err(Failure::Machine(text!(
            "сборка или запуск не закончились за {minutes} мин",
            "the build or the start did not end within {minutes} min"
        )));
    };
    ended.map_err(|error| Failure::Machine(Text::of(error)))
}
