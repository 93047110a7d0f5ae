//! Chooses a deployment's folder, user, programs and addresses, and creates the plan with them. Nothing is written
//! here.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use nix::unistd::{Uid, User};

use crate::backends::containers;
use crate::backends::local::addresses::{self, Addresses};
use crate::backends::local::{self, access, neighbours, network, programs, run_dir};
use crate::deployment::STATE_FORMAT;
use crate::request::Request;
use crate::{
    BackendKind, DeployError, DeployedNode, Deployment, LocalPlacement, NodeLocation, Options, Phase, Placement,
    Programs, state,
};
use labrun_engine::{Address, Engine};
use labrun_lab::Loaded;
use labrun_lab::model::{FaultKind, NetworkKind};
use labrun_lab::settings::has_limited_disks;
use labrun_lab::{Text, text};
use labrun_topology as topology;
use labrun_topology::{NodePlan, Plan, PlanError, PlanOptions, PlanPlace};

/// The plan of a lab, with the options, addresses and folders of an existing deployment.
pub fn replanned(there: &Deployment, loaded: &Loaded) -> Result<Plan, DeployError> {
    // The copy of a project also has the nodes that only Compose knows.
    let topology = serde_json::to_value(&loaded.lab.file.topology).ok();
    if there.plan.compose.is_some() && there.plan.topology == topology {
        return Ok(there.plan.clone());
    }
    let (block, place) = match &there.placement {
        Placement::Local(placement) => (
            inner_block(placement.block, placement.own_network),
            local_place(placement.nodes_dir(), &placement.programs),
        ),
        Placement::Docker(placement) => (placement.block, PlanPlace::Docker),
        Placement::Attached(_) => return Ok(there.plan.clone()),
    };
    let existing = [there.plan.nodes.as_slice(), &there.edits.retired].concat();
    Ok(topology::plan_keeping(loaded, &plan_options(&there.options, &there.name, block, place), &existing)?)
}

fn plan_options(options: &Options, name: &str, block: [u8; 3], place: PlanPlace) -> PlanOptions {
    PlanOptions {
        deployment: name.to_owned(),
        block: address_of(block),
        place,
        port_offset: options.port_offset,
        publish: options.publish,
    }
}

fn local_place(nodes_dir: PathBuf, programs: &Programs) -> PlanPlace {
    PlanPlace::Local {
        nodes_dir,
        postgres_bin: programs.postgres_bin.clone().unwrap_or_default(),
        new_postgres_bin: programs.new_postgres_bin.clone().unwrap_or_default(),
    }
}

/// Chooses the place of a new deployment. Nothing is created yet, because the state file must be written first.
pub async fn choose(request: &Request<'_>, name: &str, dir: &Path) -> Result<Deployment, DeployError> {
    state::check_name(name)?;
    let left = |left: Text| DeployError::Left { deployment: name.to_owned(), left };
    if local::Remains::in_folder(dir).exist() {
        return Err(left(text!(
            "в {} есть узлы, но нет файла состояния",
            "{} contains nodes, but no state file",
            dir.display()
        )));
    }
    match request.options.backend {
        BackendKind::Docker => choose_in_containers(request, name, dir).await,
        BackendKind::Local | BackendKind::Attached => choose_here(request, name, dir),
    }
}

