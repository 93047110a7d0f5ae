//! Which service of the project becomes which node of the deployment.

use std::net::Ipv4Addr;

use labrun_lab::diagnostic::listed;
use labrun_lab::secrets::distinctive;
use labrun_lab::text;
use labrun_topology::{ComposePlan, MAX_NODES, NodePlan, Plan, Service, node_address};

use super::ProjectError;
use super::resolved::Project;

/// One container of the copy.
#[derive(Debug, Clone)]
pub struct Member {
    /// Its service in the project.
    pub service: String,
    /// Its service in the copy, where each one has a single container.
    pub name: String,
    pub node: String,
    pub address: Ipv4Addr,
    pub role: Role,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// A PostgreSQL node, made from the replaced service.
    Server,
    /// A node of the lab, which must keep running.
    Named,
    /// It must end before the checks begin.
    Job,
    /// It may turn out to be a job or a worker.
    Other,
}

/// The name of a service's node. Compose allows more characters than a lab.
pub fn node_name(service: &str) -> String {
    service.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "-").trim_matches('-').to_owned()
}

/// `name`, or else that with the first free number.
pub fn free_name(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let numbered = (2..).map(|number| format!("{name}-{number}"));
    std::iter::once(name.to_owned()).chain(numbered).find(|name| !is_taken(name)).unwrap_or_default()
}

/// The members: first the PostgreSQL nodes in the order in which they start, then the other services.
pub fn assign(
    project: &Project,
    compose: &ComposePlan,
    plan: &Plan,
    block: [u8; 3],
) -> Result<Vec<Member>, ProjectError> {
    check_names(project, compose, plan)?;
    let lab = &compose.project;

    let mut members = Vec::new();
    for node in plan.waves.iter().flatten().filter_map(|name| plan.node(name)) {
        if matches!(node.service, Service::Postgres { .. }) {
            let name = node.name.clone();
            members.push(Member {
                service: lab.replace.clone(),
                node: name.clone(),
                name,
                address: node.address,
                role: Role::Server,
            });
        }
    }

    let block = Ipv4Addr::new(block[0], block[1], block[2], 0);
    let mut addresses = (plan.nodes.len()..MAX_NODES).map(|index| node_address(block, index));
    for service in started(project, compose) {
        let is_job = lab.jobs.contains(service) || project.waits_for_end_of(service);
        for replica in 0..project.services[service].replicas() {
            let is_in_copy =
                |name: &str| members.iter().any(|member: &Member| member.name == name || member.node == name);
            if let Some(named) =
                plan.node(&node_name(service)).filter(|node| stands_for_service(node) && !is_in_copy(&node.name))
            {
                let (node, address) = (named.name.clone(), named.address);
                members.push(Member {
                    service: service.clone(),
                    name: service.clone(),
                    node,
                    address,
                    role: Role::Named,
                });
                continue;
            }

            let is_other_service = |name: &str| name != service && project.services.contains_key(name);
            let node = free_name(&node_name(service), |name| {
                plan.node(name).is_some() || is_in_copy(name) || is_other_service(name)
            });
            members.push(Member {
                service: service.clone(),
                name: if replica == 0 { service.clone() } else { node.clone() },
                node,
                address: addresses.next().ok_or_else(too_many)?,
                role: if is_job { Role::Job } else { Role::Other },
            });
        }
    }

    match plan.nodes.iter().find(|node| stands_for_service(node) && members.iter().all(|it| it.node != node.name)) {
        Some(node) => Err(no_service(&node.name, started(project, compose))),
        None => Ok(members),
    }
}

/// The services that run in the copy as they are.
fn started<'p>(project: &'p Project, compose: &'p ComposePlan) -> impl Iterator<Item = &'p String> {
    project.services.keys().filter(|name| **name != compose.project.replace && !compose.project.without.contains(name))
}

fn stands_for_service(node: &NodePlan) -> bool {
    node.container.is_none() && matches!(node.service, Service::Generic { .. })
}

