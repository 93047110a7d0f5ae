//! Why a node has to restart, and what that costs. Every restart of an edit is planned here, also one that is found necessary
//! only while the edit runs.

use labrun_lab::kinds::haproxy::MASTER_MODE;
use labrun_lab::kinds::{Argument, Process};
use labrun_lab::{Text, locale, text};
use labrun_topology::{ContainerPlan, NodePlan, Plan, Service};
use serde::Serialize;
use serde_json::Value;

use super::Obstacle;
use super::settings::{agent_config, changed_paths, files};
use super::store;

/// The sections of an agent's file that need no restart of the agent.
const RELOADED: [&str; 5] = ["bootstrap", "postgresql", "tags", "log", "ctl"];

/// Why a node restarts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cause {
    /// It has to learn the new servers of its store.
    StoreServers,
    /// It listens on other ports, or publishes other ones.
    Ports,
    /// Its container comes from another image.
    Image,
    /// Its variables differ.
    Environment,
    /// It has other volumes.
    Volumes,
    /// It runs another command, or runs it differently.
    Command,
    /// Its program cannot read its files again while it runs.
    Files,
    /// Its agent reads this section of its file only when it starts.
    Section(String),
    /// It has to trust the authority of a new certificate.
    Certificates,
    /// An earlier edit was interrupted while it changed this node.
    Unfinished,
    /// It was asked to reload, and does not show the result.
    FailedReload,
    /// PgBouncer reads this setting only when it starts.
    Setting(String),
    /// It has started without a published port that another node still had.
    ReleasedPort,
}

impl Cause {
    pub fn text(&self) -> Text {
        match self {
            Cause::StoreServers => text!("в хранилище появились новые серверы", "the store has new servers"),
            Cause::Ports => text!("изменились его порты", "its ports have changed"),
            Cause::Image => text!("изменился его образ", "its image has changed"),
            Cause::Environment => text!("изменились его переменные", "its variables have changed"),
            Cause::Volumes => text!("изменились его тома", "its volumes have changed"),
            Cause::Command => text!("изменилась команда его запуска", "the command that starts it has changed"),
            Cause::Files => {
                text!("его файлы изменились, а перечитать их он не может", "it cannot reload its changed files")
            }
            Cause::Section(section) => text!(
                "раздел `{section}` агент читает только при запуске",
                "its agent reads the section `{section}` only when it starts"
            ),
            Cause::Certificates => text!("он должен доверять новым сертификатам", "it has to trust new certificates"),
            Cause::Unfinished => {
                text!("прошлая правка не закончила его менять", "an earlier edit has not finished changing it")
            }
            Cause::FailedReload => text!("он не подтвердил, что перечитал файлы", "it has not confirmed the reload"),
            Cause::Setting(name) => {
                text!("настройку `{name}` он читает только при запуске", "it reads `{name}` only when it starts")
            }
            Cause::ReleasedPort => {
                text!("освободился порт, который он публикует", "a port that it publishes has become free")
            }
        }
    }
}

/// A restart of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Restart {
    /// The node.
    pub node: String,
    /// Why it restarts.
    #[serde(serialize_with = "locale::in_english")]
    pub reason: Text,
    /// What the user loses by it.
    #[serde(serialize_with = "locale::list_in_english")]
    pub costs: Vec<Text>,
}

impl Restart {
    /// Plans the restart of the node `old`, unless that would lose data.
    pub fn plan(old: &NodePlan, cause: &Cause) -> Result<Restart, Obstacle> {
        check_disk(old)?;

        let mut costs = vec![text!("его соединения закроются", "its connections close")];
        if old.container.is_some() {
            costs.push(text!("его файлы вне томов пропадут", "its files outside volumes are lost"));
        }
        if old.service.is_plain() {
            costs.push(text!(
                "если он основной, запись остановится до его запуска",
                "if it is the primary, writes pause until it is back"
            ));
        } else if old.service.member().is_some() {
            costs.push(match cause {
                Cause::StoreServers => text!(
                    "если он лидер, то им и останется, а запись остановится до его запуска",
                    "if it leads, it stays the leader, and writes pause until it is back"
                ),
                _ => text!("если он лидер, запись ненадолго остановится", "if it leads, writes pause briefly"),
            });
        } else if matches!(old.service, Service::Zookeeper { .. }) && *cause == Cause::StoreServers {
            costs.push(text!(
                "если хранилище не ответит за `retry_timeout`, запись остановится до его возвращения",
                "if the store is away for longer than `retry_timeout`, writes pause until it is back"
            ));
        }
        Ok(Restart { node: old.name.clone(), reason: cause.text(), costs })
    }

    /// The reason and the costs, to follow the node's name.
    pub fn details(&self) -> Text {
        let costs = Text::join(&self.costs, "; ");
        text!("потому что {}: {costs}", "because {}: {costs}", self.reason)
    }
}