fn choose_here(request: &Request<'_>, name: &str, dir: &Path) -> Result<Deployment, DeployError> {
    if request.loaded.lab.file.topology.compose.is_some() {
        let why = text!(
            "лабораторная с `compose` работает только в контейнерах; используйте `--backend docker`",
            "a lab with `compose` runs only in containers; use `--backend docker`"
        );
        return Err(DeployError::process(text!("запустить локальные узлы", "start local nodes"), why));
    }
    if let Some(address) = request.options.publish_on {
        let why = text!(
            "локальные узлы могут публиковать порты только на 127.0.0.1",
            "the local backend can only publish ports on 127.0.0.1"
        );
        return Err(DeployError::process(text!("опубликовать порты на {address}", "publish ports on {address}"), why));
    }
    let user = local::user::choose(request.options.user.as_deref())?;
    let run_dir = run_dir::choose(dir, user.as_ref())?;
    let nodes_dir = run_dir::nodes_of(&run_dir);
    let is_private = can_be_private(request.loaded, name)?;
    let own_network = is_private
        && (wanted_network(request.loaded) == NetworkKind::Separate
            || access::allows_own_network(&request.loaded.lab.file.topology));
    // The list of required programs does not depend on paths and addresses.
    let place = local_place(nodes_dir.clone(), &Programs::default());
    let sketch = topology::plan(request.loaded, &plan_options(&request.options, name, [127, 0, 0], place))?;
    addresses::check_published(&sketch)?;
    let mut programs = programs::Search::from_env().all(&sketch)?;
    programs.agent = run_dir::agent_for(user.as_ref(), &programs.agent, &run_dir);
    let options = plan_options(&request.options, name, [127, 0, 0], local_place(nodes_dir.clone(), &programs));
    let Site { block, plan, addresses } = free_site(request, options, own_network, dir)?;
    let nodes = plan.nodes.iter().zip(addresses);
    let nodes = nodes.map(|(node, at)| at.of_node(node, NodeLocation::Dir(nodes_dir.join(&node.name)))).collect();
    let placement = LocalPlacement {
        run_dir,
        user: user.as_ref().map(|user: &User| user.name.clone()),
        block,
        own_network,
        own_loopback: is_private && !own_network,
        programs,
    };
    Ok(assemble(request, name, dir, plan, nodes, Placement::Local(placement)))
}

/// Whether the nodes stay off the machine's network. It is an error if they have to, but cannot.
fn can_be_private(loaded: &Loaded, name: &str) -> Result<bool, DeployError> {
    let wanted = wanted_network(loaded);
    if wanted == NetworkKind::Shared {
        return Ok(false);
    }
    let Some(why) = network::missing() else { return Ok(true) };
    if wanted == NetworkKind::Separate {
        return Err(DeployError::Network { deployment: name.to_owned(), why });
    }
    match neighbours::other_home() {
        Some(home) => Err(DeployError::OpenToOthers { home, why }),
        None => Ok(false),
    }
}

async fn choose_in_containers(request: &Request<'_>, name: &str, dir: &Path) -> Result<Deployment, DeployError> {
    if let Some(user) = &request.options.user {
        let why =
            text!("в контейнерах пользователя определяют образы", "with containers, the images determine the user");
        return Err(DeployError::BadUser { user: user.clone(), why });
    }
    let engine = Engine::connect(&Address::from_env()?).await?;
    let mut placement = containers::choose(&engine, name, dir, request.options.publish_on).await?;
    if request.loaded.lab.file.topology.compose.is_some() {
        placement.project = containers::names::of_copy(name, &placement.owner);
    }
    let plan =
        topology::plan(request.loaded, &plan_options(&request.options, name, placement.block, PlanPlace::Docker))?;
    containers::check(&engine, &placement, &plan).await?;
    let nodes = containers::nodes(&engine, &placement, &plan, None).await?;
    Ok(assemble(request, name, dir, plan, nodes, Placement::Docker(placement)))
}

/// A plan with arbitrary paths and addresses, for purposes that do not depend on them.
pub fn sketch(loaded: &Loaded, port_offset: u16) -> Result<Plan, PlanError> {
    sketch_for(loaded, port_offset, BackendKind::Local)
}

/// Such a plan for a given backend.
pub fn sketch_for(loaded: &Loaded, port_offset: u16, backend: BackendKind) -> Result<Plan, PlanError> {
    let place = match backend {
        BackendKind::Docker => PlanPlace::Docker,
        BackendKind::Local | BackendKind::Attached => local_place(PathBuf::from("/"), &Programs::default()),
    };
    topology::sketch(loaded, port_offset, place)
}

