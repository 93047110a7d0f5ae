//! Keeps the other users of this machine from the nodes, which have the lab's files and data.
//!
//! A container in the machine's network holds the rules of the firewall. The engine starts it again like the nodes, so that they
//! are not open after a restart of the machine.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::ops::ControlFlow;
use std::time::Duration;

use bollard::models::{ContainerCreateBody, HostConfig, RestartPolicy, RestartPolicyNameEnum};
use bollard::query_parameters::{CreateContainerOptionsBuilder, ListContainersOptionsBuilder};
use labrun_engine::{Engine, visit};
use labrun_lab::model::NetworkKind;
use labrun_lab::{Text, text};
use labrun_operation::file_error::FileAct;
use labrun_operation::wait::{Answer, Unmet, until};
use labrun_supervise::network::{RESERVED, Reservation, Subnet};
use labrun_topology::Plan;

use super::names::Labels;
use super::portable::PortableProgram;
use super::{DockerError, addresses, image, inherited, names};
use crate::backends::local::neighbours;
use crate::backends::local::programs::Search;
use crate::deployment::stored_topology;
use crate::{DeployError, DockerPlacement};

/// The label of such a container, with its [`Reservation`].
const LABEL: &str = "org.labrun.gate";
/// The name of its image and the start of its own. No node can have an underscore in its name.
const NAME: &str = "labrun_gate";
const START_LIMIT: Duration = Duration::from_secs(60);

/// Starts the gate for the ports of these plans, the last of which is the newest, and then removes the earlier gates.
pub async fn provide(engine: &Engine, placement: &DockerPlacement, plans: &[&Plan]) -> Result<(), DeployError> {
    let mut wanted = None;
    if !is_meant_for_others(placement, plans) {
        if can_have_gate(engine).await? {
            wanted = start_for_lab(engine, placement, plans).await?;
        } else if engine.address().is_here() && labrun_operation::launched::get().is_none() {
            refuse_if_shared(text!(
                "этот движок не позволяет закрыть порты от них",
                "this engine does not let labrun close its ports to them"
            ))?;
        }
    }

    let mut filters = names::owned_by(&placement.owner);
    filters.values_mut().for_each(|labels| labels.push(LABEL.to_owned()));
    let options = ListContainersOptionsBuilder::new().all(true).filters(&filters).build();
    let listed = engine.docker().list_containers(Some(options)).await;
    for container in listed.map_err(engine.failed(text!("получить список контейнеров", "list containers")))?
    {
        if let Some(id) = container.id.filter(|id| Some(id) != wanted.as_ref()) {
            inherited::remove(engine, &id).await?;
        }
    }
    Ok(())
}

fn is_meant_for_others(placement: &DockerPlacement, plans: &[&Plan]) -> bool {
    let topology = plans.last().copied().and_then(stored_topology);
    placement.publish_on.is_some_and(|address| !address.is_loopback())
        || topology.is_some_and(|topology| topology.network == NetworkKind::Shared)
}

/// Other engines give a container no rights in the network of the user's machine. In the launcher's container, their bridges
/// can be in sight nevertheless.
async fn can_have_gate(engine: &Engine) -> Result<bool, DeployError> {
    Ok(addresses::networks_are_here(engine).await? && !engine.has_hidden_networks().await)
}

async fn start_for_lab(
    engine: &Engine,
    placement: &DockerPlacement,
    plans: &[&Plan],
) -> Result<Option<String>, DeployError> {
    let nodes = plans.iter().flat_map(|plan| &plan.nodes);
    let ports: BTreeSet<u16> = nodes.flat_map(|node| &node.publish).map(|published| published.host_port).collect();
    let [first, second, third] = placement.block;
    let subnet = Subnet { first: Ipv4Addr::new(first, second, third, 0), mask: Ipv4Addr::new(255, 255, 255, 0) };
    let reservation = reservation(vec![subnet], ports.into_iter().collect());

    // The image of a node could make the agent load any library.
    let image = names::image(placement, NAME);
    if image::id(engine, &image).await?.is_none() {
        let agent = PortableProgram::read(&Search::from_env().agent_for_images()?)?;
        let packed =
            visit::pack(&agent.files(visit::PROGRAM)).map_err(DeployError::io(FileAct::Pack, visit::PROGRAM))?;
        engine.import_with_label(&image, packed, (names::OWNER, &placement.owner)).await?;
    }

    let labels = [(names::OWNER.to_owned(), placement.owner.clone())].into();
    start(engine, &placement.project, &image, labels, &reservation).await
}