fn check_names(project: &Project, compose: &ComposePlan, plan: &Plan) -> Result<(), ProjectError> {
    let lab = &compose.project;
    for name in std::iter::once(&lab.replace).chain(&lab.without).chain(&lab.jobs) {
        if !project.services.contains_key(name) {
            return Err(no_service(name, project.services.keys()));
        }
    }

    for service in started(project, compose) {
        if project.services[service].network_mode == Some(format!("service:{}", lab.replace)) {
            return Err(ProjectError::Mismatch {
                why: text!(
                    "{service} работает в сети сервиса {}, а у кластера несколько адресов",
                    "{service} shares the network of {}, but a cluster has several addresses",
                    lab.replace
                ),
                help: text!(
                    "подключайтесь к базе данных по имени или добавьте {service} в `compose.without`",
                    "connect to the database by its name, or add {service} to `compose.without`"
                ),
            });
        }
    }

    // The engine would give the name of such a node two addresses.
    for service in started(project, compose).chain([&lab.replace]) {
        let is_own =
            |node: &NodePlan| stands_for_service(node) || (*service == lab.replace && node.name == compose.entry);
        if let Some(node) =
            project.names_of(service).iter().filter_map(|name| plan.node(name)).find(|node| !is_own(node))
        {
            let name = &node.name;
            return Err(ProjectError::Mismatch {
                why: text!(
                    "`{name}` — имя и узла лабораторной, и сервиса {service} в проекте",
                    "`{name}` names both a node of the lab and the project's service {service}"
                ),
                help: text!("переименуйте узел в lab.yaml", "rename the node in lab.yaml"),
            });
        }
    }
    Ok(())
}

pub fn no_service<'n>(name: &str, services: impl Iterator<Item = &'n String>) -> ProjectError {
    let services = listed(services.map(String::as_str));
    ProjectError::Mismatch {
        why: text!("в копии проекта нет сервиса `{name}`", "the copy of the project has no service `{name}`"),
        help: text!("исправьте имя в lab.yaml; есть: {services}", "correct the name in lab.yaml; there are {services}"),
    }
}

fn too_many() -> ProjectError {
    ProjectError::Mismatch {
        why: text!(
            "в копии проекта было бы больше {MAX_NODES} контейнеров",
            "the copy of the project would have more than {MAX_NODES} containers"
        ),
        help: text!(
            "перечислите ненужные сервисы в `compose.without`",
            "list the services that are not needed in `compose.without`"
        ),
    }
}

/// Adds the nodes that the lab does not name, the names of the replaced service, and the project's secrets.
pub fn add_to_plan(members: &[Member], project: &Project, compose: &ComposePlan, plan: &mut Plan) {
    let mut wave = Vec::new();
    for member in members.iter().filter(|member| matches!(member.role, Role::Job | Role::Other)) {
        let service =
            Service::Generic { kind: "service".to_owned(), program: member.service.clone(), ports: Default::default() };
        plan.nodes.push(NodePlan::new(&member.node, member.address, service));
        wave.push(member.node.clone());
    }
    plan.waves.push(wave);
    for node in &mut plan.nodes {
        let member = members.iter().find(|member| member.node == node.name && member.role != Role::Server);
        node.compose_service = member.map(|member| member.name.clone());
    }

    let replaced = &compose.project.replace;
    if let Some(entry) = plan.nodes.iter_mut().find(|node| node.name == compose.entry)
        && let Some(container) = &mut entry.container
    {
        let names = project.names_of(replaced).into_iter().filter(|name| *name != compose.entry);
        match entry.service {
            Service::Dns { .. } => container.command.extend(names.map(|name| format!("--name={name}"))),
            _ => container.aliases.extend(names),
        }
    }

    let mut words: Vec<String> =
        project.services.keys().chain(plan.nodes.iter().map(|node| &node.name)).cloned().collect();
    words.extend(["POSTGRES_USER", "POSTGRES_DB"].iter().filter_map(|name| project.services[replaced].variable(name)));
    plan.secrets.extend(distinctive(project.secret_values(), &words));
    plan.secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
}
