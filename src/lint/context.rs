//! What the rules get: the parsed project, and the parts of it whose settings are known. `notes` names the other parts.

use std::collections::{HashMap, HashSet};
use std::ops::Deref;
use std::sync::Arc;

use labrun_compose::base::{Base, Product};
use labrun_compose::haproxy::Haproxy;
use labrun_compose::member::Member;
use labrun_compose::project::{Dockerfile, Service, is_open};
use labrun_compose::runs::base_name;
use labrun_compose::{Kind, Submission, spilo};
use labrun_yaml::diagnostic::{Code, File};
use labrun_yaml::{Entry, Node};

use crate::problem::Problem;
use crate::routes::Route;
use crate::{Expected, copied_service, facts, routes, syntax};

/// Returns the programs that use these ports of this machine. It takes them all at once, because it is slow.
pub type PortHolders<'a> = &'a dyn Fn(&[u16]) -> HashMap<u16, String>;

pub(crate) struct Context<'a> {
    submission: &'a Submission,
    /// What the lab needs, if the project is checked for one.
    pub lab: Option<&'a Expected>,
    pub holders: PortHolders<'a>,
    /// Whether the compose files have a valid form. Otherwise, it is unknown what their services were meant to have.
    pub is_understood: bool,
    /// The nodes that get their settings as they are written.
    pub nodes: Vec<&'a Member>,
    /// The mistake of a service that starts another node's file. It is not among `nodes`.
    pub copied_service: Option<Problem>,
    /// The configurations that HAProxy gets as they are written.
    pub proxy_files: Vec<(&'a Haproxy, Option<&'a Service>)>,
    /// Their pools that lead to PostgreSQL.
    pub routes: Vec<Route<'a>>,
}

impl Deref for Context<'_> {
    type Target = Submission;

    fn deref(&self) -> &Submission {
        self.submission
    }
}

impl<'a> Context<'a> {
    pub fn new(submission: &'a Submission, lab: Option<&'a Expected>, holders: PortHolders<'a>) -> Self {
        let has_only_files = submission.compose.is_none()
            && submission.other_compose_files.is_empty()
            && !submission.has_broken_compose_file();
        let is_understood = has_only_files
            || (submission.compose.is_some()
                && !syntax::compose::rejections(submission).iter().any(Problem::is_certain));
        let guessed = submission.guessed_files();
        let is_used = |file: &File| !guessed.contains(file.name.as_str());
        let is_unchanged =
            |service: &Option<Service>| service.as_ref().map_or(has_only_files, |own| !own.startup.may_write_files());
        let proxies =
            submission.proxies.iter().filter(|(haproxy, service)| is_used(&haproxy.file) && is_unchanged(service));
        let proxy_files = proxies.map(|(haproxy, service)| (haproxy, service.as_ref())).collect();
        let mut context = Self {
            submission,
            lab,
            holders,
            is_understood,
            nodes: Vec::new(),
            copied_service: None,
            proxy_files,
            routes: Vec::new(),
        };
        if context.is_cluster() {
            context.nodes = submission
                .members
                .iter()
                .filter(|member| member.unknown().is_none() && is_used(&member.file))
                .collect();
            context.copied_service = copied_service::extract(submission, &mut context.nodes);
            context.routes = routes::of(submission, &context.proxy_files);
        }
        context
    }

    /// The version of HAProxy in the image of a service.
    pub fn haproxy_version(&self, service: Option<&Service>) -> Option<(u32, u32)> {
        let base = self.base(service?).filter(|base| base.product == Product::Haproxy)?;
        let latest = ["latest", "alpine"].contains(&base.tag.as_str()).then_some(facts::LATEST_HAPROXY.value);
        base.version().map(|(major, minor)| (major, minor.unwrap_or(u32::MAX))).or(latest)
    }

    /// Whether the rules for a cluster with Patroni apply.
    pub fn is_cluster(&self) -> bool {
        self.is_understood && self.lab.is_none_or(|lab| lab.has_patroni)
    }

    /// The compose file, if it must have the whole cluster and it is known what each of its services runs.
    pub fn whole_cluster(&self) -> Option<&File> {
        let is_unread = |service: &Service| {
            self.unread_by(service).is_some()
                || (self.members.is_empty() && service.dockerfile.is_some() && self.built(service).is_none())
        };
        let is_part = self.surroundings.may_have_parts() && !self.members.is_empty();
        self.compose.as_deref().filter(|_| self.is_cluster() && !is_part && !self.services().any(is_unread))
    }

    /// Whether the user may add another compose file, which has what this one lacks. In a lab, nobody does.
    pub fn may_be_extended(&self) -> bool {
        self.lab.is_none() && !self.other_compose_files.is_empty()
    }

    /// All nodes, if there are some and the settings of each one are known.
    pub fn all_nodes(&self) -> Option<&[&'a Member]> {
        let is_known = |service: &Service| service.kind != Kind::Patroni || self.member_of(&service.name).is_some();
        (!self.nodes.is_empty() && self.nodes.len() == self.members.len() && self.services().all(is_known))
            .then_some(&self.nodes)
    }

    /// The number of containers with Patroni.
    pub fn node_count(&self) -> usize {
        let others =
            self.services().filter(|service| service.kind == Kind::Patroni && self.member_of(&service.name).is_none());
        others.count()
            + self.members.iter().map(|member| member.service.as_ref().map_or(1, |own| own.replicas)).sum::<usize>()
    }