/// The argument with which labrun-agent admits only the user to these subnets and published ports.
pub(super) fn reservation(subnets: Vec<Subnet>, ports: Vec<u16>) -> String {
    serde_json::json!(Reservation { users: labrun_supervise::own_users(), subnets, ports }).to_string()
}

/// Starts a gate of `project` from an image with labrun-agent. Returns the id of the container once its rules are in force;
/// `None` if the machine can do without them.
pub(super) async fn start(
    engine: &Engine,
    project: &str,
    image: &str,
    mut labels: Labels,
    reservation: &str,
) -> Result<Option<String>, DeployError> {
    let name = format!("{project}-{NAME}-{:.8}", image::digest(&[reservation.as_bytes()]));
    labels.insert(LABEL.to_owned(), reservation.to_owned());
    let container = engine.container(&name);
    let id = match container.inspect().await {
        Ok(found) => found.id.unwrap_or_default(),
        Err(error) if error.is_missing() => create(engine, &name, image, labels, reservation).await?,
        Err(error) => return Err(error.into()),
    };
    container.start().await?;

    let Some(why) = failure(engine, &name).await? else { return Ok(Some(id)) };
    // It would be restarted for ever.
    inherited::remove(engine, &id).await?;
    refuse_if_shared(why)?;
    Ok(None)
}

/// Without a gate, the nodes may run only on a machine that no other person uses.
fn refuse_if_shared(why: Text) -> Result<(), DeployError> {
    match neighbours::home_of_other_person().or_else(neighbours::home_in_shared_windows) {
        Some(home) => Err(DockerError::OpenToOthers { home, why }.into()),
        None => Ok(()),
    }
}

async fn create(
    engine: &Engine,
    name: &str,
    image: &str,
    labels: Labels,
    reservation: &str,
) -> Result<String, DeployError> {
    let arguments = ["lose", "--reserve", reservation].map(str::to_owned);
    let restart_policy = Some(RestartPolicy { name: Some(RestartPolicyNameEnum::ALWAYS), ..Default::default() });
    let host = HostConfig { restart_policy, ..visit::on_machine() };
    // As the first process of its container, the agent would ignore any other signal.
    let body = ContainerCreateBody {
        stop_signal: Some("SIGKILL".to_owned()),
        ..visit::visitor(Some(image.to_owned()), host, &arguments, labels)
    };
    let options = CreateContainerOptionsBuilder::new().name(name).build();
    let created = engine.docker().create_container(Some(options), body).await;
    Ok(created.map_err(engine.failed(text!("создать контейнер {name}", "create the container {name}")))?.id)
}

/// Waits for the first answer of the container, and returns it if it is an error.
async fn failure(engine: &Engine, name: &str) -> Result<Option<Text>, DeployError> {
    let answered = until::<String, DeployError, _, _, _>(
        START_LIMIT,
        |_, _| {},
        || async {
            let mut log = Vec::new();
            let mut take = |piece: &[u8]| {
                log.extend(piece);
                ControlFlow::Continue(())
            };
            match engine.container(name).logs(0, Some(5), &mut take).await {
                Err(error) => Answer::Never(error.into()),
                Ok(_) if log.is_empty() => Answer::NotYet(text!("{name} не отвечает", "{name} does not answer")),
                Ok(_) => Answer::Done(String::from_utf8_lossy(&log).trim().to_owned()),
            }
        },
    );
    match answered.await {
        Ok(log) if log.ends_with(RESERVED) => Ok(None),
        Ok(log) => Ok(Some(Text::Same(log))),
        Err(Unmet::TimedOut { last, .. }) => Ok(Some(last)),
        Err(Unmet::Never(error)) => Err(error),
    }
}
