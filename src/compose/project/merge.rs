//! Merges a service with the one that it overrides or extends (Compose specification, "Merge" and "extends").

use std::collections::{HashMap, HashSet};

use super::compose::{addresses, dockerfile_in};
use super::service::{Port, PortDirective, Service};
use crate::lab::diagnostic::File;
use crate::lab::yaml::{Entry, Node};

/// What a merge must know about a service besides its values.
#[derive(Debug, Clone, Default)]
pub struct Written {
    /// Whether it has `build.dockerfile_inline`.
    is_inline: bool,
    /// `build.dockerfile`, which is relative to the merged context.
    dockerfile: Option<String>,
    has_context: bool,
    has_replicas: bool,
    /// The fixed addresses, by network and key.
    addresses: HashMap<(String, &'static str), String>,
    /// Whether `configs` or `secrets` has a mount, by its target.
    pub(super) given: HashMap<String, &'static str>,
    /// The keys whose earlier values it discards. The empty path is the whole service.
    discarded: Vec<(Vec<String>, Tag)>,
}

/// Both tags discard the earlier value. `!reset` also discards the value that has the tag.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Tag {
    Reset,
    Override,
}

/// The keys that have a tag somewhere in a file. The tree has no tags, so they are read from the text.
pub(super) struct Tags<'a> {
    text: &'a str,
    by_key: HashMap<&'a str, Tag>,
}

impl<'a> Tags<'a> {
    pub(super) fn of(file: &'a File) -> Self {
        let mut by_key = HashMap::new();
        for (word, tag) in [("!reset", Tag::Reset), ("!override", Tag::Override)] {
            let keys = file.text.match_indices(word).filter_map(|(at, _)| file.text[..at].trim_end().strip_suffix(':'));
            by_key.extend(keys.filter_map(|key| key.rsplit([' ', '\n', '{', ',', '!']).next()).map(|key| (key, tag)));
        }
        Self { text: &file.text, by_key }
    }

    fn at(&self, entry: &Entry) -> Option<Tag> {
        let somewhere = *self.by_key.get(entry.key.as_str())?;
        // A key from an anchor has the location of the alias.
        if self.text.get(entry.key_span.clone()) != Some(&entry.key) {
            return Some(somewhere);
        }
        let value = self.text.get(entry.key_span.end..)?.strip_prefix(':')?.trim_start();
        value.starts_with("!reset").then_some(Tag::Reset).or(value.starts_with("!override").then_some(Tag::Override))
    }
}

impl Written {
    pub(super) fn of(service: &Entry, tags: &Tags<'_>) -> Written {
        let node = &service.value;
        let mut discarded = Vec::from_iter(tags.at(service).map(|tag| (Vec::new(), tag)));
        for entry in node.entries() {
            // A command replaces the earlier one even if it is empty.
            let is_command = ["command", "entrypoint"].contains(&entry.key.as_str());
            let tag = tags.at(entry).or(is_command.then_some(Tag::Override));
            discarded.extend(tag.map(|tag| (vec![entry.key.clone()], tag)));
            let inner = |inner: &Entry| Some((vec![entry.key.clone(), inner.key.clone()], tags.at(inner)?));
            discarded.extend(entry.value.entries().iter().filter_map(inner));
        }
        let of_network = |network: &Entry| {
            let name = network.key.clone();
            addresses(&network.value).map(move |(key, address)| ((name.clone(), key), address)).collect::<Vec<_>>()
        };
        Written {
            dockerfile: node.find(&["build", "dockerfile"]).and_then(Node::scalar),
            has_context: node.get("build").is_some_and(|build| build.get("context").unwrap_or(build).text().is_some()),
            is_inline: node.find(&["build", "dockerfile_inline"]).is_some(),
            has_replicas: node.find(&["deploy", "replicas"]).or(node.get("scale")).and_then(Node::scalar).is_some(),
            addresses: node
                .get("networks")
                .map(Node::entries)
                .unwrap_or_default()
                .iter()
                .flat_map(of_network)
                .collect(),
            given: HashMap::new(),
            discarded,
        }
    }

    /// Whether `!reset` removes the whole service.
    pub(super) fn is_removed(&self) -> bool {
        self.discarded.first().is_some_and(|(path, tag)| path.is_empty() && *tag == Tag::Reset)
    }
}

impl Service {
    /// The service without the values that have the tag `!reset`.
    pub(super) fn without_reset(mut self) -> Service {
        for (path, _) in self.written.discarded.clone().iter().filter(|(_, tag)| *tag == Tag::Reset) {
            self.discard(path);
        }
        self
    }

