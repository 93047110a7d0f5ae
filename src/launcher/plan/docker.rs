//! The calls of `docker` that plans consist of.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use labrun_operation::launched::VOLUME;

use super::{Command, Kept, Planner, Purpose, Request, Stage};
use crate::call::{Call, Work};
use crate::computer::System;
use crate::containers::{Keeper, LABEL, Port, Role};
use crate::equipment::{ADDED_TO, Access, Equipment};
use crate::folders::{Seen, VIEW, Wanted};
use crate::inside::ENGINE_SOCKET;
use crate::script::{Arguments, Choice, Question, Step, words};
use crate::{PROGRAM, word};

/// With SELinux, a container could otherwise read no mounted folder. Other engines ignore the option.
pub(super) const UNLABELLED: &str = "label=disable";

impl Planner {
    fn encoded(&self, work: Work) -> String {
        word::encode(&Call { lang: self.lang, work })
    }

    /// The end of `docker run`. tini passes signals on, and reaps the processes that a lab leaves behind.
    pub(super) fn entry(&self, image: &str, work: Work) -> Arguments {
        words(["--pull", "never", "--entrypoint", "tini", image, "--", PROGRAM, &self.encoded(work)])
    }

    /// The end of `docker exec`.
    pub(super) fn entry_in(&self, container: &str, work: Work) -> Arguments {
        words([container, PROGRAM, &self.encoded(work)])
    }

    /// A container without folders and network, for work that only prints.
    pub(super) fn run_alone(&self, work: Work) -> Arguments {
        [words(["run", "--rm", "--network", "none"]), self.entry(&self.computer().image, work)].concat()
    }

    /// Prints a line on standard output.
    pub fn print(&mut self, line: String) {
        self.steps.push(Step::Command { arguments: self.run_alone(Work::Print(line)), container: None });
    }

    pub(super) fn mount(&self, path: &Path, target: &Path, is_read_only: bool) -> Arguments {
        let source = self.computer().own_path(path);
        let target = target.display().to_string();
        // cmd cannot pass the quotation marks that `--mount` needs for a comma. `--volume` cannot have a colon in a name,
        // but neither can Windows.
        if self.computer().system == System::Cmd {
            return words(["--volume", &format!("{source}:{target}{}", if is_read_only { ":ro" } else { "" })]);
        }
        let [source, target] = [source, target].map(|path| path.replace('"', "\"\""));
        let mode = if is_read_only { ",readonly" } else { "" };
        words(["--mount", &format!("type=bind,\"source={source}\",\"target={target}\"{mode}")])
    }

    /// Asks for the plan of the next stage, with the folders that are in sight now and those for the `missing` paths.
    pub(super) fn question(&self, stage: Stage, missing: &[Wanted]) -> Question {
        let slot_path = |slot: &str| Path::new(VIEW).join(slot);
        let mut request = Request { stage, offered: self.view.seen().to_vec(), ..self.request.clone() };
        let mut options = words(["run", "--rm", "--interactive", "--network", "none", "--security-opt", UNLABELLED]);
        for seen in &request.offered {
            options.extend(self.mount(&seen.path, &slot_path(&seen.slot), true));
        }

        let mut choices = Vec::new();
        for wanted in missing {
            let mut candidates = Vec::new();
            for (rank, (path, is_folder)) in wanted.candidates().into_iter().enumerate() {
                let slot = format!("{}-{rank}", request.searched.len());
                let mount = self.mount(path, &slot_path(&slot), true);
                candidates.push(Choice { path: self.computer().own_path(path), is_folder, mount });
                request.offered.push(Seen { path: path.to_owned(), slot });
            }
            choices.push(candidates);
            request.searched.push(wanted.path().to_owned());
        }
        Question { options, choices, call: self.entry(&self.computer().image, Work::Plan(Box::new(request))) }
    }

    /// The question that explains why a step has failed, and removes what was started in vain.
    pub(super) fn on_failure(&self, purpose: Purpose, keepers: &[Kept], command: &Command) -> Box<Question> {
        let stage = Stage::Failure { purpose, keepers: keepers.to_vec(), is_json: command.is_json, retry: None };
        Box::new(self.question(stage, &[]))
    }

    /// The image with these packages. A step builds it if it is missing or outdated.
    pub(super) fn image_with(&mut self, packages: &BTreeSet<String>, command: &Command) -> String {
        let image = self.computer().image.clone();
        if packages.is_empty() {
            return image;
        }
        let tag = format!("labrun-with-packages:{}", &word::digest(format!("{packages:?}").as_bytes())[..8]);
        let is_current = format!("label={ADDED_TO}={}", self.machine.image_id);
        self.steps.push(Step::Build {
            find: words(["images", "--quiet", "--filter", &is_current, &tag]),
            dockerfile: self.run_alone(Work::AddPackages { image, packages: packages.clone() }),
            build: words(["build", "--quiet", "--force-rm", "--tag", &tag, "-"]),
            on_failure: self.on_failure(Purpose::Packages(packages.clone()), &[], command),
        });
        tag
    }

    /// The options of a container that runs labrun itself.
    pub(super) fn equipped(&self, equipment: &Equipment, folders: &[PathBuf]) -> Arguments {
        // PostgreSQL needs more shared memory than Docker's 64 MB.
        let mut options = words(["--security-opt", UNLABELLED, "--shm-size", "1g"]);
        if equipment.access == Access::NetworkFaults {
            // Docker's profile for AppArmor forbids every mount, also one in the nodes' own namespace.
            options.extend(words(["--cap-add", "SYS_ADMIN", "--cap-add", "NET_ADMIN"]));
            options.extend(words(["--security-opt", "apparmor=unconfined"]));
        }
        if equipment.access.has_engine() {
            options.extend(words(["--volume", &format!("{}:{ENGINE_SOCKET}", self.engine_socket())]));
        }
        // The engine's objects are labelled with the name of the host, so it must not change between commands.
        let network =
            if equipment.access.has_host_network() { ["--network", "host"] } else { ["--hostname", "labrun"] };
        options.extend(words(network));
        options.extend(folders.iter().flat_map(|folder| self.mount(folder, folder, false)));
        options
    }

