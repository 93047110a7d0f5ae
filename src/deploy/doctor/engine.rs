//! Checks for labs in containers: the engine, the images, and labrun-agent.

use super::{Finding, Level, machine};
use crate::backends::containers;
use crate::backends::local::programs::Search;
use crate::disk;
use crate::disk::Need;
use labrun_engine::{Address, Engine, EngineError};
use labrun_images::STAND_INS;
use labrun_lab::model::AgentKind;
use labrun_lab::{localized, text};
use labrun_topology::{Plan, Service};

pub async fn examine(plan: &Plan) -> Vec<Finding> {
    let mut findings = Vec::new();
    match reach().await {
        Ok((engine, found)) => {
            findings.push(found);
            for image in containers::base_images(plan) {
                findings.push(of_image(&engine, image).await);
            }
        }
        Err(error) => {
            let remedy = miette::Diagnostic::help(&error).map(|help| help.to_string()).unwrap_or_default();
            findings.push(Finding::of(Level::Error, "engine", error.to_string(), remedy));
        }
    }
    let labrun = |service: &Service| matches!(service, Service::Postgres { agent: AgentKind::Labrun, .. });
    if plan.nodes.iter().any(|node| labrun(&node.service)) {
        findings.push(of_agent());
    }
    findings
}

async fn reach() -> Result<(Engine, Finding), EngineError> {
    let engine = Engine::connect(&Address::from_env()?).await?;
    let version =
        engine.docker().version().await.map_err(engine.failed(text!("сообщить свою версию", "report its version")))?;
    let (version, api) = (version.version.unwrap_or_default(), version.api_version.unwrap_or_default());
    let found = Finding::ok("engine", format!("{version}, API {api} ({})", engine.address()));
    Ok((engine, found))
}

/// The disk with the engine's data, if this machine can access it.
pub async fn of_disk(plan: &Plan) -> Option<Finding> {
    let root = disk::root_of(&Address::from_env().ok()?).await?;
    let remedy = localized!(
        "освободите там место; что занимает место в движке, показывает `docker system df`",
        "free some space there; `docker system df` shows what the engine uses"
    );
    Some(machine::of_space(&root, Need::of(plan, |_| false), &remedy))
}

/// The finding about ports, if the engine is on another machine.
pub fn of_ports() -> Option<Finding> {
    let engine = Address::from_env().ok()?;
    let machine = containers::other_machine(&engine)?;
    let found = localized!(
        "движок {engine} работает на другой машине, и порты на его адресе loopback отсюда недоступны",
        "{engine} is on another machine: ports on its loopback address cannot be reached from here"
    );
    Some(Finding::of(
        Level::Warning,
        "ports",
        found,
        localized!(
            "в доверенной сети укажите --publish-on {machine}",
            "in a trusted network, use --publish-on {machine}"
        ),
    ))
}

async fn of_image(engine: &Engine, image: &str) -> Finding {
    match containers::image_id(engine, image).await {
        Ok(Some(_)) => Finding::ok(image, localized!("есть", "available")),
        Ok(None) if STAND_INS.iter().any(|one| one.image == image) => {
            let remedy = localized!(
                "если реестр недоступен: labrun images build",
                "if you have no access to a registry: labrun images build"
            );
            Finding::of(
                Level::Warning,
                image,
                localized!("будет скачан из реестра", "will be pulled from its registry"),
                remedy,
            )
        }
        Ok(None) => Finding::of(
            Level::Warning,
            image,
            localized!("будет скачан из реестра", "will be pulled from its registry"),
            format!("docker pull {image}"),
        ),
        Err(error) => Finding::of(Level::Error, image, error.to_string(), "docker version"),
    }
}

fn of_agent() -> Finding {
    match Search::from_env().agent_for_images() {
        Ok(path) => Finding::ok("labrun-agent", path.display().to_string()),
        Err(missing) => {
            Finding::of(Level::Error, "labrun-agent", missing.looked.to_string(), missing.install.to_string())
        }
    }
}
