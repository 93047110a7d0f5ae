//! Rules for the settings with which a new node copies its data: from the leader, or from another cluster.

use super::resources::parameter;
use crate::Located;
use crate::images::contents::Image;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_loopback;

pub(crate) fn judge(submission: &Submission, member: &Member) -> Vec<Diagnostic> {
    let of_method = without_method(member).or_else(|| without_program(submission, member));
    let failures = [without_source(submission, member), of_method, without_tls(member), wrong_option(member)];
    let finding = |(path, message, help): Failure| {
        Diagnostic::warning(Code::InvalidSetting, message).on(&member.file, member.place(&path)).advice(help)
    };
    failures.into_iter().flatten().map(finding).collect()
}

/// The path of a setting, the message and the help text.
type Failure = (Vec<&'static str>, String, String);

/// Patroni's sample file has a standby cluster in comments, which are easily removed with the others.
fn without_source(submission: &Submission, member: &Member) -> Option<Failure> {
    let path = vec!["bootstrap", "dcs", "standby_cluster", "host"];
    let service = member.service.as_ref()?;
    let is_absent =
        |host: &String| service.names().any(|own| own == host) || submission.is_unknown_host(Some(service), host);
    let host = member.known(&path).filter(|host| !host.contains(',')).filter(is_absent)?;
    if is_loopback(&host) && service.startup.may_run(&["haproxy", "socat", "ssh"]) {
        return None;
    }
    let message = localized!(
        "лидера не будет: `standby_cluster` копирует данные с `{host}`, а это не другой сервис проекта",
        "there is no leader: `standby_cluster` copies its data from `{host}`, which is no other service of this project"
    );
    let help = localized!(
        "удалите `standby_cluster`, если весь кластер не должен быть репликой другого",
        "remove `standby_cluster`, unless the whole cluster is to be a replica of another one"
    );
    Some((path, message, help))
}

/// Patroni runs the name of a method without a command as a program, with options of its own.
fn without_method(member: &Member) -> Option<Failure> {
    let sections = [vec!["postgresql"], vec!["bootstrap", "dcs", "postgresql"]];
    let mut paths = sections.iter().map(|section| [section, &["create_replica_methods"][..]].concat());
    let (methods, path) = paths.find_map(|path| Some((member.tree.find(&path)?.items(), path)))?;
    let may_work = |name: &str| {
        let has_command = |section: &Vec<&str>| member.tree.find(&[section, &[name, "command"][..]].concat()).is_some();
        name == "basebackup" || name.contains('/') || is_open(name) || sections.iter().any(has_command)
    };
    let name = methods.first()?.text().filter(|_| !methods.iter().any(|method| method.text().is_none_or(may_work)))?;
    let message = localized!(
        "реплики, вероятно, не создадутся: у метода `{name}` нет `command`",
        "replicas are probably not created: the method `{name}` has no `command`"
    );
    let help = localized!(
        "добавьте в список `basebackup`: только этот метод встроен",
        "add `basebackup` to the list: only this method is built in"
    );
    Some((path, message, help))
}

fn without_tls(member: &Member) -> Option<Failure> {
    let path = vec!["postgresql", "authentication", "replication", "sslmode"];
    let of_variable = member.service.as_ref().and_then(|own| own.environment.get("PATRONI_REPLICATION_SSLMODE"));
    let mode = of_variable
        .cloned()
        .or_else(|| member.known(&path))
        .filter(|mode| mode == "require" || mode.starts_with("verify-"))?;
    let message = localized!(
        "реплики не подключатся: `sslmode: {mode}` требует TLS, а `ssl` не включён",
        "replicas cannot connect: `sslmode: {mode}` needs TLS, but `ssl` is not enabled"
    );
    let help = localized!("включите `ssl` или напишите `sslmode: prefer`", "enable `ssl`, or write `sslmode: prefer`");
    // A file that the settings include can enable it.
    (member.lacks(&parameter(member, "ssl")) && !member.file.text.contains("custom_conf"))
        .then_some((path, message, help))
}

/// Patroni passes the options under `basebackup` on without checking them.
fn wrong_option(member: &Member) -> Option<Failure> {
    const SWITCHES: [&str; 5] = ["verbose", "progress", "no-sync", "no-password", "write-recovery-conf"];
    let path = vec!["postgresql", "basebackup"];
    let options = member.tree.find(&path)?;
    // Patroni skips a value that is no text in a list, and a false one in a mapping.
    let listed = options
        .items()
        .iter()
        .flat_map(|item| item.entries())
        .filter(|option| option.value.text().is_some_and(|text| !["on", "off", "yes", "no"].contains(&text)));
    let mapped = options.entries().iter().filter(|option| !super::keys::is_false(&option.value));
    let wrong = listed.chain(mapped).find(|option| {
        option.key.contains('_')
            || option.key == "command"
            || (option.key == "max-rate" && option.value.text().is_some_and(|rate| rate.ends_with(['B', 'G', 'm'])))
            || SWITCHES.contains(&option.key.as_str())
            || (option.key == "checkpoint"
                && option.value.text().is_some_and(|text| !["fast", "spread"].contains(&text) && !is_open(text)))
    })?;
    let message = localized!(
        "реплики, вероятно, не создадутся: pg_basebackup не примет `{}` в таком виде",
        "replicas are probably not created: pg_basebackup refuses `{}` in this form",
        wrong.key
    );
    let help = localized!(
        "пишите список длинных параметров pg_basebackup, например `- verbose` и `- checkpoint: fast`",
        "write a list of the long options of pg_basebackup, such as `- verbose` and `- checkpoint: fast`"
    );
    Some((path, message, help))
}

/// Reports a tool for backups that is the only way to create the cluster or a replica, in an image without it.
fn without_program(submission: &Submission, member: &Member) -> Option<Failure> {
    let service =
        member.service.as_ref().filter(|service| !service.startup.may_run(&["apt-get", "apk", "curl", "wget"]))?;
    let image = Image::of(submission, service).filter(|image| !image.base.is_extended())?;
    let missing = |section: &str, method: &str| {
        let command = member.text(&[section, method, "command"])?;
        let tool = ["pgbackrest", "wal-g", "barman"].into_iter().find(|tool| {
            command.split_whitespace().next().and_then(|program| program.rsplit('/').next()) == Some(tool)
        })?;
        let is_mounted = service.volumes.iter().any(|volume| volume.target.contains("/bin"));
        (image.lacks(&[tool]) && !image.built.stage.mentions(tool) && !is_mounted).then_some(tool)
    };
    let (first, replicas) = (vec!["bootstrap", "method"], vec!["postgresql", "create_replica_methods"]);
    let of_replicas = || match member.tree.find(&replicas)?.items() {
        [only] => Some((missing("postgresql", only.text()?)?, replicas.clone())),
        _ => None,
    };
    let of_cluster = member.text(&first).and_then(|method| missing("bootstrap", &method));
    let (tool, path) = of_cluster.map(|tool| (tool, first)).or_else(of_replicas)?;
    let message = localized!(
        "узел, вероятно, не получит данных: в образе нет {tool}",
        "the node probably gets no data: the image has no {tool}"
    );
    let help = localized!(
        "установите его в Dockerfile или удалите этот ключ",
        "install it in the Dockerfile, or remove this key"
    );
    Some((path, message, help))
}
