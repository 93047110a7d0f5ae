//! How a command gets into a keeper, as whom it runs, and how its page gets out.

use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use labrun_operation::launched::{self, Launched, Page, VOLUME};

use super::docker::{UNLABELLED, remove};
use super::{Command, Kept, Planner, Purpose, Session};
use crate::call::{Invocation, Work};
use crate::computer::{System, User};
use crate::containers::Port;
use crate::script::{Step, words};

/// The ports for the live page. Linux and Windows give higher ones to clients, and Windows reserves some of those.
const PAGE_PORTS: Range<u16> = 20_000..21_000;

impl Planner {
    /// Runs the command in the keeper.
    pub(super) fn enter(&mut self, command: &Command, kept: &Kept, session: Session) {
        let page = match session {
            Session::Page(address) => Some(self.page(address)),
            Session::None | Session::Background => None,
        };
        let page_relay = page.map(|page| self.publish_page(command, kept, page));

        let target = (PathBuf::from(VOLUME), self.invocation(command, page));
        let work = Work::Enter { targets: vec![target], joins_lists: false };
        if command.is_brief {
            // This is faster than a new container, but Docker passes no signals on.
            let arguments = [words(["exec"]), self.attached(command), self.entry_in(&kept.name, work)].concat();
            self.steps.push(Step::Command { arguments, container: None });
        } else {
            let volume = format!("{}:{VOLUME}:ro", kept.name);
            let options = words(["--network", "none", "--security-opt", UNLABELLED, "--volume", &volume]);
            self.run_command(command, [options, self.entry(&self.computer().image, work)].concat());
        }
        self.steps.extend(page_relay.map(|relay| Step::Attempt(remove(&relay))));
    }

    /// The two ports differ, because a keeper may share the network of the computer.
    fn page(&self, mut outside: SocketAddr) -> Page {
        let number = (self.machine.random % PAGE_PORTS.len() as u64) as u16 & !1;
        if outside.port() == 0 {
            outside.set_port(PAGE_PORTS.start + number);
        }
        Page { outside, inside: (Ipv4Addr::LOCALHOST, PAGE_PORTS.start + number + 1).into() }
    }

    /// Returns the name of the page's relay.
    fn publish_page(&mut self, command: &Command, kept: &Kept, page: Page) -> String {
        let name = format!("{}-page-{}", kept.name, page.inside.port());
        let ports = vec![Port { outside: page.outside, inside: page.inside, node: None }];
        let relay = self.run_relay(&name, &kept.name, &ports);
        let on_failure = self.on_failure(Purpose::Ports(ports), std::slice::from_ref(kept), command);
        self.steps.push(Step::Prepare(relay, on_failure));

        let computer = self.computer();
        let has_screen = computer.system == System::Mac
            || ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| computer.variable(name).is_some());
        if let (true, Some(link)) = (has_screen, &command.page_link) {
            self.steps.push(Step::OpenWhenWritten(computer.own_path(link)));
        }
        name
    }

    pub(super) fn invocation(&self, command: &Command, page: Option<Page>) -> Invocation {
        let launched = Launched { page, ..self.computer().launched() };
        let mut environment = command.environment.clone();
        environment.insert(launched::VARIABLE.to_owned(), launched.to_value());
        environment.insert("LABRUN_LANG".to_owned(), self.lang.code().to_owned());
        Invocation {
            arguments: command.arguments.clone(),
            folder: self.computer().folder.clone(),
            environment,
            home_files: command.home_files.clone(),
        }
    }

    /// Who has to write the files so that they belong to the user.
    pub(super) fn user(&self) -> User {
        let computer = self.computer();
        let alone = |uid, gid| User { uid, gid, groups: Vec::new() };
        let user = computer.user.clone().unwrap_or(alone(0, 0));

        // A rootless engine shows its user as root.
        if self.machine.is_rootless {
            return alone(0, 0);
        }
        // Without the group `docker`, the launcher needs sudo.
        let number = |name: &str| computer.variable(name)?.parse().ok();
        if let (0, Some(uid), Some(gid)) = (user.uid, number("SUDO_UID"), number("SUDO_GID")) {
            return alone(uid, gid);
        }
        // Docker Desktop shows the user's own folder with another owner.
        match self.view.locate(&computer.folder).and_then(|folder| folder.metadata().ok()) {
            Some(folder) if computer.owns_folder && folder.uid() != user.uid => alone(folder.uid(), folder.gid()),
            _ => user,
        }
    }
}
