//! Why faults cannot be injected over ssh, each with a remedy.

use labrun_lab::{Text, localized};

/// Why a node cannot be controlled with ssh.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum SshProblem {
    /// `ssh` cannot be started on this machine.
    #[error("{}", localized!("не удалось запустить ssh на этой машине: {why}", "ssh cannot be started on this machine: {why}"))]
    #[diagnostic(code(LR0880), help("{}", localized!(
        "установите клиент OpenSSH: apt-get install openssh-client",
        "install the OpenSSH client: apt-get install openssh-client")))]
    NoProgram {
        /// The system's message.
        why: Text,
    },
    /// There is no connection to the node's ssh server.
    #[error("{}", localized!("узел {node} недоступен по ssh: {why}", "{node} cannot be reached with ssh: {why}"))]
    #[diagnostic(code(LR0881), help("{}", localized!(
        "проверьте командой `{command}`; другой адрес узла задаёт ключ `ssh_host` в файле с адресами",
        "try `{command}`; `ssh_host` in a file of endpoints gives a node another address")))]
    Unreachable {
        /// The node.
        node: String,
        /// The message of ssh.
        why: Text,
        /// The command that logs in there.
        command: String,
    },
    /// The node's host key is unknown or has changed.
    #[error("{}", localized!("ssh не доверяет ключу узла {node}: {why}", "ssh does not trust the host key of {node}: {why}"))]
    #[diagnostic(code(LR0882), help("{}", localized!(
        "запустите `{command}` и сверьте отпечаток ключа; сам labrun ключи не принимает",
        "run `{command}` and compare the key's fingerprint; labrun does not accept keys for you")))]
    HostKey {
        /// The node.
        node: String,
        /// The message of ssh.
        why: Text,
        /// The command that logs in there.
        command: String,
    },
    /// The ssh server rejected the login.
    #[error("{}", localized!("узел {node} отклонил вход по ssh: {why}", "{node} rejected the ssh login: {why}"))]
    #[diagnostic(code(LR0883), help("{}", localized!(
        "команда `{command}` должна работать без вопросов: проверьте имя пользователя и добавьте ключ командой ssh-add",
        "`{command}` must work without a prompt: check the user's name, and load your key with ssh-add")))]
    Login {
        /// The node.
        node: String,
        /// The message of ssh.
        why: Text,
        /// The command that logs in there.
        command: String,
    },
    /// `sudo` asks for a password, refuses, or is missing.
    #[error("{}", localized!("на {node} sudo не даёт права root без пароля: {why}",
        "sudo on {node} does not give root's rights without a password: {why}"))]
    #[diagnostic(code(LR0884), help("{}", localized!(
        "на узле должна работать команда `sudo -n sh`: нужно правило с NOPASSWD или вход под root",
        "`sudo -n sh` must work on the node: use a rule with NOPASSWD, or log in as root")))]
    Sudo {
        /// The node.
        node: String,
        /// The message of sudo.
        why: Text,
    },
    /// The node does not run systemd.
    #[error("{}", localized!("на {node} не работает systemd или нет systemd-run", "{node} does not run systemd, or lacks systemd-run"))]
    #[diagnostic(code(LR0885), help("{}", localized!(
        "без его таймеров узел не отменит сбой сам; задайте узлу свои команды (`commands`) в файле с адресами",
        "without its timers, a node cannot undo a fault by itself; give the node your own `commands` in a file of endpoints")))]
    NoSystemd {
        /// The node.
        node: String,
    },
    /// The agent's unit is missing, inactive or ambiguous, or PostgreSQL does not run in it.
    #[error("{}", localized!("на {node} не найден работающий юнит агента: {why}", "the agent's running unit was not found on {node}: {why}"))]
    #[diagnostic(code(LR0886), help("{}", localized!(
        "укажите юнит, в котором работают агент и PostgreSQL: --unit ИМЯ или `ssh: {{unit: ИМЯ}}` в файле с адресами",
        "name the unit in which the agent and PostgreSQL run: --unit NAME, or `ssh: {{unit: NAME}}` in a file of endpoints")))]
    NoUnit {
        /// The node.
        node: String,
        /// What was found.
        why: Text,
    },
    /// Neither nft nor iptables works on the node.
    #[error("{}", localized!("на {node} не работает ни nft, ни iptables", "neither nft nor iptables works on {node}"))]
    #[diagnostic(code(LR0887), help("{}", localized!(
        "установите там nftables или не используйте сбой `isolate`",
        "install nftables there, or leave out the fault `isolate`")))]
    NoFirewall {
        /// The node.
        node: String,
    },
    /// The node's firewall cannot keep it from taking a virtual IP.
    #[error("{}", localized!(
        "на {node} работает {program}, а сетевой экран там не может остановить ARP: отрезанный узел перехватил бы виртуальный IP",
        "{node} runs {program}, and its firewall cannot stop ARP, so it would take the virtual IP while it is cut off"))]
    #[diagnostic(code(LR0887), help("{}", localized!(
        "для этого нужны nftables 1.0.1 и Linux 5.16 или новее; иначе не используйте сбой `isolate`",
        "that needs nftables 1.0.1 and Linux 5.16 or later; otherwise leave out the fault `isolate`")))]
    VirtualIp {
        /// The node.
        node: String,
        /// The program that manages the address.
        program: String,
    },
    /// A fault of an earlier drill is still active.
    #[error("{}", localized!("на {node} ещё не отменён прежний сбой: {faults}", "an earlier fault has not been undone on {node} yet: {faults}"))]
    #[diagnostic(code(LR0888), help("{}", localized!(
        "дождитесь его таймера или отмените его на узле: {undo}",
        "wait for its timer, or undo it on the node: {undo}")))]
    StillActive {
        /// The node.
        node: String,
        /// The faults.
        faults: String,
        /// The commands that undo them.
        undo: String,
    },
    /// A script failed on the node.
    #[error("{}", localized!("команда на {node} завершилась с ошибкой: {why}", "a command failed on {node}: {why}"))]
    #[diagnostic(code(LR0889), help("{}", localized!(
        "проверьте, что `{command} sudo -n sh` открывает оболочку root",
        "check that `{command} sudo -n sh` opens a shell of root")))]
    Failed {
        /// The node.
        node: String,
        /// Its output.
        why: Text,
        /// The command that logs in there.
        command: String,
    },
}
