//! The servers from which the engine itself may download for a submission.
//!
//! The engine sends these requests from the instructor's machine, outside of any filter. Checking the address is not enough:
//! a student's own server can redirect to 127.0.0.1, and its name can have another address at the next lookup. So only
//! servers count on which anybody can publish files, but nobody can configure answers.

const REGISTRIES: [&str; 16] = [
    "container-registry.oracle.com",
    "cr.yandex",
    "docker.elastic.co",
    "docker.io",
    "gcr.io",
    "ghcr.io",
    "index.docker.io",
    "mcr.microsoft.com",
    "mirror.gcr.io",
    "public.ecr.aws",
    "quay.io",
    "registry-1.docker.io",
    "registry.access.redhat.com",
    "registry.gitlab.com",
    "registry.k8s.io",
    "registry.opensource.zalan.do",
];
const FILE_SERVERS: [&str; 12] = [
    "archive.apache.org",
    "bootstrap.pypa.io",
    "dlcdn.apache.org",
    "downloads.apache.org",
    "ftp.postgresql.org",
    "github.com",
    "jdbc.postgresql.org",
    "raw.githubusercontent.com",
    "releases.hashicorp.com",
    "repo.maven.apache.org",
    "repo1.maven.org",
    "www.postgresql.org",
];

/// Whether an image comes from Docker Hub or another public registry.
pub fn has_known_registry(image: &str) -> bool {
    // A variable could bring its own registry.
    let Some((first, _)) = image.split_once('/') else { return !image.contains('$') };
    // Docker takes the first part for a host unless it can be the name of a user.
    let is_user =
        |character: char| character.is_ascii_lowercase() || character.is_ascii_digit() || "_-".contains(character);
    (first.chars().all(is_user) && first != "localhost") || REGISTRIES.contains(&first)
}

/// Whether a source of `ADD` is on a server.
pub fn is_remote(source: &str) -> bool {
    source.contains("://") || source.starts_with("git@")
}

pub fn has_known_server(url: &str) -> bool {
    let server = url.strip_prefix("https://").and_then(|rest| rest.split_once('/'));
    server.is_some_and(|(server, _)| FILE_SERVERS.contains(&server))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_public_servers_are_known() {
        for image in ["postgres:15", "bitnami/etcd", "quay.io/coreos/etcd:v3.5.21", "localhost:5000"] {
            assert!(has_known_registry(image), "{image}");
        }
        for image in ["localhost/a", "127.0.0.1:5000/a", "[::1]/a", "Printer/a", "quay.io.example/a", "quay.io:81/a"] {
            assert!(!has_known_registry(image), "{image}");
        }
        assert!(has_known_server("https://github.com/a/b/releases/download/v1/b.tar.gz"));
        for url in ["http://github.com/a", "https://github.com@127.0.0.1/", "https://github.com.example/a"] {
            assert!(!has_known_server(url), "{url}");
        }
    }
}
