//! Rules for containers beside the cluster, or instead of it: PostgreSQL without Patroni, and nodes that do nothing.

use crate::Located;
use crate::compose::parts::has_all_nodes;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::base::{Base, Product};
use labrun_compose::kind::{self, Kind};
use labrun_compose::project::Service;
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings: Vec<_> =
        submission.project.services.iter().filter_map(|service| refuses(submission, service)).collect();
    findings.extend(beside(submission));
    findings.extend(idle(submission));
    findings.extend(submission.project.services.iter().filter_map(|service| swallowed(submission, service)));
    findings
}

/// The server that the command of a service names, if the entry point of its image starts Patroni instead.
pub(crate) fn swallowed_server<'a>(submission: &Submission, service: &'a Service) -> Option<&'a str> {
    let entrypoint = &image(&submission.project, service).filter(|_| service.entrypoint.is_none())?.stage.entrypoint;
    let program = service.command.strip_prefix(entrypoint.as_slice())?.first()?.as_str();
    (kind::starts_patroni(entrypoint) && ["etcd", "haproxy"].contains(&program)).then_some(program)
}

fn swallowed(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let program = swallowed_server(submission, service)?;
    let message = localized!(
        "`{}` не запускает {program}: его команда — лишь аргумент `ENTRYPOINT` образа, который запускает Patroni",
        "`{}` does not start {program}: its command is only an argument of the image's `ENTRYPOINT`, which starts Patroni",
        service.name
    );
    let help = localized!("напишите `entrypoint` вместо `command`", "write `entrypoint` instead of `command`");
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, &service.at).advice(help))
}

/// The official image, if a service runs its server of PostgreSQL in the usual way.
pub(crate) fn official(service: &Service) -> Option<Base> {
    let is_usual = service.command.first().is_none_or(|first| first == "postgres" || first.starts_with('-'))
        && service.entrypoint.is_none();
    Base::of(service.image.as_deref()?).filter(|base| {
        base.product == Product::Postgres && !base.is_extended() && service.dockerfile.is_none() && is_usual
    })
}

/// Reports settings with which the official image exits.
fn refuses(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let base = official(service).filter(|_| service.unread_env_files.is_empty())?;
    let has = |name: &str| service.environment.contains_key(name) || service.variables.contains_key(name);
    let old = service.volumes.iter().find(|volume| volume.target.trim_end_matches('/') == "/var/lib/postgresql/data");
    if let Some(volume) = old.filter(|_| base.postgres() >= Some(18) && !has("PGDATA")) {
        let message = localized!(
            "`{}` не запустится: с версии 18 образ PostgreSQL отвергает том в {}",
            "`{}` does not start: since version 18, the image of PostgreSQL refuses a volume at {}",
            service.name,
            volume.target
        );
        let help = localized!(
            "подключите новый том в /var/lib/postgresql; для имеющихся данных укажите в образе их версию",
            "mount a new volume at /var/lib/postgresql; for existing data, name its version in the image"
        );
        return Some(Diagnostic::error(Code::CannotStart, message).within(submission, &volume.at).advice(help));
    }
    // A data directory that another container has filled needs no password.
    let has_password =
        ["POSTGRES_PASSWORD", "POSTGRES_PASSWORD_FILE", "POSTGRES_HOST_AUTH_METHOD"].into_iter().any(has);
    (!has_password && matches!(service.kind, Kind::OtherPostgres | Kind::Patroni)).then(|| {
        let message = localized!(
            "`{}` не сможет создать базу без `POSTGRES_PASSWORD`",
            "`{}` cannot create its database without `POSTGRES_PASSWORD`",
            service.name
        );
        Diagnostic::warning(Code::CannotStart, message)
            .within(submission, &service.at)
            .advice(localized!("задайте эту переменную", "set this variable"))
    })
}

/// Reports servers that are apparently meant to be managed by a Patroni in another container.
fn beside(submission: &Submission) -> Option<Diagnostic> {
    let services = &submission.project.services;
    let is_plain = |service: &&Service| service.kind == Kind::OtherPostgres && official(service).is_some();
    let nodes = || services.iter().filter(|service| service.kind == Kind::Patroni);
    let mut needed = nodes()
        .flat_map(|node| &node.depends_on)
        .filter_map(|need| submission.service_at(&need.service))
        .filter(is_plain);
    let are_several =
        !has_all_nodes(submission) && nodes().next().is_some() && services.iter().filter(is_plain).count() > 1;
    let server = needed.next().or_else(|| services.iter().find(is_plain).filter(|_| are_several))?;
    let message = localized!(
        "Patroni не управляет `{}`: этот PostgreSQL не реплицируется и не переключается",
        "Patroni does not manage `{}`: this PostgreSQL has neither replication nor failover",
        server.name
    );
    let help = localized!(
        "Patroni сам запускает PostgreSQL в своём контейнере; каждому узлу нужен образ с обоими",
        "Patroni itself starts PostgreSQL in its own container; each node needs an image with both"
    );
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, &server.at).advice(help))
}

fn waits(command: &[String]) -> bool {
    let programs = kind::started(command);
    !programs.is_empty()
        && !kind::has_script(command)
        && programs.iter().all(|name| ["tail", "sleep"].contains(&name.as_str()))
}

/// The first container with Patroni, if all of them only wait.
pub(crate) fn waiting_node(submission: &Submission) -> Option<&Service> {
    let has_patroni = |service: &&Service| {
        service.kind == Kind::Patroni
            || image(&submission.project, service)
                .is_some_and(|built| built.stage.runs.iter().any(|(run, _)| kind::installs_patroni(run)))
    };
    let services = submission.project.services.iter();
    let mut nodes = services.filter(has_patroni).filter(|service| matches!(service.kind, Kind::Patroni | Kind::Other));
    nodes.next().filter(|first| waits(&first.command) && nodes.all(|other| waits(&other.command)))
}

/// Reports a project in which all containers with Patroni only wait.
fn idle(submission: &Submission) -> Option<Diagnostic> {
    let first = waiting_node(submission).filter(|_| !submission.folder.explains(&["patroni ", ".y"]))?;
    let message = localized!(
        "`{}` только ждёт и не запускает Patroni",
        "`{}` only waits, and does not start Patroni",
        first.name
    );
    let entrypoint =
        first.entrypoint.as_ref().or(image(&submission.project, first).map(|built| &built.stage.entrypoint));
    // A command would only be an argument of such an entry point.
    let key = if entrypoint.is_some_and(|words| waits(words)) { "entrypoint" } else { "command" };
    let help =
        localized!("напишите `{key}: patroni /путь/к/файлу.yml`", "write `{key}: patroni /path/of/its/file.yml`");
    Some(Diagnostic::warning(Code::CannotStart, message).within(submission, &first.at).advice(help))
}
