//! Rules for a standby that a script copies with pg_basebackup, without Patroni.

use super::launches::Fault;
use super::trace::{Step, Trace};
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::nodes::plain;
use labrun_compose::kind::Kind;
use labrun_compose::project::{Service, Volume, is_open};
use labrun_compose::submission::Submission;

pub(super) fn judge(submission: &Submission, service: &Service, trace: &Trace<'_>) -> Vec<Diagnostic> {
    let mut steps = trace.steps.iter().filter(|_| service.kind != Kind::Patroni);
    let Some(copy) = steps.find(|step| step.program() == "pg_basebackup") else { return Vec::new() };
    let starts_server = steps.any(|step| step.program() == "postgres");
    let faults = [without_signal(service, copy).filter(|_| starts_server), not_accepted(submission, copy)];
    let finding = |(message, help): Fault| {
        let finding = Diagnostic::warning(Code::CannotStart, message).advice(help);
        match copy.script.name.is_empty() {
            true => finding.within(submission, &service.at),
            false => finding.on(&copy.script, copy.span.clone()),
        }
    };
    faults.into_iter().flatten().map(finding).collect()
}

/// Without standby.signal, the copy starts as a second primary.
fn without_signal(service: &Service, copy: &Step) -> Option<Fault> {
    let may_write_it = |word: &String| is_open(word) || (word.starts_with('-') && word.contains('R'));
    let is_standby = ["replica", "standby", "slave", "secondary"].iter().any(|word| service.name.contains(word));
    let may_have_it = copy.words.iter().any(may_write_it)
        || (service.startup.is_unknown && service.startup.mentions(".sh"))
        || [".signal", "recovery", "cp -"].iter().any(|text| service.startup.mentions(text));
    let message = localized!(
        "`{}`, вероятно, не станет репликой: ничто не создаёт standby.signal в его копии данных",
        "`{}` probably does not replicate: nothing creates standby.signal in its copy of the data",
        service.name
    );
    (is_standby && !may_have_it)
        .then(|| (message, localized!("добавьте к pg_basebackup `-R`", "add `-R` to pg_basebackup")))
}

/// The official image adds only `host all all all` to pg_hba.conf, and `all` does not include replication.
fn not_accepted(submission: &Submission, copy: &Step) -> Option<Fault> {
    let words = copy.words.iter().flat_map(|word| word.split('='));
    let primary = submission.service_at(words.skip_while(|word| !["-h", "--host"].contains(word)).nth(1)?)?;
    let may_add_line = |volume: &Volume| {
        let source = volume.source.as_deref().filter(|_| volume.is_path);
        let is_unknown = |path| submission.folder.exists(path) != Some(false);
        source.is_some_and(|path| {
            submission.source(path).map_or_else(|| is_unknown(path), |file| file.text.contains("hba"))
        })
    };
    let may_accept = plain::official(primary).is_none()
        || !primary.unread_env_files.is_empty()
        || submission.compose_trees.iter().any(|(file, _)| file.text.contains("hba"))
        || primary.environment.get("POSTGRES_HOST_AUTH_METHOD").is_some_and(|method| method.contains("replication"))
        || primary.volumes.iter().any(may_add_line)
        || submission.folder.explains(&["pg_hba"]);
    let message = localized!(
        "pg_basebackup, вероятно, не сработает: pg_hba.conf у `{}` не разрешает репликацию другим контейнерам",
        "pg_basebackup probably fails: the pg_hba.conf of `{}` accepts no replication from other containers",
        primary.name
    );
    let help = localized!(
        "допишите туда `host replication ПОЛЬЗОВАТЕЛЬ all md5` скриптом в /docker-entrypoint-initdb.d",
        "append `host replication USER all md5` to it, with a script in /docker-entrypoint-initdb.d"
    );
    (!may_accept).then_some((message, help))
}
