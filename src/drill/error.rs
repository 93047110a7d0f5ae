//! Why a drill does not start, or does not leave the cluster as it was.

use labrun_attach::AttachError;
use labrun_deploy::SshProblem;
use labrun_lab::{LabError, localized};

use super::Refusal;

/// A problem of a drill. None of them is a verdict about the cluster's failover.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum DrillError {
    /// The source is no usable file or address.
    #[error("{given}: {why}")]
    #[diagnostic(code(LR0870), help("{}", localized!(
        "укажите файл Patroni, файл с адресами или адрес REST API, например http://db1:8008",
        "give a Patroni file, an endpoints file, or the address of a REST API, such as http://db1:8008")))]
    Source {
        /// The source.
        given: String,
        /// What is wrong with it.
        why: String,
    },
    /// A REST API does not answer.
    #[error("{}", localized!("REST API {server} недоступен: {why}", "cannot reach the REST API of {server}: {why}"))]
    #[diagnostic(code(LR0871), help("{}", other_addresses()))]
    RestUnreachable {
        /// The member or the address.
        server: String,
        /// Why not.
        why: String,
    },
    /// Something else answers at the address.
    #[error("{}", localized!("{server} — не REST API Patroni: {why}", "{server} is not Patroni's REST API: {why}"))]
    #[diagnostic(code(LR0872), help("{}", localized!(
        "нужен адрес из restapi.connect_address одного из узлов; обычно это порт 8008",
        "use restapi.connect_address of a node; its port is usually 8008")))]
    NotPatroni {
        /// The member or the address.
        server: String,
        /// What it answered.
        why: String,
    },
    /// A server's certificate is not trusted, or it rejects labrun's.
    #[error("{}", localized!("{server}: сертификат не принят: {why}", "{server}: a certificate was not accepted: {why}"))]
    #[diagnostic(code(LR0873), help("{}", localized!(
        "удостоверяющий центр задаёт --ca, сертификат клиента — --cert и --key; имя точки входа не проверяется с \
         sslmode=verify-ca; --insecure отключает проверку",
        "give the authority with --ca, and a client certificate with --cert and --key; an entry point's name is not \
         checked with sslmode=verify-ca; --insecure turns verification off")))]
    Certificate {
        /// The server.
        server: String,
        /// Why not.
        why: String,
    },
    /// The REST API does not allow changes.
    #[error("{}", localized!("REST API {server} отклонил вход: {why}", "the REST API of {server} rejected the login: {why}"))]
    #[diagnostic(code(LR0874), help("{}", localized!(
        "укажите --rest-user и --rest-password-file; при ответе 403 проверьте restapi.allowlist и сертификат клиента",
        "give --rest-user and --rest-password-file; for status 403, check restapi.allowlist and the client certificate")))]
    RestLogin {
        /// The member or the address.
        server: String,
        /// Its answer.
        why: String,
    },
    /// PostgreSQL or a pooler rejects the user or the database.
    #[error("{}", localized!("{server} отклонил вход в базу данных: {why}", "{server} rejected the database login: {why}"))]
    #[diagnostic(code(LR0875), help("{}", localized!(
        "проверьте --user, --database, пароль (--password-file, PGPASSWORD, ~/.pgpass) и pg_hba.conf",
        "check --user, --database, the password (--password-file, PGPASSWORD, ~/.pgpass) and pg_hba.conf")))]
    SqlLogin {
        /// The member or the entry point.
        server: String,
        /// Its answer.
        why: String,
    },
    /// A member's PostgreSQL does not answer.
    #[error("{}", localized!("PostgreSQL на {server} недоступен: {why}", "cannot reach PostgreSQL on {server}: {why}"))]
    #[diagnostic(code(LR0876), help("{}", other_addresses()))]
    SqlUnreachable {
        /// The member.
        server: String,
        /// Why not.
        why: String,
    },
    /// The address belongs to another cluster.
    #[error("{}", localized!("{server} входит в кластер `{found}`, а не `{expected}`",
        "{server} belongs to the cluster `{found}`, not to `{expected}`"))]
    #[diagnostic(code(LR0877), help("{}", localized!("исправьте scope или адрес", "correct the scope or the address")))]
    Scope {
        /// The member or the address.
        server: String,
        /// The scope that the user or another member named.
        expected: String,
        /// Its own scope.
        found: String,
    },
    /// An entry point does not lead to the leader.
    #[error("{}", localized!("точка входа {entry} не ведёт к лидеру этого кластера: {why}",
        "the entry point {entry} does not lead to this cluster's leader: {why}"))]
    #[diagnostic(code(LR0878), help("{}", localized!(
        "укажите в --entry адрес, через который приложения пишут", "give --entry the address that your applications write to")))]
    Entry {
        /// Its name.
        entry: String,
        /// Where it leads.
        why: String,
    },
    /// The user cannot create the workload's tables.
    #[error("{}", localized!("пользователь {user} не может создать таблицу в базе {database}",
        "the user {user} cannot create a table in the database {database}"))]
    #[diagnostic(code(LR0879), help("{}", localized!(
        "ему нужны право CREATE на первую схему из search_path и выключенный default_transaction_read_only",
        "it needs CREATE on the first schema of its search_path, and default_transaction_read_only must be off")))]
    NoTable {
        /// The user.
        user: String,
        /// The database.
        database: String,
    },
    /// A drill would not be safe.
    #[error("{}", localized!("учения не начаты: {}", "the drill was not started: {}", .0))]
    #[diagnostic(code(LR0890), help("{}", remedy(_0)))]
    Refused(Refusal),
    /// The checks of a lab, or a command, would harm an attached cluster.
    #[error("{}", localized!("labrun ничего не изменил: {}", "labrun has changed nothing: {}", .0))]
    #[diagnostic(code(LR0890), help("{}", remedy_for_lab(_0)))]
    Harmful(Refusal),
    /// The certificate of a server in an endpoints file is not trusted, or the server rejects labrun's.
    #[error("{}", localized!("{server}: сертификат не принят: {why}", "{server}: a certificate was not accepted: {why}"))]
    #[diagnostic(code(LR0873), help("{}", localized!(
        "в разделе `tls` файла с адресами `ca` задаёт удостоверяющий центр, `cert` и `key` — сертификат клиента, а \
         `verify: false` отключает проверку",
        "under `tls` in the endpoints file, `ca` names the authority, `cert` and `key` a client certificate, and \
         `verify: false` turns verification off")))]
    Untrusted {
        /// The node.
        server: String,
        /// Why not.
        why: String,
    },
    /// The user has not agreed to what the checks can damage.
    #[error("{}", localized!(
        "проверки не начаты: они могут повредить кластер, который запустил не labrun, а согласия на это нет",
        "the checks were not started: they can damage a cluster that labrun did not start, and you have not agreed to that"))]
    #[diagnostic(code(LR0898), help("{}", localized!(
        "ничего не изменено; ответьте на вопрос `{command}` в терминале или добавьте к этой команде {options}",
        "nothing was changed; answer the question of `{command}` in a terminal, or add {options} to that command")))]
    NotAgreed {
        /// The command that asks.
        command: &'static str,
        /// The options that agree to its plan.
        options: &'static str,
    },
    /// A requested fault is not possible.
    #[error("{}", localized!("сбой `{fault}` недоступен: {why}", "the fault `{fault}` is not possible: {why}"))]
    #[diagnostic(code(LR0891), help("{}", localized!(
        "укажите --ssh ПОЛЬЗОВАТЕЛЬ или `commands` в файле с адресами; --faults all выбирает только доступные сбои",
        "give --ssh USER, or `commands` in an endpoints file; --faults all selects only the possible faults")))]
    Impossible {
        /// The fault.
        fault: &'static str,
        /// Why not.
        why: String,
    },
    /// An option cannot be used.
    #[error("{option}: {why}")]
    #[diagnostic(code(LR0892), help("{}", localized!("все параметры: labrun drill --help", "all options: labrun drill --help")))]
    Option {
        /// The option.
        option: &'static str,
        /// Why not.
        why: String,
    },
    /// The original leader does not lead after the drill.
    #[error("{}", localized!("не удалось вернуть кластер в исходное состояние с лидером {leader}: {why}",
        "could not restore the cluster with its original leader {leader}: {why}"))]
    #[diagnostic(code(LR0893), help("{}", localized!(
        "посмотрите patronictl list; когда все узлы исправны: patronictl switchover --candidate {leader}",
        "check patronictl list; once all members are healthy: patronictl switchover --candidate {leader}")))]
    NotRestored {
        /// The member.
        leader: String,
        /// Why not.
        why: String,
    },
    /// Another drill has the cluster.
    #[error("{}", localized!("на этом кластере уже идут учения ({holder})", "another drill is running on this cluster ({holder})"))]
    #[diagnostic(code(LR0894), help("{}", localized!(
        "дождитесь их конца; убитые учения освобождают кластер не позже чем через минуту",
        "wait until it ends; a drill that was killed frees the cluster within a minute")))]
    Busy {
        /// Its database user and its address.
        holder: String,
    },
    /// A node cannot be controlled with ssh.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Ssh(#[from] SshProblem),
    /// The endpoints cannot be used.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Attach(#[from] AttachError),
    /// The drill's lab cannot be built.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Lab(#[from] LabError),
}

