//! What probably keeps a new server of etcd from starting or from joining the others. It depends on the version of etcd,
//! or on steps outside of the project.

use super::ensemble::Failure;
use super::etcd_values::{invalid, known};
use crate::lab::localized;
use labrun_compose::etcd;
use labrun_compose::kind::last_part;
use labrun_compose::origin::below;
use labrun_compose::origin::{self, Origin};
use labrun_compose::project::{Service, is_open};
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_external;

/// The flags for addresses and members, whose names are easily mixed up. Versions have added hardly any.
const CLUSTER_FLAGS: &str = "\
    advertise-client-urls initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token \
    listen-client-urls listen-client-http-urls listen-metrics-urls listen-peer-urls force-new-cluster \
    initial-election-tick-advance experimental-initial-corrupt-check";
/// The first words of etcd's flags. Newer versions can have others.
const FIRST_WORDS: &str = "\
    advertise auth auto backend bcrypt bootstrap ca cert cipher client compact compaction config corrupt cors data debug \
    discovery distributed downgrade election enable experimental feature force grpc heartbeat help host initial key listen \
    log logger max memory metrics name next peer pre proxy quota raft self snapshot socket strict tls trusted unsafe v2 \
    version wal warning watch";
/// Flags with the first version that no longer has them.
const REMOVED: [(&str, (u32, u32)); 5] = [
    ("ca-file", (3, 4)),
    ("peer-ca-file", (3, 4)),
    ("debug", (3, 5)),
    ("log-output", (3, 5)),
    ("log-package-levels", (3, 5)),
];

pub(super) fn failures(submission: &Submission, server: &Service) -> [Option<Failure>; 7] {
    [
        unknown_flag(server),
        retention_in_days(server),
        other_scheme(server),
        missing_certificate(submission, server),
        joins_nothing(submission, server),
        unpublished(submission, server),
        read_only(submission, server),
    ]
}

/// Without `data-dir`, etcd creates `NAME.etcd` in its working folder.
fn read_only(submission: &Submission, server: &Service) -> Option<Failure> {
    let mut folders =
        crate::nodes::privileges::writable_folders(submission, server).filter(|_| etcd::is_official(server))?;
    let data = etcd::setting(server, "data-dir").map(|setting| setting.text);
    let data =
        data.unwrap_or_else(|| etcd::setting(server, "name").map_or("default".to_owned(), |name| name.text) + ".etcd");
    let may_hold_it = |folder: &str| {
        is_open(folder)
            || below(&data, folder).is_some()
            || (!data.starts_with('/')
                && (below(&format!("/{}", data.trim_start_matches("./")), folder).is_some()
                    || server.working_dir.is_some()))
    };
    let reason = localized!(
        "с `read_only` он не создаст свой каталог данных {data}",
        "with `read_only`, it cannot create its data directory {data}"
    );
    let help = localized!(
        "подключите том и укажите его папку в `data-dir`",
        "mount a volume, and name its folder in `data-dir`"
    );
    (!is_open(&data) && !folders.any(may_hold_it)).then(|| (server.at.clone(), reason, help))
}

fn unknown_flag(server: &Service) -> Option<Failure> {
    let is_unknown = |flag: &&str| {
        let is_of_cluster =
            flag.split('-').any(|word| ["cluster", "urls", "advertise", "listen", "v3", "initial"].contains(&word));
        (is_of_cluster && !flag.contains('$') && !CLUSTER_FLAGS.split(' ').any(|known| known == *flag))
            || (!flag.contains('$') && !FIRST_WORDS.split(' ').any(|word| flag.split('-').next() == Some(word)))
            || REMOVED.iter().any(|(name, since)| name == flag && etcd::version(server) >= Some(*since))
    };
    let words = etcd::arguments(server);
    let mut own = words.iter().skip_while(|word| last_part(word) != "etcd").skip(1).peekable();
    // A proxy of etcd, and the next command of a shell, have other flags.
    own.peek().filter(|first| first.starts_with('-'))?;
    let own = own.take_while(|word| !word.contains(['&', ';', '|']));
    let flag = own.filter_map(|word| word.strip_prefix("--")?.split('=').next()).find(is_unknown)?;
    let help = localized!("исправьте или удалите его; см. `etcd --help`", "correct or remove it; see `etcd --help`");
    Some((server.at.clone(), localized!("у etcd нет флага `--{flag}`", "etcd has no flag `--{flag}`"), help))
}

