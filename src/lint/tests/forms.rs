//! Tests with projects in the forms in which people write them: none of these must lead to a false finding, and a mistake
//! must be found in each.

use std::sync::Arc;

use super::mistakes::MORE_MISTAKES;
use super::typical::{Files, clean, found, lines, misjudged};
use labrun_yaml::diagnostic::{Code, File};

/// A project as paths and texts.
struct Project(Vec<(String, String)>);

impl Project {
    fn clean() -> Self {
        Self(clean().iter().map(|file| (file.name.clone(), file.text.clone())).collect())
    }

    fn text(&mut self, path: &str) -> &mut String {
        let file = self.0.iter_mut().find(|(name, _)| name == path);
        &mut file.unwrap_or_else(|| panic!("no {path}")).1
    }

    fn change(mut self, path: &str, from: &str, to: &str) -> Self {
        let text = self.text(path);
        assert!(text.contains(from), "{path} has no `{from}`");
        *text = text.replace(from, to);
        self
    }

    fn rename(mut self, from: &str, to: &str) -> Self {
        let file = self.0.iter_mut().find(|(name, _)| name == from);
        file.unwrap_or_else(|| panic!("no {from}")).0 = to.to_owned();
        self
    }

    fn add(mut self, path: &str, text: &str) -> Self {
        self.0.push((path.to_owned(), text.to_owned()));
        self
    }

    fn files(self) -> Files {
        self.0.into_iter().map(|(name, text)| Arc::new(File::new(name, text))).collect()
    }
}

const COMPOSE: &str = "docker-compose.yml";

/// The same project in other forms.
fn forms() -> Vec<(&'static str, Project)> {
    let new = Project::clean;
    let in_folder = new().change(COMPOSE, "build: .", "build: ./pg");
    let in_folder = ["Dockerfile", "postgres0.yml", "postgres1.yml"]
        .into_iter()
        .fold(in_folder, |project, name| project.rename(name, &format!("pg/{name}")));
    let mut included = new();
    let text = included.text(COMPOSE).clone();
    let (zookeepers, rest) = text.split_once("  pg-master:\n").unwrap();
    *included.text(COMPOSE) = format!("include:\n  - path: zoo/compose.yaml\nservices:\n  pg-master:\n{rest}");
    let with_named_stage =
        new().change("Dockerfile", "FROM postgres:15\n", "ARG V=15\nFROM postgres:$V AS base\nFROM base\n");
    vec![
        ("a build context in a folder", in_folder),
        ("another file name", new().rename("Dockerfile", "dockerfile")),
        ("stages", with_named_stage),
        (
            "a command for a shell",
            new().change(COMPOSE, "patroni /postgres0.yml", "sh -c \"sleep 1 && exec patroni /postgres0.yml\""),
        ),
        (
            "a command of the image",
            new().change(COMPOSE, "    command: patroni /postgres0.yml\n", "").change(
                "Dockerfile",
                "USER postgres\n",
                "USER postgres\nCMD [\"patroni\", \"/postgres0.yml\"]\n",
            ),
        ),
        (
            "an entry point",
            new()
                .change(COMPOSE, "command: patroni /postgres0.yml", "entrypoint: [patroni, /postgres0.yml]")
                .change(COMPOSE, "command: patroni /postgres1.yml", "command: /postgres1.yml")
                .change("Dockerfile", "USER postgres\n", "USER postgres\nENTRYPOINT patroni\n"),
        ),
        (
            "an environment file",
            new()
                .change(COMPOSE, "      PATRONI_NAME: postgresql1\n", "")
                .change(
                    COMPOSE,
                    "    command: patroni /postgres1.yml",
                    "    env_file: [{path: b.env}]\n    command: patroni /postgres1.yml",
                )
                .change("postgres1.yml", "name: postgresql1", "name: postgresql0")
                .add("b.env", "PATRONI_NAME=postgresql1\n"),
        ),
        (
            "variables",
            new()
                .change(COMPOSE, "PATRONI_NAME: postgresql1", "PATRONI_NAME: ${SECOND}")
                .change(COMPOSE, "/postgres0.yml", "${FIRST_CONFIG:-/postgres0.yml}")
                .add(".env", "SECOND=postgresql1\n"),
        ),
        ("included files", included.add("zoo/compose.yaml", zookeepers)),
        (
            "an override file",
            new()
                .change(COMPOSE, "      PATRONI_NAME: postgresql1\n", "")
                .change("postgres1.yml", "name: postgresql1", "name: postgresql0")
                .add(
                    "docker-compose.override.yml",
                    "services:\n  pg-slave:\n    environment: [PATRONI_NAME=postgresql1]\n",
                ),
        ),
        ("an image that another service builds", new().change(COMPOSE, "  pg-slave:\n    build: .\n", "  pg-slave:\n")),
        (
            "a port for one node",
            new().change(
                "haproxy.cfg",
                "listen postgres\n",
                "listen only-master\n    bind *:5001\n    server pg-master pg-master:5432\n\nlisten postgres\n",
            ),
        ),
        (
            "a check with its own port",
            new()
                .change("haproxy.cfg", "option httpchk\n", "option httpchk\n    http-check connect port 8008\n")
                .change("haproxy.cfg", "check port 8008", "check"),
        ),
        (
            "a frontend and a port for the REST API",
            new().change(
                "haproxy.cfg",
                "listen postgres\n    bind *:5432\n",
                "listen rest\n    mode http\n    bind *:8008\n    server pg-master pg-master:8008\n    \
                 server pg-slave pg-slave:8008\n\nfrontend sql\n    bind *:5432\n    default_backend postgres\n\n\
                 backend postgres\n",
            ),
        ),
        ("a template", new().add("patroni.template.yml", "scope: {{ scope }}\npostgresql:\n  listen: {{ x }}\n")),
    ]
}

