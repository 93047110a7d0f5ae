//! The errors of nodes and deployments, each with a remedy.

pub(crate) mod disk;
mod docker;
mod edit;
mod holder;
mod project;

use std::path::{Path, PathBuf};

pub use disk::DiskError;
pub use docker::DockerError;
pub use edit::EditError;
pub use holder::Holder;
pub use project::ProjectError;

use crate::paths;
use labrun_lab::{Text, localized, text};
use labrun_operation::file_error::{FileAct, FileError};

/// An error of a node or deployment.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum DeployError {
    /// A program is not installed.
    #[error("{}", localized!("не установлена программа {program}: {looked}", "{program} is not installed: {looked}"))]
    #[diagnostic(code(LR0301), help("{}", localized!("установите её: {package}", "install it: {package}")))]
    MissingProgram {
        /// The program.
        program: String,
        /// Where labrun searched for it.
        looked: Text,
        /// The command that installs it (`apt-get install haproxy`).
        package: Text,
    },
    /// A port to publish is in use.
    #[error("{}", localized!("порт {port} на 127.0.0.1, который публикует {node}, уже занят{holder}", 
        "port {port} on 127.0.0.1, published by {node}, is already in use{holder}"))]
    #[diagnostic(code(LR0302), help("{}", advice_for_port(owner.as_deref())))]
    PortTaken {
        /// The port.
        port: u16,
        /// The node that publishes it.
        node: String,
        /// The program that uses it: ` by NAME (pid N)`, if known.
        holder: Text,
        /// The folder of the deployment that has it, if it is one.
        owner: Option<PathBuf>,
    },
    /// A node or the cluster did not become ready in time.
    #[error("{}", localized!("{node} не готов за {after_s} с: {last_status}", 
        "{node} is not ready after {after_s} s: {last_status}"))]
    #[diagnostic(code(LR0303), help("{evidence}"))]
    NotUp {
        /// The node, or `the cluster`.
        node: Text,
        /// The waiting time.
        after_s: u64,
        /// What was missing at the end.
        last_status: Text,
        /// The status of each node that may be the cause, with the last lines of its log.
        evidence: Text,
    },
    /// The machine works, but the lab has a mistake.
    #[error("{}", localized!("развёртывание не может стать готовым: {reason}", "the deployment cannot become ready: {reason}"))]
    #[diagnostic(code(LR0322), help("{evidence}"))]
    Mistake {
        /// The mistake.
        reason: Text,
        /// The status of each node that shows it, with the last lines of its log.
        evidence: Text,
    },
    /// There is no such node.
    #[error("{}", localized!("в {deployment} нет узла `{node}` (есть: {known})", 
        "{deployment} has no node `{node}` (its nodes: {known})"))]
    #[diagnostic(code(LR0304))]
    UnknownNode {
        /// The roles that could be named instead.
        #[help]
        roles: Option<Text>,
        /// The requested name.
        node: String,
        /// The deployment.
        deployment: String,
        /// All nodes.
        known: String,
    },
    /// `destroy` could not remove everything.
    #[error("{}", localized!("{deployment} удалён не полностью: {left}", 
        "{deployment} was not removed completely: {left}"))]
    #[diagnostic(
        code(LR0305),
        help("{}", localized!(
                "удалите остатки вместе с данными: labrun destroy --name {deployment}",
                "remove what is left, with its data: labrun destroy --name {deployment}"))
    )]
    Left {
        /// The deployment.
        deployment: String,
        /// What is left.
        left: Text,
    },
    /// A file or folder could not be read or written.
    #[error(transparent)]
    #[diagnostic(transparent)]
    File(#[from] FileError),
    /// A process could not be started, signalled or awaited.
    #[error("{}", localized!("не удалось {what}: {why}", "{what}: {why}"))]
    #[diagnostic(code(LR0307))]
    Process {
        /// The operation.
        what: Text,
        /// Why not.
        why: Text,
    },
    /// There is no such deployment.
    #[error("{}", localized!("развёртывания {}нет в {}", "there is no deployment {}in {}", name.as_ref().map(|n| format!(
        "`{n}` ")).unwrap_or_default(), output.display()))]
    #[diagnostic(code(LR0308), help("{known}"))]
    NoDeployment {
        /// The requested name, if any.
        name: Option<String>,
        /// The output folder.
        output: PathBuf,
        /// The existing deployments, or how to create one.
        known: Text,
    },
    /// There are several deployments, and none was selected.
    #[error("{}", localized!("в {} несколько развёртываний: {names}", "there are several deployments in {}: {names}", output.display()))]
    #[diagnostic(code(LR0309), help("{}", localized!("выберите одно: --name ИМЯ", "select one: --name NAME")))]
    Several {
        /// The output folder.
        output: PathBuf,
        /// Their names.
        names: String,
    },
    /// Another command is changing the deployment.
    #[error("{}", localized!("сейчас {deployment} изменяет {}", "{deployment} is being changed by {}", holder.as_ref().map_or_else(|| localized!(
        "другой labrun", 
        "another labrun"), Holder::to_string)))]
    #[diagnostic(
        code(LR0310),
        help("{}", localized!("дождитесь его завершения{}; закончить пошаговый режим: labrun step --quit", "wait until it ends{}; to end step-by-step mode: labrun step --quit",
            holder.as_ref().map(Holder::how_to_stop).unwrap_or_default()))
    )]
    Locked {
        /// The deployment.
        deployment: String,
        /// The process that holds the lock, if known.
        holder: Option<Holder>,
    },
    /// The state file is not valid.
    #[error("{}", localized!("неверный файл состояния {}: {why}", "the state file {} is not valid: {why}", path.display()))]
    #[diagnostic(code(LR0311), help("{}", localized!("`labrun destroy` всё равно может удалить развёртывание вместе с данными", 
        "`labrun destroy` can still remove the deployment with its data")))]
    BadState {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        why: Text,
    },
    /// The deployment exists, and cannot be changed into the requested one.
    #[error("{}", localized!("{deployment} уже развёрнут, и эти отличия нельзя применить:\n{differences}",
        "{deployment} is already deployed, and these differences cannot be applied:\n{differences}"))]
    #[diagnostic(code(LR0312), help("{help}"))]
    Differs {
        /// The deployment.
        deployment: String,
        /// The differences, one per line.
        differences: Text,
        /// The mildest way out.
        help: Text,
    },
    /// No block of loopback addresses is free.
    #[error("{}", localized!(
            "порты узлов не свободны ни в одном блоке адресов loopback; например, {address} занят{holder}",
            "the nodes' ports are not free on any block of loopback addresses; for example, {address} is in \
             use{holder}"))]
    #[diagnostic(
        code(LR0313),
        help("{}", localized!(
                "сервер, который слушает на всех адресах (0.0.0.0), занимает свой порт для каждого узла: остановите \
                 его на время работы",
                "a server that listens on all addresses (0.0.0.0) blocks its port for every node: stop it while the \
                 lab is running"))
    )]
    NoAddresses {
        /// The address that is in use.
        address: std::net::SocketAddr,
        /// The program that uses it: ` by NAME (pid N)`, if known.
        holder: Text,
    },
    /// The nodes cannot run as the selected user.
    #[error("{}", localized!("узлы не могут работать от имени пользователя `{user}`: {why}", 
        "nodes cannot run as user `{user}`: {why}"))]
    #[diagnostic(code(LR0314), help("{}", localized!(
        "выберите другого пользователя: --user ИМЯ (от имени root PostgreSQL не запускается)", 
        "select another user: --user NAME (PostgreSQL refuses to run as root)")))]
    BadUser {
        /// The user.
        user: String,
        /// Why not.
        why: Text,
    },
    /// The name is not valid for a deployment.
    #[error("{}", localized!("`{name}` не подходит как имя развёртывания", 
        "`{name}` is not a valid name for a deployment"))]
    #[diagnostic(
        code(LR0315),
        help("{}", localized!("допустимы до 40 строчных латинских букв, цифр и дефисов; первый знак — буква или цифра", "use up to 40 lower-case letters, digits and dashes, and start with a letter or digit"))
    )]
    BadName {
        /// The requested name.
        name: String,
    },
    /// The file of endpoints has no command for an action.
    #[error("{}", localized!("для узла {node} в файле с адресами нет команды `{act}`", 
        "cannot {act} {node}: the file of endpoints has no command for it"))]
    #[diagnostic(
        code(LR0868),
        help("{}", localized!("добавьте её к узлу в файле с адресами: `commands: {{{act}: [ПРОГРАММА, АРГУМЕНТ, …]}}`", 
            "add it to the node in the file of endpoints: `commands: {{{act}: [PROGRAM, ARGUMENT, …]}}`"))
    )]
    NoCommand {
        /// The node.
        node: String,
        /// The action.
        act: &'static str,
    },
    /// The nodes' network could not be created.
    #[error("{}", localized!("не удалось создать сеть для {deployment}: {why}", 
        "creating the network of {deployment} failed: {why}"))]
    #[diagnostic(
        code(LR0317),
        help("{}", localized!(
                "для сетевых сбоев нужны `ip` и право создавать сетевые пространства имён: запустите ту же команду через \
                 sudo или с `--backend docker`; в контейнере добавьте `--cap-add SYS_ADMIN --cap-add NET_ADMIN`",
                "network faults need `ip` and permission to create network namespaces: run the same command with sudo, or \
                 with `--backend docker`; in a container, add `--cap-add SYS_ADMIN --cap-add NET_ADMIN`"))
    )]
    Network {
        /// The deployment.
        deployment: String,
        /// Why not.
        why: Text,
    },
    /// The nodes would run on the network of a machine that has other users.
    #[error("{}", localized!(
        "другие пользователи компьютера (например, владелец {}) получили бы через узлы ваши файлы и права, потому что своя сеть для узлов здесь невозможна: {why}",
        "other users of this machine, such as the owner of {}, would get your files and rights through the nodes, which cannot have their own network here: {why}",
        home.display()))]
    #[diagnostic(
        code(LR0333),
        help("{}", localized!(
                "устраните эту причину или добавьте `--backend docker`; если вы доверяете всем пользователям, укажите \
                 `network: shared` в разделе `topology`",
                "remove this cause, or add `--backend docker`; if you trust all users, write `network: shared` under \
                 `topology`"))
    )]
    OpenToOthers {
        /// The home folder of one of them.
        home: PathBuf,
        /// Why the nodes cannot have their own network.
        why: Text,
    },
    /// The deployment is incomplete.
    #[error("{}", localized!("{deployment} неполон: {why}", "{deployment} is incomplete: {why}"))]
    #[diagnostic(code(LR0318))]
    Incomplete {
        /// The deployment.
        deployment: String,
        /// What is missing.
        why: Text,
        /// What to do.
        #[help]
        help: Text,
    },
    /// The launcher has started the deployment and this labrun runs without it, or the other way round.
    #[error("{}", if *is_in_launcher {
        localized!("узлы {} работают в контейнере, и отсюда их не видно", "the nodes of {} run in a container, and are not visible from here", dir.display())
    } else {
        localized!("узлы {} работают вне контейнера, и отсюда их не видно", "the nodes of {} run outside a container, and are not visible from here", dir.display())
    })]
    #[diagnostic(code(LR0327), help("{}", if *is_in_launcher {
        localized!("повторите команду через скрипт `labrun` из папки с исходниками", "repeat the command with the script `labrun` in the folder of the sources")
    } else {
        localized!("повторите команду с программой, которая их запустила, например с target/debug/labrun; или выберите другое имя: --name ИМЯ",
            "repeat the command with the program that started them, such as target/debug/labrun; or choose another name: --name NAME")
    }))]
    OtherInstallation {
        /// The deployment's folder.
        dir: PathBuf,
        /// Whether the launcher has started it.
        is_in_launcher: bool,
    },
    /// The folder is a copy; the deployment is in another one.
    #[error("{}", localized!("{} — копия; само развёртывание в {}", "{} is a copy; the deployment is in {}", dir.display(), original.display()))]
    #[diagnostic(code(LR0319))]
    Copy {
        /// The copy.
        dir: PathBuf,
        /// The folder that the deployment is in.
        original: PathBuf,
        /// What to do.
        #[help]
        help: Text,
    },
    /// The folder was moved, but the configuration of its servers contains the old path.
    #[error("{}", localized!("{} — перемещённая или скопированная папка {}, а развёртывание работает только там", 
        "{} was moved or copied from {}, and the deployment works only there", dir.display(), from.display()))]
    #[diagnostic(code(LR0320))]
    Moved {
        /// Where the folder is now.
        dir: PathBuf,
        /// Where it was deployed.
        from: PathBuf,
        /// What to do.
        #[help]
        help: Text,
    },
    /// A folder that was moved or copied, and whose removal would also remove something outside of it.
    #[error(
        "{}", localized!("{} может быть копией: папки {} больше нет, а {what}, возможно, относится к другой папке", 
            "{} may be a copy: {} no longer exists, and {what} may belong to another folder",
        dir.display(), from.display()
    ))]
    #[diagnostic(code(LR0321))]
    MaybeCopy {
        /// The folder.
        dir: PathBuf,
        /// Where it was deployed.
        from: PathBuf,
        /// What is outside of the folder.
        what: Text,
        /// What to do.
        #[help]
        help: Text,
    },
    /// The programs of a lab that the user may not have meant would run as processes of this machine.
    #[error("{}", localized!("{why}; программы сервисов запускаются на этом компьютере, только если вы назвали их лабораторную",
        "{why}; the programs of services run on this machine only if you name their lab"))]
    #[diagnostic(code(LR0323))]
    UnnamedLab {
        /// Where the lab is from.
        why: Text,
        /// How to name it.
        #[help]
        help: Text,
    },
    /// An edited lab.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Edit(#[from] EditError),
    /// A disk that is too small, or full.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Disk(#[from] DiskError),
    /// The lab cannot be planned.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Plan(#[from] labrun_topology::PlanError),
    /// The container engine.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Engine(#[from] labrun_engine::EngineError),
    /// What this machine hands in to an image.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Images(#[from] labrun_images::ImageError),
    /// A deployment in containers.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Docker(#[from] DockerError),
    /// The copy of a compose project cannot be planned or started.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Project(#[from] ProjectError),
    /// A signal asked labrun to stop.
    #[error("{}", localized!("прервано", "interrupted"))]
    #[diagnostic(code(LR0316), help("{left}"))]
    Interrupted {
        /// What is left and how to remove it.
        left: Text,
    },
}

impl DeployError {
    /// For `map_err`: an error that names the operation and the path.
    pub fn io(what: FileAct, path: impl Into<PathBuf>) -> impl FnOnce(std::io::Error) -> DeployError {
        let path = path.into();
        move |source| match DiskError::of_io(what, &path, &source) {
            Some(disk) => disk.into(),
            None => FileError { what, path, source }.into(),
        }
    }

    /// The error of an operation on a process.
    pub fn process(what: impl Into<Text>, why: impl std::fmt::Display) -> DeployError {
        DeployError::Process { what: what.into(), why: Text::of(why) }
    }
}

/// What to do about a port that is in use. `owner` is the folder of the deployment that has it.
fn advice_for_port(owner: Option<&Path>) -> Text {
    match owner.map(|dir| paths::command("destroy", dir)) {
        Some(command) => text!(
            "сдвиньте все публикуемые порты: --port-offset 10000; или удалите то развёртывание вместе с данными: {command}",
            "move all published ports: --port-offset 10000; or remove that deployment with its data: {command}"
        ),
        None => text!(
            "освободите его или сдвиньте все публикуемые порты: --port-offset 10000",
            "free it, or move all published ports: --port-offset 10000"
        ),
    }
}
