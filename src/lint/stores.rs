//! What is known about the servers of etcd and ZooKeeper.

use labrun_compose::base::name_and_tag;
use labrun_compose::member::Member;
use labrun_compose::project::{FilePosition, Service, is_open};
use labrun_compose::value::Unknown;
use labrun_compose::{Kind, etcd};

use crate::context::Context;
use crate::facts;
use crate::facts::ZookeeperImage;
use crate::problem::Problem;
use labrun_locale::{Text, text};

/// Why the compose file does not show all settings of a server.
pub(crate) fn unknown(server: &Service) -> Option<Unknown> {
    if !etcd::is_official(server) && zookeeper_image(server).is_none() {
        return Some(server.image.clone().map_or(Unknown::Elsewhere, Unknown::Image));
    }
    let mounted = server
        .volumes
        .iter()
        .map(|volume| &volume.target)
        .find(|path| ["/conf", "zoo.cfg", ".properties"].iter().any(|end| path.ends_with(end)));
    let file = etcd::setting(server, "config-file")
        .map(|file| file.text)
        .or(mounted.or(server.unread_env_files.first()).cloned());
    let arguments = etcd::arguments(server);
    let hides_flags =
        |pair: &[String]| pair[1].starts_with('$') && (!pair[0].starts_with('-') || pair[0].contains('='));
    let has_variables = !server.from_shell.is_empty() || arguments.windows(2).any(hides_flags);
    let is_gateway = arguments.iter().take(2).any(|word| word == "gateway" || word == "grpc-proxy");
    let of_start = server.startup.unknown.clone().filter(|reason| !matches!(reason, Unknown::Image(_)));
    of_start
        .or(file.map(Unknown::File))
        .or(has_variables.then_some(Unknown::Variable))
        .or(is_gateway.then_some(Unknown::Command))
}

/// Whether a service is a server of etcd whose settings are known.
pub(crate) fn is_known_etcd(service: &Service) -> bool {
    service.kind == Kind::Etcd && unknown(service).is_none()
}

pub(crate) fn zookeeper_image(server: &Service) -> Option<&'static ZookeeperImage> {
    let (name, _) = name_and_tag(server.image.as_deref().filter(|_| server.dockerfile.is_none())?);
    facts::ZOOKEEPER_IMAGES.iter().map(|fact| &fact.value).find(|image| image.name == name)
}

/// A setting of etcd, if its value is known.
pub(crate) fn etcd_value(server: &Service, flag: &str) -> Option<etcd::Setting> {
    etcd::setting(server, flag).filter(|setting| !etcd::is_computed(&setting.text))
}

/// The ports on which a server listens for clients, if they are known.
pub(crate) fn client_ports(server: &Service) -> Option<Vec<u16>> {
    let sets_port = |(name, value): (&String, &String)| {
        value.contains("clientPort")
            || (name == "ZOO_SERVERS" && !value.contains("2181"))
            || (name.contains("PORT") && is_open(value))
    };
    match server.kind {
        _ if unknown(server).is_some() => None,
        Kind::Etcd => etcd::setting(server, "listen-client-urls")
            .is_none_or(|urls| !is_open(&urls.text))
            .then(|| etcd::ports(server)),
        _ => (!server.environment.iter().any(sets_port)).then(|| vec![labrun_compose::client_port(server)]),
    }
}

/// The version of the etcd that a node uses, if that certainly does not answer requests of the API v2.
pub(crate) fn etcd_without_v2(context: &Context, member: &Member) -> Option<(u32, u32)> {
    let named = member.addresses()?.iter().find_map(|address| context.service_at(&address.host));
    let server = named.filter(|server| server.kind == Kind::Etcd).or(context.etcds.first())?;
    let is_last = etcd::is_bitnami(server) && name_and_tag(server.image.as_deref()?).1 == "latest";
    let version = etcd::version(server).or(is_last.then_some(facts::LAST_BITNAMI_ETCD.value))?;
    let is_off = is_known_etcd(server)
        && !etcd::enables_v2(server)
        && etcd::setting(server, "enable-v2").is_none_or(|flag| !is_open(&flag.text));
    (version >= (3, 6) || (version >= (3, 4) && is_off)).then_some(version)
}

/// How a node gets the API v3.
pub(crate) fn use_v3(member: &Member) -> Text {
    match member.tree.get("etcd") {
        Some(_) => text!("переименуйте раздел `etcd` в `etcd3`", "rename the section `etcd` to `etcd3`"),
        None => text!(
            "переименуйте переменные `…ETCD_…` в `…ETCD3_…`, например `PATRONI_ETCD3_HOSTS`",
            "rename the variables `…ETCD_…` to `…ETCD3_…`, for example `PATRONI_ETCD3_HOSTS`"
        ),
    }
}

/// Why a server does not start: the location, the reason, and the help text.
pub(crate) type Failure = (FilePosition, Text, Text);

pub(crate) fn cannot_work(context: &Context, server: &Service, (at, reason, help): Failure) -> Problem {
    Problem::new(text!("`{}` не сможет работать: {reason}", "`{}` cannot work: {reason}", server.name))
        .within(context, &at)
        .advice(help)
}
