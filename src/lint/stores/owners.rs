//! A rule for servers of a DCS that do not run as root. Docker gives root a missing folder of the host, and a new volume
//! at a path that the image lacks.

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use crate::nodes::data::of_host;
use labrun_compose::base::{Base, name_and_tag};
use labrun_compose::etcd;
use labrun_compose::origin::{below, mount};
use labrun_compose::project::{Service, is_open};
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;

/// The most servers that are looked at.
const MAX_JUDGED: usize = 20;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let servers = submission.etcds.iter().chain(&submission.zookeepers).take(MAX_JUDGED);
    servers.filter_map(|server| closed(submission, server)).collect()
}

/// The data directory of a server that does not run as root, and whether its image may have it for that user.
fn data(submission: &Submission, server: &Service) -> Option<(String, bool)> {
    let built = image(&submission.project, server);
    let user = server.user.as_ref().or(built.and_then(|built| Some(&built.stage.user.as_ref()?.0)));
    if user.is_some_and(|user| is_open(user) || ["root", "0"].contains(&user.split(':').next().unwrap_or(user))) {
        return None;
    }
    let of_etcd = || Some(etcd::setting(server, "data-dir")?.text).filter(|_| user.is_some());
    if let Some(built) = built {
        let (data, base) = (of_etcd()?, built.base.as_deref()?);
        let is_plain = Base::of(base).is_some() || name_and_tag(base).0.ends_with("coreos/etcd");
        let top = format!("/{}", data.split('/').nth(1)?);
        let may_have = ["/var", "/home", "/tmp"].contains(&top.as_str())
            || [top.as_str(), "chown", "chmod", ".sh"].iter().any(|text| built.stage.mentions(text))
            || built.stage.has_other_sources();
        return (is_plain && !server.startup.may_run(&["sudo"])).then_some((data, may_have));
    }
    match name_and_tag(server.image.as_deref()?) {
        // It has its own user since version 6.
        ("confluentinc/cp-zookeeper", tag) if tag.starts_with(['6', '7', 'l']) => {
            let data = "/var/lib/zookeeper/data";
            // The image's own volume hides a mount above it.
            mount(server, data).filter(|(_, rest)| rest.is_empty()).map(|_| (data.to_owned(), true))
        }
        _ if etcd::is_official(server) => of_etcd().map(|data| {
            let may_have = ["/home", "/tmp"].iter().any(|folder| below(&data, folder).is_some());
            (data, may_have)
        }),
        _ => None,
    }
}

fn closed(submission: &Submission, server: &Service) -> Option<Diagnostic> {
    let (data, may_have) = data(submission, server).filter(|_| etcd::setting(server, "config-file").is_none())?;
    let (volume, _) = mount(server, &data)?;
    let source = volume.source.as_deref()?;
    if volume.is_path {
        // An existing folder can belong to this user.
        return of_host(submission, server, volume).filter(|_| submission.folder.exists(source) == Some(false));
    }
    // Options, an instruction or another container can give the volume an owner.
    let mut definitions = submission.compose_trees.iter().filter_map(|(_, tree)| tree.find(&["volumes", source]));
    let others = submission.project.services.iter().filter(|other| other.name != server.name);
    let is_prepared = definitions.any(|node| ["external", "driver_opts"].iter().any(|key| node.get(key).is_some()))
        || others.flat_map(|other| &other.volumes).any(|other| other.source == volume.source)
        || ["chown", "chmod"]
            .iter()
            .any(|word| submission.file(&server.at).text.contains(word) || submission.folder.explains(&[word, "etcd"]));
    let message = localized!(
        "`{}`, вероятно, не сможет писать в {data}: он работает не от root, а новый том принадлежит root",
        "`{}` probably may not write to {data}: it does not run as root, but a new volume belongs to root",
        server.name
    );
    let help = localized!(
        "уберите `user` или создайте эту папку в Dockerfile и отдайте её пользователю через `chown`",
        "remove `user`, or create this folder in a Dockerfile and give it to the user with `chown`"
    );
    (!may_have && !is_prepared)
        .then(|| Diagnostic::warning(Code::CannotStart, message).within(submission, &volume.at).advice(help))
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, Edit, reports};

    const IMAGE: &str = "image: quay.io/coreos/etcd:v3.5.21";

    #[test]
    fn a_new_volume_is_closed_to_other_users_than_root() {
        let check = |keys: &str, more: &[Edit]| {
            let keys = format!("{keys}\n    command: etcd --data-dir /etcd/a\n    volumes: [kept:/etcd]").leak();
            let edits = [(COMPOSE, IMAGE, &*keys), (COMPOSE, "", "  kept:\n")];
            reports(&[&edits, more].concat(), "a new volume belongs to root")
        };
        let limited = format!("{IMAGE}\n    user: '1000:1000'");
        assert!(check(&limited, &[]) && !check(IMAGE, &[]) && !check(&format!("{IMAGE}\n    user: '0:0'"), &[]));
        assert!(!check(&limited, &[(COMPOSE, "", "    external: true\n")]));
        assert!(!check(&limited, &[(COMPOSE, "  proxy:\n", "  init: {image: a, volumes: [kept:/a]}\n  proxy:\n")]));
        let (build, file) = ("build: {dockerfile: e.Dockerfile}", ("e.Dockerfile", "", "FROM debian:12\nUSER 1000\n"));
        assert!(check(build, &[file]));
        assert!(!check(build, &[file, ("e.Dockerfile", "USER", "RUN install -d -o 1000 /etcd\nUSER")]));
    }

    #[test]
    fn confluents_zookeeper_may_not_write_to_a_new_folder_of_the_host() {
        let check = |tag: &str, source: &str| {
            let keys =
                format!("image: confluentinc/cp-zookeeper:{tag}\n    volumes: [{source}:/var/lib/zookeeper/data]");
            reports(&[(COMPOSE, IMAGE, keys.leak()), (COMPOSE, "", "  kept:\n")], "belongs to root")
        };
        assert!(check("7.7.1", "./zk") && !check("5.5.0", "./zk") && !check("7.7.1", "kept"));
    }
}