    fn discard(&mut self, path: &[String]) {
        match path.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["build"] => {
                (self.build, self.dockerfile, self.context, self.build_target) = (None, None, None, None);
                (self.written.dockerfile, self.written.has_context, self.written.is_inline) = (None, false, false);
                self.build_args.clear();
            }
            ["build", "args"] => self.build_args.clear(),
            ["build", "target"] => self.build_target = None,
            ["image"] => self.image = None,
            ["pull_policy"] => self.pull_policy = None,
            ["container_name"] => self.container_name = None,
            ["hostname"] => self.hostname = None,
            ["command"] => self.command.clear(),
            ["entrypoint"] => self.entrypoint = None,
            ["ports"] => self.ports.retain(|port| port.directive != PortDirective::Ports),
            ["expose"] => self.ports.retain(|port| port.directive != PortDirective::Expose),
            [key @ ("volumes" | "configs" | "secrets")] => {
                self.volumes.retain(|volume| *self.written.given.get(&volume.target).unwrap_or(&"volumes") != key);
            }
            ["environment"] => (self.environment, self.variables, self.from_shell) = Default::default(),
            ["environment", name] => {
                self.environment.shift_remove(name);
                self.variables.shift_remove(name);
                self.from_shell.shift_remove(name);
            }
            ["labels"] => self.labels.clear(),
            ["env_file"] => self.env_files.clear(),
            ["depends_on"] => self.depends_on.clear(),
            ["depends_on", name] => self.depends_on.retain(|need| need.service != name),
            ["networks"] => (self.networks, self.aliases, self.written.addresses) = Default::default(),
            ["networks", name] => {
                self.networks.retain(|network| network != name);
                self.discard_addresses(|(network, _)| network == name);
            }
            ["network_mode"] => self.network_mode = None,
            ["profiles"] => self.profiles.clear(),
            ["scale" | "deploy"] | ["deploy", "replicas"] => (self.replicas, self.written.has_replicas) = (1, false),
            ["user"] => self.user = None,
            ["working_dir"] => self.working_dir = None,
            ["restart"] => self.restart = None,
            ["healthcheck"] | ["healthcheck", "test"] => self.healthcheck = None,
            _ => {}
        }
    }

    fn discard_addresses(&mut self, is_it: impl Fn(&(String, &'static str)) -> bool) {
        let old: HashSet<_> = self.written.addresses.extract_if(|key, _| is_it(key)).map(|(_, old)| old).collect();
        self.aliases.retain(|alias| !old.contains(alias));
    }

    /// The service that extends this one, with its own settings.
    pub(super) fn extended_by(mut self, mut own: Service) -> Service {
        (self.name, self.at, self.extends) = (own.name.clone(), own.at.clone(), None);
        // The tags also apply to the same service in earlier files. One on the whole service applies only to that.
        let discarded = own.written.discarded.clone();
        own.written.discarded.retain(|(path, _)| !path.is_empty());
        self.apply(Service { extends: None, ..own });
        self.written.discarded = discarded;
        self
    }

    /// Applies the same service of an override file.
    pub(super) fn apply(&mut self, over: Service) {
        fn replace<T>(ours: &mut Option<T>, theirs: Option<T>) {
            if theirs.is_some() {
                *ours = theirs;
            }
        }
        if over.written.discarded.first().is_some_and(|(path, _)| path.is_empty()) {
            *self = over;
            return;
        }
        over.written.discarded.iter().for_each(|(path, _)| self.discard(path));
        if over.written.has_context || self.context.is_none() {
            self.context = over.context;
        }
        self.written.has_context |= over.written.has_context;
        replace(&mut self.written.dockerfile, over.written.dockerfile);
        if over.written.is_inline {
            (self.dockerfile, self.written.is_inline) = (over.dockerfile, true);
        } else if !self.written.is_inline {
            self.dockerfile =
                self.context.as_ref().map(|folder| dockerfile_in(folder, self.written.dockerfile.as_deref()));
        }
        replace(&mut self.build, over.build);
        replace(&mut self.image, over.image);
        replace(&mut self.pull_policy, over.pull_policy);
        replace(&mut self.container_name, over.container_name);
        replace(&mut self.hostname, over.hostname);
        replace(&mut self.network_mode, over.network_mode);
        replace(&mut self.extends, over.extends);
        replace(&mut self.user, over.user);
        replace(&mut self.working_dir, over.working_dir);
        replace(&mut self.restart, over.restart);
        replace(&mut self.build_target, over.build_target);
        replace(&mut self.healthcheck, over.healthcheck);
        if over.written.has_replicas {
            (self.replicas, self.written.has_replicas) = (over.replicas, true);
        }
        replace(&mut self.entrypoint, over.entrypoint);
        if !over.command.is_empty() {
            self.command = over.command;
        }
        self.build_args.extend(over.build_args);
        self.from_shell.retain(|name| !over.environment.contains_key(name));
        self.from_shell.extend(over.from_shell);
        self.environment.extend(over.environment);
        self.variables.extend(over.variables);
        self.labels.extend(over.labels);
        self.env_files.extend(over.env_files);
        let needed: HashSet<_> = over.depends_on.iter().map(|need| &need.service).collect();
        self.depends_on.retain(|need| !needed.contains(&need.service));
        self.depends_on.extend(over.depends_on);
        self.networks.extend(over.networks);
        self.shares_with.extend(over.shares_with);
        self.discard_addresses(|key| over.written.addresses.contains_key(key));
        self.written.addresses.extend(over.written.addresses);
        self.aliases.extend(over.aliases);
        self.other_hosts.extend(over.other_hosts);
        self.profiles.extend(over.profiles);
        // An entry that both files have is published once.
        let is_same = |a: &Port, b: &Port| (&a.host, &a.container, a.is_udp) == (&b.host, &b.container, b.is_udp);
        self.ports.retain(|port| !over.ports.iter().any(|other| is_same(port, other)));
        self.ports.extend(over.ports);
        // A volume with the same target replaces the first one.
        let targets: HashSet<_> = over.volumes.iter().map(|volume| volume.target.trim_end_matches('/')).collect();
        self.volumes.retain(|volume| !targets.contains(volume.target.trim_end_matches('/')));
        self.written.given.retain(|target, _| !targets.contains(target.as_str()));
        self.written.given.extend(over.written.given);
        self.volumes.extend(over.volumes);
    }
}
