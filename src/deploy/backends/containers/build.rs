//! Builds an image: reports its output, counts the cached steps, and explains a failure.

use std::collections::{HashMap, VecDeque};
use std::path::Path;

use bollard::body_full;
use bollard::errors::Error;
use bollard::query_parameters::BuildImageOptionsBuilder;
use futures_util::StreamExt;

use super::DockerError;
use super::names::Labels;
use crate::DeployError;
use crate::trial::Steps;
use labrun_engine::{Engine, EngineError};
use labrun_lab::{Text, localized, text};

pub use super::context::pack;

/// The number of output lines that are kept to explain a failed build.
const KEPT: usize = 25;
/// How often a build is repeated if it loses a cached layer.
const REPEATS: usize = 2;

/// What to build.
#[derive(Debug, Clone)]
pub struct Recipe<'a> {
    /// The image's name.
    pub tag: &'a str,
    /// The path of the Dockerfile in the build context.
    pub dockerfile: &'a str,
    /// The image's labels.
    pub labels: Labels,
    /// The build arguments.
    pub args: HashMap<String, String>,
    /// The build context as an archive.
    pub context: Vec<u8>,
    /// labrun-agent, if the context contains it.
    pub agent: Option<&'a Path>,
}

/// Builds it and reports every line of output.
pub async fn run(
    engine: &Engine,
    recipe: Recipe<'_>,
    tell: &mut (dyn FnMut(&str) + Send),
) -> Result<Steps, DeployError> {
    for _ in 0..REPEATS {
        match attempt(engine, recipe.clone(), tell).await {
            Err(error) if has_lost_layer(&error) => tell(&localized!(
                "слой из кеша удалён; сборка повторяется",
                "a cached layer was removed; building again"
            )),
            done => return done,
        }
    }
    attempt(engine, recipe, tell).await
}

/// Deployments share layers. When one is removed, Docker also removes layers that a running build took from the cache.
fn has_lost_layer(error: &DeployError) -> bool {
    let (DeployError::Docker(DockerError::Build { why: of_engine, .. })
    | DeployError::Engine(EngineError::Refused { why: of_engine, .. })) = error
    else {
        return false;
    };
    ["unknown parent image ID", "No such image: sha256:"].iter().any(|words| of_engine.en().contains(words))
}

async fn attempt(
    engine: &Engine,
    recipe: Recipe<'_>,
    tell: &mut (dyn FnMut(&str) + Send),
) -> Result<Steps, DeployError> {
    let Recipe { tag, dockerfile, labels, args, context, agent } = recipe;
    let options = BuildImageOptionsBuilder::new().t(tag).dockerfile(dockerfile).rm(true).forcerm(true);
    let options = options.labels(&labels).buildargs(&args).build();
    let (mut last, mut steps) = (VecDeque::new(), Steps::default());
    let mut stream = engine.docker().build_image(options, None, Some(body_full(context.into())));
    while let Some(piece) = stream.next().await {
        match piece {
            Ok(info) => {
                for line in info.stream.as_deref().unwrap_or_default().lines().filter(|line| !line.trim().is_empty()) {
                    count(&mut steps, line);
                    keep(&mut last, line);
                    tell(line);
                }
            }
            Err(Error::DockerStreamError { error }) if !error.contains("no space left on device") => {
                return Err(failed(tag.to_owned(), Text::Same(error), last, agent).into());
            }
            Err(Error::DockerResponseServerError { status_code: 400, message }) => {
                return Err(failed(tag.to_owned(), Text::Same(message), last, agent).into());
            }
            Err(error) => return Err(engine.failed(text!("собрать {tag}", "build {tag}"))(error).into()),
        }
    }
    Ok(steps)
}

/// `Step 3/9 : COPY …` and ` ---> Using cache` of Docker; `STEP 3/9: COPY …` and `--> Using cache …` of Podman.
fn count(steps: &mut Steps, line: &str) {
    if line.get(..5).is_some_and(|start| start.eq_ignore_ascii_case("step ")) {
        steps.all += 1;
    } else if line.trim_start_matches([' ', '-', '>']).starts_with("Using cache") {
        steps.cached += 1;
    }
}

fn keep(last: &mut VecDeque<String>, line: &str) {
    if last.len() == KEPT {
        last.pop_front();
    }
    last.push_back(format!("  {line}"));
}

fn failed(image: String, why: Text, last: VecDeque<String>, agent: Option<&Path>) -> DockerError {
    let help = match agent {
        Some(agent) if why.en().contains("labrun-agent") => text!(
            "{} не работает в этом образе; используйте статически собранный: make build или LABRUN_AGENT_STATIC=ПУТЬ",
            "{} does not run in this image; use a static one: make build, or LABRUN_AGENT_STATIC=PATH",
            agent.display()
        ),
        _ => text!(
            "шаг с ошибкой показан ниже; лабораторная может заменить шаблон Dockerfile своим в templates/config/",
            "see the failed step below; a lab can override the Dockerfile's template in templates/config/"
        ),
    };
    DockerError::Build { image, why: why.en().trim().into(), help, last: Vec::from(last).join("\n") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_counted_in_the_output_of_docker_and_podman() {
        let counted = |lines: &[&str]| {
            let mut steps = Steps::default();
            lines.iter().for_each(|line| count(&mut steps, line));
            (steps.all, steps.cached)
        };
        let docker = ["Step 1/3 : FROM x", " ---> 4f", "Step 2/3 : COPY a /", " ---> Using cache", "Step 3/3 : USER y"];
        assert_eq!(counted(&docker), (3, 1));
        let podman = ["STEP 1/2: FROM x", "STEP 2/2: COPY a /", "--> Using cache 9c", "COMMIT z"];
        assert_eq!(counted(&podman), (2, 1));
    }

    #[test]
    fn a_lost_layer_is_distinguished_from_a_failed_step() {
        let is_lost = |why: &str| has_lost_layer(&failed("x".into(), why.into(), VecDeque::new(), None).into());
        assert!(is_lost(
            "failed to export image: failed to set parent sha256:85ee: unknown parent image ID sha256:85ee"
        ));
        assert!(!is_lost("The command '/bin/sh -c false' returned a non-zero code: 1"));
    }

    #[test]
    fn an_agent_that_does_not_run_has_its_own_remedy() {
        let why = "The command '/bin/sh -c labrun-agent --version' returned a non-zero code: 127";
        let error = failed("x".into(), why.into(), VecDeque::new(), Some(Path::new("/b/labrun-agent")));
        let DockerError::Build { help, .. } = error else { panic!("{error}") };
        assert!(help.en().contains("/b/labrun-agent") && help.en().contains("static"), "{help}");
    }
}
