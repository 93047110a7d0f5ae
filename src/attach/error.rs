//! The errors of attaching to a cluster, each with a remedy.

use std::path::PathBuf;

use labrun_deploy::DeployError;
use labrun_engine::EngineError;
use labrun_lab::Diagnostic;
use labrun_lab::{Text, localized};

/// labrun cannot attach to a cluster.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum AttachError {
    /// The project has no containers.
    #[error("{}", localized!("контейнеров {project} нет", "{project} has no containers"))]
    #[diagnostic(code(LR0861), help("{}", localized!("сначала запустите проект: docker compose up -d --build{known}", 
        "start it first: docker compose up -d --build{known}")))]
    NotThere {
        /// The requested project.
        project: Text,
        /// The projects that have containers.
        known: Text,
    },
    /// Several projects were started from the folder.
    #[error("{}", localized!("из папки {} запущено несколько проектов: {projects}", 
        "several projects were started from {}: {projects}", dir.display()))]
    #[diagnostic(code(LR0862), help("{}", localized!("выберите один: --attach docker:ПРОЕКТ", 
        "select one: --attach docker:PROJECT")))]
    Several {
        /// The folder.
        dir: PathBuf,
        /// Their names.
        projects: String,
    },
    /// A service has no container.
    #[error("{}", localized!("у сервиса `{service}` нет контейнера", "the service `{service}` has no container"))]
    #[diagnostic(code(LR0863), help("{}", localized!("запустите весь проект: docker compose up -d --build", 
        "start the whole project: docker compose up -d --build")))]
    NoContainer {
        /// The service.
        service: String,
    },
    /// The project's files are not valid.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Files(#[from] Box<Diagnostic>),
    /// The lab has more nodes of a kind than the cluster.
    #[error("{}", localized!("узлов {kind} в лабораторной: {wanted}, а в кластере: {found} ({names})", 
        "the lab has {wanted} {kind} node(s), the cluster {found}: {names}"))]
    #[diagnostic(
        code(LR0864),
        help(
            "{}", localized!(
                "postgres — это сервис, который запускает Patroni с настройками, zookeeper — сервис с образом \
                 ZooKeeper или с переменными ZOOKEEPER_*, haproxy — сервис, который читает haproxy.cfg; чего не \
                 хватает в проекте, показывает labrun lint", "postgres is what runs Patroni with a configuration, zookeeper what has its image or ZOOKEEPER_*, haproxy what \
             reads haproxy.cfg; labrun lint says what is missing in a project"
        ))
    )]
    Lacks {
        /// The kind.
        kind: &'static str,
        /// The number in the lab.
        wanted: usize,
        /// The number in the cluster.
        found: usize,
        /// The cluster's nodes with their kinds.
        names: String,
    },
    /// The cluster lacks a service of the lab.
    #[error("{}", localized!("в лабораторной есть сервис `{service}`, а в проекте только такие: {names}",
        "the lab has the service `{service}`, but the project has only these: {names}"))]
    #[diagnostic(code(LR0864), help("{}", localized!(
        "сервисы лабораторной ищутся по именам: добавьте сервис `{service}` или переименуйте свой",
        "the services of a lab are found by their names; add a service `{service}`, or rename yours")))]
    NoService {
        /// The lab's service.
        service: String,
        /// The names that the cluster has.
        names: String,
    },
    /// The lab's nodes are not known in a project.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Mapping(#[from] crate::MappingProblem),
    /// A plain PostgreSQL server rejects the logins in the variables of the containers.
    #[error("{}", localized!("labrun не может работать с PostgreSQL в `{service}` как `{user}`: {}",
        "labrun cannot use PostgreSQL in `{service}` as `{user}`: {}", why.get(labrun_lab::locale::lang())))]
    #[diagnostic(code(LR0897), help("{}", localized!(
        "укажите суперпользователя в POSTGRES_USER и POSTGRES_PASSWORD и разрешите ему в pg_hba.conf вход из сети проекта",
        "name the superuser in POSTGRES_USER and POSTGRES_PASSWORD, and let pg_hba.conf admit it from the project's network")))]
    NoLogin {
        /// The project's service.
        service: String,
        /// The first user that was tried.
        user: String,
        /// The server's answer.
        why: labrun_lab::model::Text,
    },
    /// The lab's client does not start.
    #[error("{}", localized!("не удалось запустить клиент лабораторной: {}", "the lab's client could not be started: {}", .0))]
    #[diagnostic(forward(0))]
    NoClient(DeployError),
    /// A service lacks a port that it has in the lab.
    #[error("{}", localized!("у сервиса `{service}` нет адреса для порта `{port}`",
        "the service `{service}` has no address for its port `{port}`"))]
    #[diagnostic(code(LR0865), help("{}", localized!(
        "в файле с адресами добавьте его в `ports` узла; если лабораторную изменили во время сеанса, начните его заново",
        "in a file of endpoints, add it to `ports` of the node; if the lab was edited during a session, start a new one")))]
    NoPort {
        /// The service.
        service: String,
        /// The port's name in the lab.
        port: String,
    },
    /// A port of a node cannot be reached from this machine.
    #[error("{}", localized!("порт {port} узла {node} ({what}) недоступен с этой машины", 
        "{node}: its port {port} ({what}) cannot be reached from this machine"))]
    #[diagnostic(code(LR0865), help("{}", localized!(
        "опубликуйте его: добавьте в `ports` сервиса строку \"{port}:{port}\"", 
        "publish it: under `ports` of the service write \"{port}:{port}\"")))]
    NoWay {
        /// The node.
        node: String,
        /// The port in its container.
        port: u16,
        /// The service on this port.
        what: Text,
    },
    /// A file of endpoints is not valid.
    #[error("{}: {why}", path.display())]
    #[diagnostic(code(LR0866), help("{}", localized!("формат описан в `labrun schema endpoints` и в docs/reference/endpoints.md", 
        "the format is described by `labrun schema endpoints` and docs/reference/endpoints.md")))]
    BadEndpoints {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        why: Text,
    },
    /// An address, a login or a certificate that is not from a file of endpoints cannot be used.
    #[error("{why}")]
    #[diagnostic(code(LR0866), help("{}", localized!("откуда берутся адреса, пароли и сертификаты, описано в docs/reference/endpoints.md",
        "docs/reference/endpoints.md describes where addresses, passwords and certificates come from")))]
    BadAccess {
        /// What is wrong.
        why: Text,
    },
    /// The running cluster contradicts its description or the lab.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Mismatch(#[from] crate::Mismatch),
    /// The name belongs to a deployment that labrun created.
    #[error("{}", localized!("развёртывание {name} создал сам labrun", 
        "{name} is a deployment that labrun created itself"))]
    #[diagnostic(code(LR0867), help("{}", localized!("подключите кластер под другим именем: --name ИМЯ", 
        "attach under another name: --name NAME")))]
    NotAttached {
        /// The name.
        name: String,
    },
    /// The deployment's folder, lock or state.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Deploy(#[from] DeployError),
    /// The engine.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Engine(#[from] EngineError),
}