impl From<Refusal> for DrillError {
    fn from(refusal: Refusal) -> Self {
        DrillError::Refused(refusal)
    }
}

fn remedy_for_lab(refusal: &Refusal) -> String {
    match refusal {
        Refusal::LosesRows(_) => remedy(refusal),
        Refusal::PublishedByLab(..) => localized!(
            "укажите другую базу в `database` файла с адресами; проект compose проверит на копии labrun check",
            "name another `database` in the endpoints file; for a compose project, labrun check works on a copy"
        ),
        _ => localized!(
            "ничего не изменено; часть лабораторной без сбоев можно выполнить с labrun verify --only ЧАСТЬ",
            "nothing was changed; a part without faults can run with labrun verify --only PART"
        ),
    }
}

fn remedy(refusal: &Refusal) -> String {
    match refusal {
        Refusal::LosesRows(_) => localized!(
            "сохраните строки (ALTER TABLE … SET LOGGED) или разрешите потерю: --allow-row-loss",
            "keep the rows (ALTER TABLE … SET LOGGED), or accept their loss with --allow-row-loss"
        ),
        Refusal::ForeignTable(_) | Refusal::Published(..) | Refusal::LeftTable(_) => localized!(
            "учениям подойдёт и пустая база, в которой пользователь может создать таблицу",
            "a drill can also use an empty database in which the user may create a table"
        ),
        _ => localized!(
            "состояние кластера показывает patronictl list; сбои прерванных учений отменяет labrun heal",
            "patronictl list shows the cluster's state; to undo the faults of an interrupted drill: labrun heal"
        ),
    }
}

fn other_addresses() -> String {
    localized!(
        "нужен доступ ко всем узлам; если с этой машины у них другие адреса, запишите их с --save ФАЙЛ и исправьте",
        "every member must be reachable; if they have other addresses from here, write them with --save FILE and edit it"
    )
}