#[test]
fn projects_without_mistakes_have_no_findings_in_any_form() {
    let wrong: Vec<_> = forms().into_iter().map(|(what, project)| (what, lines(&project.files()))).collect();
    assert_eq!(wrong.into_iter().filter(|(_, lines)| !lines.is_empty()).collect::<Vec<_>>(), []);
}

#[test]
fn a_mistake_is_found_in_every_form() {
    for (what, project) in forms() {
        let files = project.change("haproxy.cfg", "option httpchk\n", "option httpchk GET /health\n").files();
        let codes: Vec<_> = found(&files).iter().map(|finding| finding.code).collect();
        assert_eq!(codes, [Code::HealthCheckPassesOnReplicas], "{what}");
    }
}

#[test]
fn mistakes_in_images_and_settings_are_reported_without_other_findings() {
    let wrong: Vec<String> = MORE_MISTAKES.iter().filter_map(misjudged).collect();
    assert_eq!(wrong, Vec::<String>::new());
}

#[test]
fn a_node_without_a_server_is_found_although_all_nodes_use_one_file() {
    let project = Project::clean()
        .change(COMPOSE, "/postgres1.yml", "/postgres0.yml")
        .change(COMPOSE, "PATRONI_NAME: postgresql1", "PATRONI_NAME: postgresql1\n      PATRONI_RESTAPI_CONNECT_ADDRESS: pg-slave:8008\n      PATRONI_POSTGRESQL_CONNECT_ADDRESS: pg-slave:5432");
    let mut project = project.change("Dockerfile", "COPY --chown=postgres:postgres postgres1.yml /postgres1.yml\n", "");
    project.0.retain(|(name, _)| name != "postgres1.yml");
    let text = project.text("haproxy.cfg");
    *text = text.lines().filter(|line| !line.contains("server pg-slave")).map(|line| format!("{line}\n")).collect();
    let printed = lines(&project.files());
    assert!(printed.len() == 1 && printed[0].contains("no server for `pg-slave`"), "{printed:?}");
}

#[test]
fn an_address_from_the_environment_is_reported_there() {
    let project = Project::clean().change(
        COMPOSE,
        "PATRONI_NAME: postgresql1",
        "PATRONI_NAME: postgresql1\n      PATRONI_POSTGRESQL_CONNECT_ADDRESS: haproxy:5432",
    );
    let findings = found(&project.files());
    let places: Vec<_> = findings.iter().filter_map(|finding| finding.place()).collect();
    assert!(places.len() == 1 && places[0].starts_with("docker-compose.yml:"), "{places:?}");
}

#[test]
fn files_that_haproxy_rejects_are_reported() {
    let mut marked = Project::clean();
    marked.text("haproxy.cfg").insert(0, '\u{feff}');
    let mut cut = Project::clean();
    assert_eq!(cut.text("haproxy.cfg").pop(), Some('\n'));
    for project in [marked, cut] {
        let codes: Vec<_> = found(&project.files()).iter().map(|finding| finding.code).collect();
        assert_eq!(codes, [Code::CannotStart]);
    }
}

#[test]
fn a_project_that_was_not_understood_is_never_correct() {
    let renamed = Project::clean().rename(COMPOSE, "docker-compose.prod.yml");
    let printed = lines(&renamed.files());
    assert!(printed.iter().any(|line| line.contains("Compose does not find docker-compose.prod.yml")), "{printed:?}");
    let mut without = Project::clean();
    let text = without.text(COMPOSE);
    *text = format!(
        "{}volumes:\n{}",
        text.split("  haproxy:\n").next().unwrap(),
        text.rsplit("volumes:\n").next().unwrap()
    );
    let printed = lines(&without.files());
    assert!(printed.iter().any(|line| line.contains("has no HAProxy")), "{printed:?}");
}

#[test]
fn with_another_dcs_the_rest_is_checked() {
    let project = ["postgres0.yml", "postgres1.yml"]
        .into_iter()
        .fold(Project::clean(), |project, name| project.change(name, "zookeeper:\n", "consul:\n"));
    let project = project.change("Dockerfile", "[zookeeper]", "[consul]").change(
        "haproxy.cfg",
        "option httpchk\n",
        "option tcp-check\n",
    );
    let findings = found(&project.files());
    let codes: Vec<_> = findings.iter().map(|finding| (finding.code, finding.warning)).collect();
    assert_eq!(codes, [(Code::HealthCheckPassesOnReplicas, false)], "{:?}", lines(&clean()));
}
