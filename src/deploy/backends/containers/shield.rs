//! Keeps the containers of a compose project and the engine's machine from each other.

use ipnet::Ipv4Net;
use labrun_engine::project::PROJECT;
use labrun_engine::{Engine, visit};
use labrun_lab::{Text, text};
use labrun_operation::file_error::FileAct;
pub use labrun_supervise::network::Allowed;
use labrun_supervise::network::{Shield, Subnet, shield};
use tokio::sync::OnceCell;

use super::gate;
use super::names::Labels;
use super::portable::PortableProgram;
use crate::DeployError;
use crate::backends::local::programs::Search;

/// The number of characters of a network's id in the name of its bridge.
const SHORT_ID: usize = 12;

/// Adds filters to networks of Docker. Each lasts as long as its network.
#[derive(Debug)]
pub struct Filters {
    /// The name for an image with only labrun-agent. That of a submission could make the agent load any library.
    image: String,
    imported: OnceCell<()>,
}

impl Filters {
    /// The caller removes `image` at the end; it may not have been created.
    pub fn new(image: String) -> Filters {
        Filters { image, imported: OnceCell::new() }
    }

    /// Filters the networks with these ids. `labels` are those of a temporary container.
    pub async fn add(
        &self,
        engine: &Engine,
        networks: &[String],
        allowed: Allowed,
        labels: Labels,
    ) -> Result<(), DeployError> {
        let bridges = networks.iter().map(|id| format!("br-{id:.SHORT_ID$}")).collect();
        let wanted = Shield { bridges, allowed };
        // Only root on the engine's machine can do this without a container.
        if shield(&wanted).is_ok() {
            return Ok(());
        }

        self.imported.get_or_try_init(|| self.import(engine)).await?;
        let args = ["lose".to_owned(), "--shield".to_owned(), serde_json::json!(wanted).to_string()];
        let ran = engine.visit_machine(&self.image, &args, labels).await?;
        if ran.code == Some(0) {
            return Ok(());
        }
        let what = text!(
            "закрыть службы этого компьютера от контейнеров (ядру нужны модули sch_ingress и cls_bpf)",
            "keep the containers from this machine's services (the kernel needs the modules sch_ingress and cls_bpf)"
        );
        Err(DeployError::process(what, Text::Same(ran.stderr.trim().to_owned())))
    }

    /// Refuses the machine's other users in the networks of a compose project, until that is removed.
    pub async fn keep_others_out(&self, engine: &Engine, project: &str) -> Result<(), DeployError> {
        let mut subnets = Vec::new();
        for id in engine.project(project).networks().await? {
            let network = engine.docker().inspect_network(&id, None).await;
            let network = network.map_err(engine.failed(text!("проверить сеть {id}", "inspect the network {id}")))?;
            let ranges = network.ipam.and_then(|ipam| ipam.config).unwrap_or_default();
            for range in ranges.into_iter().filter_map(|range| range.subnet?.parse::<Ipv4Net>().ok()) {
                subnets.push(Subnet { first: range.network(), mask: range.netmask() });
            }
        }

        self.imported.get_or_try_init(|| self.import(engine)).await?;
        let labels = [(PROJECT.to_owned(), project.to_owned())].into();
        gate::start(engine, project, &self.image, labels, &gate::reservation(subnets, Vec::new())).await?;
        Ok(())
    }

    async fn import(&self, engine: &Engine) -> Result<(), DeployError> {
        let agent = PortableProgram::read(&Search::from_env().agent_for_images()?)?;
        let packed =
            visit::pack(&agent.files(visit::PROGRAM)).map_err(DeployError::io(FileAct::Pack, visit::PROGRAM))?;
        Ok(engine.import(&self.image, packed).await?)
    }
}
