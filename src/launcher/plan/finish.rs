//! The ports of a keeper, and what is left to do after a command or a failed step.

use labrun_deploy::{DeployError, Deployment, Placement, port_owner};
use labrun_lab::text;

use super::docker::remove;
use super::{Kept, Planner, Purpose, Stage};
use crate::call::Work;
use crate::containers::{Container, Port, State};
use crate::script::{Arguments, Step, words};
use crate::{LauncherError, word};

/// The ports that the keeper of a deployment has to publish. The engine itself publishes those of nodes in containers.
pub(super) fn published_ports(deployment: &Deployment) -> Vec<Port> {
    if !matches!(deployment.placement, Placement::Local(_)) {
        return Vec::new();
    }
    let mut ports = Vec::new();
    for node in &deployment.nodes {
        ports.extend(node.published.iter().map(|(port, _)| Port::published(&node.name, *port)));
        if let (Some(port), Some(inside)) = (deployment.extra_statistics_port(node), node.side) {
            ports.push(Port { inside, ..Port::published(&node.name, port) });
        }
    }
    ports
}

impl Planner {
    fn relays(&self, keeper: &str) -> Vec<(Container, Vec<Port>)> {
        let with_ports = |container: &Container| Some((container.clone(), container.ports_for(keeper)?.to_vec()));
        self.containers.iter().filter_map(with_ports).collect()
    }

    fn remove_relay(&mut self, name: &str) {
        self.containers.retain(|container| container.name != name);
        self.steps.push(Step::Attempt(remove(name)));
    }

    /// Removes the relays that do not run, and returns the calls that publish those of the `ports` that no other relay has.
    pub(super) fn relay_for_missing(&mut self, keeper: &str, ports: &[Port]) -> Vec<Arguments> {
        let mut missing = ports.to_vec();
        for (relay, published) in self.relays(keeper) {
            if relay.state == State::Running {
                missing.retain(|port| published.iter().all(|other| other.outside != port.outside));
            } else {
                self.remove_relay(&relay.name);
            }
        }
        if missing.is_empty() {
            return Vec::new();
        }
        let name = format!("{keeper}-ports-{}", &word::digest(word::encode(&missing).as_bytes())[..4]);
        self.run_private_relay(&name, keeper, &missing)
    }

    /// Makes the ports match the deployments as they are now, and removes the keepers that have nothing left.
    pub fn finish(&mut self, keepers: &[Kept]) {
        for kept in keepers {
            match self.stored(&kept.dir) {
                Some(deployment) => self.publish_only(&kept.name, &published_ports(&deployment)),
                None => self.remove_if_unused(&kept.name),
            }
        }
    }

    fn publish_only(&mut self, keeper: &str, ports: &[Port]) {
        let is_needed = |port: &Port| port.node.is_none() || ports.contains(port);
        for (relay, published) in self.relays(keeper) {
            if !published.iter().all(is_needed) {
                self.remove_relay(&relay.name);
            }
        }
        for call in self.relay_for_missing(keeper, ports) {
            self.steps.push(Step::Attempt(call));
        }
    }

    /// A missing state file is no reason to delete data, so the keeper itself says whether its volume is empty.
    fn remove_if_unused(&mut self, keeper: &str) {
        let mut containers = remove(keeper);
        containers.extend(self.relays(keeper).into_iter().map(|(relay, _)| relay.name));
        let is_unused = [words(["exec"]), self.entry_in(keeper, Work::IsUnused)].concat();
        self.steps.push(Step::IfSucceeds(is_unused, vec![containers, words(["volume", "rm", keeper])]));
    }

    /// Why a step with this purpose has failed, according to Docker's message.
    pub fn failure(&self, purpose: &Purpose) -> LauncherError {
        let what = match purpose {
            Purpose::Keeper => text!("запустить контейнер развёртывания", "start the deployment's container"),
            // flock prints nothing if the lock is held.
            Purpose::Idle(name) if self.message.is_empty() => {
                return DeployError::Locked { deployment: name.clone(), holder: None }.into();
            }
            Purpose::Idle(_) => text!("опросить контейнер развёртывания", "ask the deployment's container"),
            Purpose::Folder(folder) => text!("создать папку {}", "create the folder {}", folder.display()),
            Purpose::Packages(packages) => {
                let names = Vec::from_iter(packages.iter().map(String::as_str)).join(", ");
                return LauncherError::Unsupported {
                    why: text!(
                        "не удалось добавить в образ пакеты: {names}",
                        "cannot add these packages to the image: {names}"
                    ),
                    remedy: text!(
                        "причина — в сообщении Docker выше; пакеты скачиваются из Debian 12",
                        "Docker's message above has the reason; the packages are downloaded from Debian 12"
                    ),
                };
            }
            Purpose::Ports(ports) => match ports.iter().find(|port| names_port(&self.message, port)) {
                Some(port) => return self.taken(port),
                None => text!("опубликовать порты", "publish the ports"),
            },
        };
        LauncherError::Failed { what, why: self.message.clone() }
    }

    /// Plans the command again with the next ports, if `error` is about a port that is in use. False if it does not.
    pub fn retry_with_other_ports(&mut self, error: &LauncherError, arguments: Vec<String>) -> bool {
        let LauncherError::Deploy(error) = error else { return false };
        let Some((offset, note)) = port_owner::next_offset(error, self.request.port_offset) else { return false };
        self.request.port_offset = offset;
        self.notes.push(note);
        self.steps.push(Step::Ask(self.question(Stage::Command(arguments), &[])));
        true
    }

    fn taken(&self, port: &Port) -> LauncherError {
        let number = port.outside.port();
        let Some(node) = port.node.clone() else {
            return LauncherError::Unsupported {
                why: text!("порт {number} для страницы уже занят", "port {number} for the page is already in use"),
                remedy: text!("выберите другой: --port НОМЕР", "choose another one: --port NUMBER"),
            };
        };

        let has_port = |keeper: &&Container| {
            let relays = self.relays(&keeper.name);
            let mut running = relays.iter().filter(|(relay, _)| relay.state == State::Running);
            running.any(|(_, ports)| ports.iter().any(|other| other.outside == port.outside))
        };
        let owner = self.containers.iter().find(has_port).and_then(Container::keeper).map(|keeper| keeper.dir.clone());
        let holder = owner.as_deref().map(port_owner::held_by).unwrap_or_default();
        DeployError::PortTaken { port: number, node, holder, owner }.into()
    }
}

/// Every engine names the port that it cannot listen on, in its own words. The address before it can be that of the holder.
fn names_port(message: &str, port: &Port) -> bool {
    let address = format!(":{}", port.outside.port());
    let mut rests = message.match_indices(&address).map(|(at, _)| &message[at + address.len()..]);
    rests.any(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()))
}

#[cfg(test)]
#[test]
fn the_port_is_found_in_the_messages_of_each_engine() {
    for message in [
        "Bind for 127.0.0.1:5000 failed: port is already allocated.",
        "Bind for 0.0.0.0:5000 failed: port is already allocated",
        "cannot listen on the TCP port: listen tcp4 :5000: bind: address already in use",
        "Error starting userland proxy: listen tcp4 127.0.0.1:5000: bind: address already in use.",
        "failed to bind host port for 127.0.0.1:5000:172.17.0.2:5000/tcp: address already in use",
        "Ports are not available: exposing port TCP 127.0.0.1:5000 -> 0.0.0.0:0",
    ] {
        assert_eq!(
            [5000, 500].map(|port| names_port(message, &Port::published("a", port))),
            [true, false],
            "{message}"
        );
    }
}
