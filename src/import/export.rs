//! Writes a lab as a compose project that runs without labrun.

use std::path::{Path, PathBuf};

use crate::lab::entry_points::takes_writes;
use crate::lab::library::builtin;
use crate::lab::{Diagnostic, NewFile, into_new_folder, localized};
use crate::topology::{NodePlan, Plan, Service, uses_agent};

/// The paragraph about labrun-agent, if it runs beside HAProxy or PgBouncer.
fn agent_note() -> String {
    localized!(
        "\
Программа `labrun-agent` из этой папки работает рядом с HAProxy или PgBouncer и сразу сообщает им о новом лидере. Без неё
HAProxy ждал бы нескольких проверок состояния, а PgBouncer всегда подключался бы к одному адресу.

",
        "\
`labrun-agent` in this folder is a program that runs beside HAProxy or PgBouncer and informs it about a new leader at once. Without it,
HAProxy would wait for several health checks, and PgBouncer would always connect to the same address.

"
    )
}

fn airplay_note() -> String {
    localized!(
        "
На macOS порты 5000 и 7000 может занимать ресивер AirPlay. Выключите его в системных настройках или измените первое число у этих
портов в `docker-compose.yml`.
",
        "
On macOS, the AirPlay Receiver can occupy the ports 5000 and 7000. Turn it off in the System Settings, or change the first number of
these ports in `docker-compose.yml`.
"
    )
}

/// The published ports of a project without Patroni, which may have none.
fn port_table() -> String {
    localized!(
        "
| что | где |
| --- | --- |
PORTS

Порты опубликованы только на этом компьютере (127.0.0.1).
",
        "
| what | where |
| --- | --- |
PORTS

The ports are published only on this machine (127.0.0.1).
"
    )
}

/// Writes the project of a plan, with a README, to a folder that is empty or does not exist yet.
pub fn write_project(dir: &Path, plan: &Plan) -> Result<Vec<PathBuf>, Diagnostic> {
    let project = plan.project.iter().cloned();
    let files = project.map(|file| {
        // The nodes' variables include the cluster's passwords, and no container needs to read the compose file.
        let secret = file.secret || file.path == "docker-compose.yml";
        NewFile { path: file.path, text: file.content, secret }
    });
    let readme = NewFile { path: "README.md".to_owned(), text: readme(plan), secret: false };
    into_new_folder(dir, files.chain([readme]))
}

fn readme(plan: &Plan) -> String {
    let ports: Vec<String> = plan
        .nodes
        .iter()
        .flat_map(|node| node.publish.iter().map(move |port| (node, port)))
        .map(|(node, port)| format!("| {} | 127.0.0.1:{} |", what(node, port.node_port), port.host_port))
        .collect();
    let has_patroni =
        plan.nodes.iter().any(|node| node.service.port("rest").is_some() && node.service.kind() == "postgres");
    let template = if has_patroni { "README" } else { "services" };
    let template = localized!("templates/export/{template}.ru.md", "templates/export/{template}.md");
    let names: Vec<_> = plan.nodes.iter().map(|node| format!("`{}`", node.name)).collect();
    let table = if ports.is_empty() { String::new() } else { port_table().replace("PORTS", &ports.join("\n")) };
    let text = builtin(&template).unwrap_or_default().replace("SERVICES", &names.join(", ")).replace("TABLE", &table);
    let agent = if uses_agent(&plan.project) { agent_note() } else { String::new() };
    let text = text.replace("LAB_NAME", &plan.lab).replace("PORTS", &ports.join("\n")).replace("AGENT", &agent);
    let mut published = plan.nodes.iter().flat_map(|node| &node.publish);
    if published.any(|port| [5000, 7000].contains(&port.host_port)) { text + &airplay_note() } else { text }
}

fn what(node: &NodePlan, port: u16) -> String {
    let name = &node.name;
    match &node.service {
        Service::Haproxy { stats_port, .. } if port == *stats_port => {
            localized!("`{name}`: статистика", "`{name}`: statistics")
        }
        Service::Haproxy { .. } => {
            let selects =
                node.entry_points.iter().find(|point| point.port == port).map(|point| point.selects.as_deref());
            match selects.unwrap_or(Some("/")) {
                Some(path) if takes_writes(path) => localized!(
                    "`{name}`: точка входа, всегда ведёт к лидеру",
                    "`{name}`: entry point, always connects to the leader"
                ),
                Some(path) => {
                    localized!(
                        "`{name}`: точка входа, ведёт к узлам, которые проходят проверку `{path}`",
                        "`{name}`: entry point, connects to the nodes that pass the health check `{path}`"
                    )
                }
                None => localized!(
                    "`{name}`: точка входа со своей проверкой состояния",
                    "`{name}`: entry point with its own health check"
                ),
            }
        }
        Service::Postgres { sql_port, .. } if port == *sql_port => format!("`{name}`: PostgreSQL"),
        Service::Postgres { .. } => localized!("`{name}`: REST API Patroni", "`{name}`: Patroni's REST API"),
        other => match &other.named_ports()[..] {
            [_] => format!("`{name}`: {}", other.title()),
            ports => {
                format!("`{name}`: {}, `{}`", other.title(), ports.iter().find(|it| it.1 == port).map_or("", |it| it.0))
            }
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::{PlanPlace, sketch};

    #[test]
    fn the_readme_is_in_the_selected_language() {
        use crate::lab::locale::{Lang, within};
        for lab in ["ha-postgres", "nginx-tls"] {
            let plan = sketch(&crate::lab::load(lab).unwrap(), 0, PlanPlace::Docker).unwrap();
            let text = within(Lang::Ru, || readme(&plan));
            assert!(text.contains("работает без labrun") && !text.contains(" the "), "{text}");
        }
    }

    #[cfg(unix)]
    #[test]
    fn only_the_owner_can_read_the_compose_file_with_the_passwords() {
        use std::os::unix::fs::PermissionsExt;
        let plan = sketch(&crate::lab::load("ha-postgres").unwrap(), 0, PlanPlace::Docker).unwrap();
        let dir = tempfile::tempdir().unwrap();
        write_project(dir.path(), &plan).unwrap();
        let compose = dir.path().join("docker-compose.yml");
        assert!(std::fs::read_to_string(&compose).unwrap().contains("POSTGRES_PASSWORD"));
        assert_eq!(compose.metadata().unwrap().permissions().mode() & 0o077, 0);
    }

    #[test]
    fn the_readme_of_a_lab_of_services_describes_no_cluster() {
        let loaded =
            crate::lab::load(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/deploy/labs/services")).unwrap();
        let mut plan = sketch(&loaded, 0, PlanPlace::Docker).unwrap();
        let text = readme(&plan);
        assert!(text.contains("`writer`, `web`, `visitor`"), "{text}");
        assert!(["Patroni", "PostgreSQL", "leader", "| what"].iter().all(|word| !text.contains(word)), "{text}");
        plan.nodes[1].publish.push(crate::topology::Publish { host_port: 18080, node_port: 8080 });
        assert!(readme(&plan).contains("| `web`: haproxy, `http` | 127.0.0.1:18080 |"), "{}", readme(&plan));
    }
}
