//! The errors of deployments in containers, apart from the engine's own errors.

use labrun_lab::{Text, localized};

/// An error of a deployment in containers.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum DockerError {
    /// A base image does not exist and cannot be pulled.
    #[error("{}", localized!("образа {image} на этой машине нет, и скачать его не удалось: {why}", 
        "the image {image} does not exist locally and cannot be pulled: {why}"))]
    #[diagnostic(
        code(LR0807),
        help("{}", if *stand_in { localized!(
            "если реестр недоступен, соберите замену из пакетов Debian: labrun images build", 
            "if you have no access to a registry, build a replacement from Debian packages: labrun images build") } else {
            localized!("скачайте его командой docker pull или укажите локальный образ (`image:` узла в lab.yaml)", 
                "pull it with docker pull, or use a local image (`image:` of the node in lab.yaml)") })
    )]
    NoImage {
        /// The image.
        image: String,
        /// The engine's error message.
        why: Text,
        /// Whether labrun can build a replacement.
        stand_in: bool,
    },
    /// An image could not be built.
    #[error("{}", localized!("не удалось собрать образ {image}: {why}", "building the image {image} failed: {why}"))]
    #[diagnostic(code(LR0808), help("{}", localized!("{help}\nпоследние строки сборки:\n{last}", 
        "{help}\nthe last lines of the build:\n{last}")))]
    Build {
        /// The image.
        image: String,
        /// The engine's error message.
        why: Text,
        /// The remedy.
        help: Text,
        /// The last lines that the build printed.
        last: String,
    },
    /// An object with this name exists and does not belong to the deployment.
    #[error("{}", localized!("{kind} {name} уже есть и не относится к этому развёртыванию: {whose}", 
        "the {kind} {name} already exists and does not belong to this deployment: {whose}"))]
    #[diagnostic(code(LR0809), help("{}", localized!(
        "удалите это, если оно не нужно, или выберите другое имя: --name ДРУГОЕ", 
        "remove it if it is not needed, or use another name: --name OTHER")))]
    NameTaken {
        /// Container, network, volume.
        kind: Text,
        /// Its name.
        name: String,
        /// Its owner according to its labels.
        whose: Text,
    },
    /// Another network uses the addresses.
    #[error("{}", localized!("адреса {subnet} занимает другая сеть: {why}", 
        "the addresses {subnet} are used by another network: {why}"))]
    #[diagnostic(code(LR0810), help("{}", localized!(
        "запустите labrun destroy (данные будут удалены), а затем labrun deploy: он выберет другие адреса", 
        "run labrun destroy (it deletes the data), then labrun deploy, which selects other addresses")))]
    SubnetTaken {
        /// The addresses.
        subnet: String,
        /// The engine's error message.
        why: Text,
    },
    /// The firewall cannot keep the machine's other users from the nodes.
    #[error("{}", localized!(
        "другие пользователи компьютера (например, владелец {}) получили бы через узлы файлы и данные лабораторной: {why}",
        "other users of this machine, such as the owner of {}, would get the lab's files and data through the nodes: {why}",
        home.display()))]
    #[diagnostic(code(LR0333), help("{}", localized!(
        "для этого нужны Docker Engine и Linux 5.12 или новее с nftables; если вы доверяете всем пользователям, укажите `network: shared` в разделе `topology`",
        "labrun needs Docker Engine, and Linux 5.12 or later with nftables, for this; if you trust all users, write `network: shared` under `topology`")))]
    OpenToOthers {
        /// The home folder of one of them.
        home: std::path::PathBuf,
        /// The error of the firewall.
        why: Text,
    },
    /// The engine is on another machine, so this machine cannot reach the nodes.
    #[error("{}", localized!(
        "движок {engine} работает на другой машине, и порты на его адресе loopback отсюда недоступны", 
        "the engine at {engine} is on another machine: ports on its loopback address cannot be reached from here"))]
    #[diagnostic(
        code(LR0811),
        help(
            "{}", localized!(
                "опубликуйте порты так: --publish-on {machine} (или 0.0.0.0); тогда серверы лабораторной будут \
                 доступны всем, кому доступен этот адрес, а пароли к ним записаны в лабораторной", "publish them with --publish-on {machine} (or 0.0.0.0); everyone who can reach that address can then reach the lab's \
             servers, whose passwords stand in the lab"
        ))
    )]
    OnLoopback {
        /// The engine.
        engine: String,
        /// Its machine's address.
        machine: std::net::IpAddr,
    },
}