/// Free addresses for a deployment, and the plan with them.
struct Site {
    block: [u8; 3],
    plan: Plan,
    /// The addresses at which this machine reaches the nodes, in the plan's order.
    addresses: Vec<Addresses>,
}

/// Finds the first free block of addresses, and creates the plan with it.
fn free_site(
    request: &Request<'_>,
    mut options: PlanOptions,
    own_network: bool,
    dir: &Path,
) -> Result<Site, DeployError> {
    let others = state::names(request.output);
    let others = others.iter().filter_map(|name| state::read(&dir.with_file_name(name)).ok().flatten());
    let used: Vec<_> = others.filter_map(|other| local::place_of(&other).ok().map(|other| other.block)).collect();
    let blocks: Vec<_> = addresses::candidates(addresses::Range::from_env()?, dir, Uid::effective().as_raw()).collect();
    let distances = if own_network { &addresses::DISTANCES[..] } else { &[0] };
    let mut last = None;
    for (distance, block) in distances.iter().flat_map(|distance| blocks.iter().map(move |block| (*distance, *block))) {
        if used.contains(&block) {
            continue;
        }
        options.block = address_of(inner_block(block, own_network));
        let plan = topology::plan(request.loaded, &options)?;
        let reached = |node: &NodePlan| match own_network {
            true => addresses::forwarded(node, block, distance),
            false => addresses::endpoints(node, block),
        };
        let addresses: Vec<_> = plan.nodes.iter().map(reached).collect();
        match addresses::taken(addresses.iter().flat_map(Addresses::all)) {
            None => return Ok(Site { block, plan, addresses }),
            Some(address) => last = Some(address),
        }
    }
    let address = last.unwrap_or_else(|| (address_of([127, 0, 0]), 0).into());
    Err(DeployError::NoAddresses { address, holder: addresses::held_by(address) })
}

/// Whether the lab cannot run as local processes, or cannot reach a verdict, without a network for its nodes.
pub fn needs_own_network(loaded: &Loaded) -> bool {
    wanted_network(loaded) == NetworkKind::Separate || loaded.lab.adds_isolation()
}

/// The network that the lab selects. Network faults, limited disks and a moving name need a separate one.
fn wanted_network(loaded: &Loaded) -> NetworkKind {
    let topology = &loaded.lab.file.topology;
    match loaded.lab.faults().any(FaultKind::is_of_network)
        || has_limited_disks(topology)
        || topology.moving_name().is_some()
    {
        true => NetworkKind::Separate,
        false => topology.network,
    }
}

/// The nodes' addresses in their own network.
fn inner_block(block: [u8; 3], own_network: bool) -> [u8; 3] {
    if own_network { network::block(block) } else { block }
}

fn address_of([a, b, c]: [u8; 3]) -> Ipv4Addr {
    Ipv4Addr::new(a, b, c, 0)
}

fn assemble(
    request: &Request<'_>,
    name: &str,
    dir: &Path,
    plan: Plan,
    nodes: Vec<DeployedNode>,
    placement: Placement,
) -> Deployment {
    Deployment {
        edits: Default::default(),
        format: STATE_FORMAT.to_owned(),
        name: name.to_owned(),
        dir: dir.to_owned(),
        lab_source: lasting(&request.loaded.source),
        lab_sha256: request.loaded.sha256.clone(),
        phase: Phase::Deploying,
        created: jiff::Timestamp::now().to_string(),
        ready_after_ms: None,
        nodes,
        options: request.options.clone(),
        placement,
        plan,
    }
}

/// The lab's source as an absolute path, so that later commands find it from any folder.
pub fn lasting(source: &str) -> String {
    let path = Path::new(source);
    let absolute = path.exists().then(|| std::path::absolute(path).ok()).flatten();
    absolute.map_or_else(|| source.to_owned(), |path| path.display().to_string())
}