/// A limited disk of a container is in memory, and ends with the container's processes.
pub fn check_disk(node: &NodePlan) -> Result<(), Obstacle> {
    if node.disk_mib.is_none() || node.container.is_none() {
        return Ok(());
    }
    let name = &node.name;
    Err(Obstacle::permanent(text!(
        "topology.nodes.{name}: перезапуск контейнера очистил бы его ограниченный диск",
        "topology.nodes.{name}: a restart of its container would empty its limited disk"
    )))
}

/// Why the node cannot get its new plan by a reload, if it cannot.
pub fn cause((deployed, old): (&Plan, &NodePlan), (wanted, new): (&Plan, &NodePlan)) -> Option<Cause> {
    let found = changed_start((deployed, old), (wanted, new))
        .or_else(|| if files(old) == files(new) { None } else { unreloadable(old, new) })?;

    // The list of servers is in a file, a variable or an argument, depending on the program.
    let may_name_servers = match &found {
        Cause::Section(section) => ["etcd3", "zookeeper"].contains(&section.as_str()),
        Cause::Files | Cause::Environment | Cause::Command => old.service.dcs().is_some(),
        _ => false,
    };
    let has_new_servers = store::servers(wanted, new).len() > store::servers(deployed, old).len();
    Some(if may_name_servers && has_new_servers { Cause::StoreServers } else { found })
}

/// What differs besides the contents of the node's files.
fn changed_start((deployed, old): (&Plan, &NodePlan), (wanted, new): (&Plan, &NodePlan)) -> Option<Cause> {
    if old.ports() != new.ports() || old.publish != new.publish {
        return Some(Cause::Ports);
    }
    if recipe(deployed, old) != recipe(wanted, new) {
        return Some(Cause::Image);
    }

    if let (Some(before), Some(after)) = (&old.container, &new.container) {
        let without_files = |container: &ContainerPlan| ContainerPlan { files: Vec::new(), ..container.clone() };
        if before.image != after.image {
            return Some(Cause::Image);
        } else if before.environment != after.environment {
            return Some(Cause::Environment);
        } else if before.volumes != after.volumes {
            return Some(Cause::Volumes);
        } else if without_files(before) != without_files(after) {
            return Some(Cause::Command);
        }
    }
    // The oldest state files have no processes.
    if let (Some(before), Some(after)) = (without_master_mode(old), without_master_mode(new)) {
        if before.environment != after.environment {
            return Some(Cause::Environment);
        } else if before.volumes != after.volumes {
            return Some(Cause::Volumes);
        } else if before != after {
            return Some(Cause::Command);
        }
    }

    if old.service != new.service || old.stop_signal != new.stop_signal {
        return Some(Cause::Command);
    }
    (!files(old).keys().eq(files(new).keys())).then_some(Cause::Files)
}

/// The process without the option that released versions did not give HAProxy. That alone is no reason for a restart.
pub fn without_master_mode(node: &NodePlan) -> Option<Process> {
    let mut process = node.process.clone()?;
    if matches!(node.service, Service::Haproxy { .. }) {
        process.command.retain(|word| *word != Argument::from(MASTER_MODE));
    }
    Some(process)
}

/// How the node's image is built, apart from the files of the PostgreSQL nodes that share it.
fn recipe(plan: &Plan, node: &NodePlan) -> Option<Value> {
    let name = &node.container.as_ref()?.image;
    let image = plan.images.iter().find(|image| image.name == *name)?;
    let (dockerfile, others) = image.files.split_first()?;
    let is_shared = |word: &&str| image.agent.is_some() && others.iter().any(|file| file.path == *word);
    let own_words = dockerfile.content.split(' ').filter(|word| !is_shared(word));
    Some(own_words.chain(image.folder.iter().map(|folder| folder.fingerprint.as_str())).collect())
}

/// Whether the node's program can read its files again while it runs.
pub fn reloads(node: &NodePlan) -> bool {
    let has_word = |word: Argument| node.process.as_ref().is_some_and(|process| process.command.contains(&word));
    let is_routed =
        has_word(Argument::Agent) || node.container.as_ref().is_some_and(|container| container.agent.is_some());
    match node.service {
        Service::Postgres { .. } => true,
        Service::Haproxy { .. } => !is_routed && (node.container.is_some() || has_word(MASTER_MODE.into())),
        Service::Pgbouncer { .. } => !is_routed,
        Service::Zookeeper { .. } | Service::Etcd { .. } | Service::Dns { .. } | Service::Generic { .. } => false,
    }
}

/// Why the new contents of its files need a restart, if they do.
fn unreloadable(old: &NodePlan, new: &NodePlan) -> Option<Cause> {
    if store::differs_only_in_first_members(old, new) {
        return None;
    }
    if !reloads(old) {
        return Some(Cause::Files);
    }
    let sections =
        changed_paths(&agent_config(old), &agent_config(new)).into_iter().filter_map(|path| path.into_iter().next());
    sections.into_iter().find(|section| !RELOADED.contains(&section.as_str())).map(Cause::Section)
}