    /// The socket's path on the engine's machine. With Docker Desktop, the client's path is another one.
    fn engine_socket(&self) -> String {
        let computer = self.computer();
        let named = computer.variable("DOCKER_HOST").and_then(|host| host.strip_prefix("unix://"));
        match (computer.system, named, computer.variable("XDG_RUNTIME_DIR")) {
            (System::Linux, Some(path), _) if !path.contains("/.docker/desktop/") => path.to_owned(),
            (System::Linux, None, Some(runtime)) if self.machine.is_rootless => format!("{runtime}/docker.sock"),
            _ => ENGINE_SOCKET.to_owned(),
        }
    }

    /// The options that connect the command to the user's terminal and variables.
    pub(super) fn attached(&self, command: &Command) -> Arguments {
        let computer = self.computer();
        let terminals = computer.terminals();
        // A container's terminal joins both outputs, and cannot be fed from a file.
        let has_terminal = terminals.output
            && terminals.error
            && (terminals.input || !command.reads_input)
            && computer.docker_sees_terminal();
        // With input, Ctrl-C is a key for the container. Otherwise cmd would ask whether to end the batch file.
        let takes_keys = has_terminal && terminals.input && computer.system == System::Cmd;

        let mut options = Vec::new();
        if has_terminal {
            options.push("--tty".to_owned());
        }
        if command.reads_input || takes_keys {
            options.push("--interactive".to_owned());
        }
        // Without a value, Docker takes it from its environment, so no password is in a command line.
        options.extend(self.request.variables.union(&command.variables).flat_map(|name| words(["--env", name])));
        options
    }

    /// Runs the command in a new container, whose `options` end with its image and its work.
    pub(super) fn run_command(&mut self, command: &Command, options: Arguments) {
        let name = format!("labrun-command-{:08x}", self.machine.random as u32);
        let arguments = [words(["run", "--rm", "--name", &name]), self.attached(command), options].concat();
        self.steps.push(Step::Command { arguments, container: Some(name) });
    }

    pub(super) fn run_keeper(&self, name: &str, keeper: &Keeper, image: &str) -> Arguments {
        let mut arguments = detached(name, &Role::Keeper(keeper.clone()));
        // The keeper stops the nodes cleanly.
        arguments.extend(words(["--stop-timeout", "40", "--volume", &format!("{name}:{VOLUME}")]));
        arguments.extend(self.equipped(&keeper.equipment, &keeper.folders));
        if keeper.is_root_for_user {
            // The kernel hides the folders and namespaces of the processes that such a root starts.
            arguments.extend(words(["--cap-add", "SYS_PTRACE"]));
        }
        arguments.extend(self.entry(image, Work::Keep(keeper.clone())));
        arguments
    }

    /// Starts a relay that all users of the computer can connect to.
    pub(super) fn run_relay(&self, name: &str, keeper: &str, ports: &[Port]) -> Arguments {
        let mut arguments = relay(name, keeper, ports);
        arguments.extend(ports.iter().flat_map(publish));
        arguments.extend(self.entry(&self.computer().image, Work::Relay(ports.to_vec())));
        arguments
    }

    /// Whether a container can listen in the computer's own network, where the kernel knows the user of a connection.
    pub(super) fn can_refuse_other_users(&self) -> bool {
        self.computer().system == System::Linux && !self.machine.is_rootless && !self.machine.is_virtual
    }

    /// The people of this computer, if there are several and each of them could connect to a published port.
    pub fn people_at_ports(&self) -> &[String] {
        if self.can_refuse_other_users() { &[] } else { &self.computer().people }
    }

    /// The calls that start a relay for the ports of nodes, through which other users would get the user's folder. Behind
    /// `--publish`, all connections come from Docker, so only a relay that listens on the computer itself can refuse them.
    pub(super) fn run_private_relay(&self, name: &str, keeper: &str, ports: &[Port]) -> Vec<Arguments> {
        let computer = self.computer();
        if !self.can_refuse_other_users() {
            return vec![self.run_relay(name, keeper, ports)];
        }

        // A detached relay could not report a port that is in use, so Docker tries the ports first.
        let mut trial = words(["run", "--rm"]);
        trial.extend(ports.iter().flat_map(publish));
        trial.extend(words(["--pull", "never", "--entrypoint", "true", &computer.image]));

        let mut start = relay(name, keeper, ports);
        start.extend(words(["--network", "host"]));
        start.extend(self.entry(&computer.image, Work::PrivateRelay { ports: ports.to_vec(), uid: self.user().uid }));
        vec![trial, start]
    }
}

fn relay(name: &str, keeper: &str, ports: &[Port]) -> Arguments {
    let mut arguments = detached(name, &Role::Relay { keeper: keeper.to_owned(), ports: ports.to_vec() });
    arguments.extend(words(["--security-opt", UNLABELLED, "--volume", &format!("{keeper}:{VOLUME}:ro")]));
    arguments
}

fn detached(name: &str, role: &Role) -> Arguments {
    words(["run", "--detach", "--name", name, "--label", &format!("{LABEL}={}", word::encode(role))])
}

fn publish(port: &Port) -> Arguments {
    words(["--publish", &format!("{}:{}", port.outside, port.outside.port())])
}

pub(super) fn remove(container: &str) -> Arguments {
    words(["rm", "--force", container])
}