fn retention_in_days(server: &Service) -> Option<Failure> {
    const FLAG: &str = "auto-compaction-retention";
    let setting = known(server, FLAG).filter(|setting| setting.text.contains(['d', 'w', '"']))?;
    Some(invalid(setting, FLAG, localized!("напишите время в часах: `24h`", "write the time in hours, as in `24h`")))
}

fn other_scheme(server: &Service) -> Option<Failure> {
    let pairs = [
        ("advertise-client-urls", "listen-client-urls"),
        ("initial-advertise-peer-urls", "listen-peer-urls"),
        ("initial-advertise-peer-urls", "initial-cluster"),
    ];
    pairs.into_iter().find_map(|(flag, other)| {
        let (ours, theirs) = (known(server, flag)?, known(server, other)?);
        // A proxy at another address can add TLS.
        etcd::urls(&ours).first().filter(|url| server.names().any(|name| *name == url.host))?;
        let agree =
            ["http://", "https://"].iter().any(|scheme| ours.text.contains(scheme) && theirs.text.contains(scheme));
        let reason =
            localized!("у `{flag}` и `{other}` разные протоколы", "`{flag}` and `{other}` have different protocols");
        let help = localized!(
            "напишите в обоих `http://` или в обоих `https://`",
            "write `http://` in both, or `https://` in both"
        );
        (!agree).then_some((ours.at, reason, help))
    })
}

fn missing_certificate(submission: &Submission, server: &Service) -> Option<Failure> {
    [("cert-file", "listen-client-urls"), ("peer-cert-file", "listen-peer-urls")].into_iter().find_map(
        |(flag, urls)| {
            etcd::setting(server, urls).filter(|urls| urls.text.contains("https://") && etcd::is_official(server))?;
            let path = known(server, flag)
                .filter(|path| path.text.starts_with('/') && !path.text.starts_with("/run/secrets"))?;
            let is_missing = match origin::of(&submission.project, &submission.folder, server, &path.text) {
                Origin::MissingMount(..) => {
                    !["openssl", "cfssl", "cert"].iter().any(|word| submission.folder.explains(&[word]))
                }
                _ => {
                    origin::mount(server, &path.text).is_none()
                        && !submission.file(&server.at).text.contains("volumes_from")
                }
            };
            let reason = localized!("в контейнере нет файла {}", "its container has no file {}", path.text);
            let help =
                localized!("создайте сертификат и подключите его туда", "create the certificate, and mount it there");
            is_missing.then_some((path.at, reason, help))
        },
    )
}

/// A server can only join a cluster that already has a majority. Another rule reports a cluster without any new server.
fn joins_nothing(submission: &Submission, server: &Service) -> Option<Failure> {
    let joins = |server: &Service| known(server, "initial-cluster-state").filter(|state| state.text == "existing");
    let state = joins(server).filter(|_| !etcd::is_bitnami(server))?;
    let (joining, all) = (submission.etcds.iter().filter_map(joins).count(), etcd::peers(server).len());
    let mut files = submission.files().chain(submission.folder.texts.values());
    let reason = localized!(
        "с `existing` он ищет работающий кластер, а без него у остальных нет большинства",
        "with `existing`, it looks for a running cluster, but the others have no majority without it"
    );
    let help = localized!(
        "задайте всем серверам `new` и один и тот же `initial-cluster`",
        "give all servers `new` and the same `initial-cluster`"
    );
    (joining < all && 2 * joining >= all && !files.any(|file| file.text.contains("member add")))
        .then_some((state.at, reason, help))
}

fn unpublished(submission: &Submission, server: &Service) -> Option<Failure> {
    let own = known(server, "initial-advertise-peer-urls").filter(|_| submission.is_behind_host(server))?;
    let port = etcd::urls(&own)
        .first()
        .filter(|url| is_external(&url.host) && submission.service_at(&url.host).is_none())?
        .port;
    let reason = localized!(
        "другие хосты обращаются к порту {port}, который он не публикует",
        "the other hosts use port {port}, which it does not publish"
    );
    let help = localized!("добавьте его в `ports`", "add it under `ports`");
    (etcd::peers(server).len() > 1 && !submission.may_publish(port)).then_some((own.at, reason, help))
}