    /// Whether the cluster has a single node, so that nothing replicates.
    pub fn has_one_node(&self) -> bool {
        self.compose.is_some() && self.members.len() < 2 && self.node_count() < 2 && !self.surroundings.may_have_parts()
    }

    /// Whether the project has PostgreSQL, but no Patroni.
    pub fn has_only_plain_servers(&self) -> bool {
        self.node_count() == 0 && self.services().any(|service| service.kind == Kind::OtherPostgres)
    }

    pub fn services(&self) -> impl Iterator<Item = &'a Service> + Clone {
        self.submission.project.services.iter().filter(|_| self.is_understood)
    }

    /// The Dockerfile of a service.
    pub fn built(&self, service: &Service) -> Option<&'a Dockerfile> {
        service.built_from(&self.submission.project.dockerfiles)
    }

    /// Whether Compose may pull the image of a service instead of building it. For a lab, it is always built.
    pub fn may_be_pulled(&self, service: &Service) -> bool {
        let is_public = |image: &String| image.contains('/') || Base::of(image).is_some();
        self.lab.is_none()
            && service.dockerfile.is_some()
            && service.pull_policy.as_deref() != Some("build")
            && service.image.as_ref().is_some_and(is_public)
    }

    /// Whether a file has placeholders that HAProxy does not replace, so that the user may edit it first. In a lab, nobody does.
    fn may_be_edited(&self, haproxy: &Haproxy) -> bool {
        let mut written = haproxy
            .sections
            .iter()
            .flat_map(|section| &section.lines)
            .flatten()
            .filter_map(|word| haproxy.file.text.get(word.span.clone()));
        self.lab.is_none()
            && written.any(|word| syntax::haproxy::is_mark(word) || (is_open(word) && !word.contains('"')))
    }

    /// The official image that a service runs or is built on.
    pub fn base(&self, service: &Service) -> Option<Base> {
        Base::of(base_name(&self.project, service)?)
    }

    /// The entries of a section at the top level of the compose files.
    pub fn definitions(&self, section: &str) -> impl Iterator<Item = (&Arc<File>, &Entry)> {
        self.compose_trees.iter().flat_map(move |(file, tree)| {
            tree.get(section).into_iter().flat_map(Node::entries).map(move |entry| (file, entry))
        })
    }

    /// The errors of the parsers that have this code.
    pub fn defects(&self, code: Code) -> Vec<Problem> {
        let unread = self.unread.iter().filter_map(|one| one.finding());
        let all = unread.chain(self.broken.iter().cloned());
        all.filter(|defect| defect.code == code).map(Problem::from).collect()
    }

    pub fn once(&self, check: fn(&Self) -> Option<Problem>) -> Vec<Problem> {
        check(self).into_iter().collect()
    }

    pub fn each_node<P: IntoIterator<Item = Problem>>(&self, check: fn(&Self, &Member) -> P) -> Vec<Problem> {
        // The entry point of a published image runs before the command, and may change the settings.
        let is_foreign = |own: &Service| {
            own.dockerfile.is_none() && own.entrypoint.is_none() && self.base(own).is_none() && !spilo::runs(own)
        };
        self.nodes
            .iter()
            .flat_map(|member| doubtful_if(member.service.as_ref().is_some_and(is_foreign), check(self, member)))
            .collect()
    }

    pub fn each_service<P: IntoIterator<Item = Problem>>(&self, check: fn(&Self, &Service) -> P) -> Vec<Problem> {
        self.services().flat_map(|service| check(self, service)).collect()
    }

    pub fn each_build<P: IntoIterator<Item = Problem>>(&self, check: fn(&Self, &Dockerfile) -> P) -> Vec<Problem> {
        let mut builders: Vec<_> = self.project.services.iter().filter(|service| service.build.is_some()).collect();
        builders.sort_by_key(|service| self.may_be_pulled(service));
        let mut seen = HashSet::new();
        builders.retain(|service| seen.insert((&service.dockerfile, &service.build_target)));
        builders
            .into_iter()
            .filter_map(|service| Some(doubtful_if(self.may_be_pulled(service), check(self, self.built(service)?))))
            .flatten()
            .collect()
    }

    pub fn each_proxy<P: IntoIterator<Item = Problem>>(
        &self,
        check: fn(&Self, &Haproxy, Option<&Service>) -> P,
    ) -> Vec<Problem> {
        self.proxy_files
            .iter()
            .flat_map(|(haproxy, service)| doubtful_if(self.may_be_edited(haproxy), check(self, haproxy, *service)))
            .collect()
    }

    /// A pool that does not work hurts only those who use it, but all clients need the one for writes.
    pub fn each_route<P: IntoIterator<Item = Problem>>(&self, check: fn(&Self, &Route) -> P) -> Vec<Problem> {
        self.routes.iter().flat_map(|route| doubtful_if(!route.is_needed, check(self, route))).collect()
    }
}

fn doubtful_if(is_doubtful: bool, all: impl IntoIterator<Item = Problem>) -> impl Iterator<Item = Problem> {
    all.into_iter().map(move |problem| problem.doubtful_if(is_doubtful))
}
