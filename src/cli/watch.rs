//! `labrun watch` shows roles, HAProxy's view, the workload and faults live. On a terminal it redraws a page; otherwise it
//! prints a line for each change. With `--open` it serves a page for browsers instead (see `live.rs`).

use std::io::IsTerminal;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use futures_util::future::OptionFuture;
use serde::Serialize;

use super::table::boxed;
use super::{CliError, Globals, exit, live, output, services};
use labrun_deploy::{Backend, NodeStatus};
use labrun_lab::model::{Lang, Span};
use labrun_lab::{locale, localized};
use labrun_observe::{ClusterView, MemberView, Observer, ProxyView, ServerView};
use labrun_operation::stop;
use labrun_record::texts;
use labrun_verify::faults::journal::Journal;
use labrun_verify::watch::follow::{Follow, PathProgress, Progress};

/// Show roles, replication lag, HAProxy's view, workload and faults live.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Time between updates.
    #[arg(long, value_name = "SPAN", default_value = "1s", value_parser = |text: &str| Span::try_from(text.to_owned()))]
    every: Span,
    /// Exit after N updates [default: run until Ctrl-C]
    #[arg(long, value_name = "N")]
    looks: Option<u64>,
    /// Show the lab in the browser, with buttons for faults and for the steps of the lab.
    #[arg(long, conflicts_with_all = ["looks", "every"])]
    open: bool,
    /// With --open: the address at which the page is available [default: only this computer]
    #[arg(long, value_name = "ADDRESS", requires = "open")]
    listen: Option<IpAddr>,
    /// With --open: the port of the page [default: a free one]
    #[arg(long, value_name = "PORT", requires = "open")]
    port: Option<u16>,
}

/// The view of a proxy.
#[derive(Debug, Serialize)]
struct Proxy {
    node: String,
    #[serde(flatten)]
    view: ProxyView,
}

/// The state of a service.
#[derive(Debug, Serialize)]
struct ServiceState {
    node: String,
    /// `None` if the backend does not answer.
    status: Option<NodeStatus>,
}

impl ServiceState {
    async fn of_all(backend: &dyn Backend) -> Vec<ServiceState> {
        let mut all = Vec::new();
        for node in backend.deployment().services() {
            all.push(ServiceState { node: node.name.clone(), status: backend.status(&node.name).await.ok() });
        }
        all
    }

    fn cells(&self) -> Vec<String> {
        let state = self.status.as_ref().map_or_else(|| localized!("неизвестно", "unknown"), services::state);
        vec![self.node.clone(), state]
    }
}

/// The state at one moment.
#[derive(Debug, Serialize)]
struct Frame {
    deployment: String,
    at: String,
    cluster: ClusterView,
    /// Each proxy's view of its servers. Proxies that do not answer are left out.
    proxies: Vec<Proxy>,
    services: Vec<ServiceState>,
    faults: Vec<String>,
    progress: Progress,
}

impl Args {
    /// Where the page is served, with `--open`. The port 0 stands for any.
    pub fn page_address(&self) -> Option<SocketAddr> {
        let address = self.listen.unwrap_or(Ipv4Addr::LOCALHOST.into());
        self.open.then(|| (address, self.port.unwrap_or(0)).into())
    }

    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        if let Some(address) = self.page_address() {
            return live::run(globals, address).await;
        }
        let deployment = globals.deployment_to_look()?;
        let (observer, backend) = (deployment.observers().into_iter().next(), deployment.backend());
        let mut follow = Follow::new(&deployment.dir, locale::lang());
        let journal = Journal::of(&deployment.dir);
        let live = std::io::stdout().is_terminal() && !globals.json;
        let mut last_line = String::new();
        let stop = stop::requested();
        tokio::pin!(stop);
        for look in 1.. {
            let began = tokio::time::Instant::now();
            let cluster = OptionFuture::from(observer.as_ref().map(Observer::look));
            let (cluster, proxies, services) =
                tokio::join!(cluster, deployment.proxies(), ServiceState::of_all(&*backend));
            let frame = Frame {
                deployment: deployment.name.clone(),
                at: jiff::ZonedDateTime::now().strftime("%H:%M:%S").to_string(),
                cluster: cluster.unwrap_or_default(),
                services,
                proxies: proxies
                    .into_iter()
                    .filter_map(|(node, view)| Some(Proxy { node, view: view.ok()? }))
                    .collect(),
                faults: journal.pending().unwrap_or_default().iter().map(fault).collect(),
                progress: follow.look().clone(),
            };
            show(&frame, globals, live, &mut last_line)?;
            if self.looks.is_some_and(|looks| look >= looks) {
                break;
            }
            tokio::select! {
                () = tokio::time::sleep_until(began + self.every.0.max(Duration::from_millis(100))) => {}
                () = &mut stop => break,
            }
        }
        Ok(exit::OK)
    }
}

fn show(frame: &Frame, globals: &Globals, live: bool, last_line: &mut String) -> Result<(), CliError> {
    if globals.json {
        let text = serde_json::to_string(frame).map_err(|error| CliError::Io {
            what: localized!("записать JSON", "write JSON"),
            source: std::io::Error::other(error),
        })?;
        return output::line(&text);
    }
    if live {
        // Overwrite the page from the top and clear the rest of each line and everything below. This avoids flicker.
        let page = page(frame).replace('\n', "\x1b[K\n");
        return output::print(&format!("\x1b[H{page}\x1b[J"));
    }
    let line = line(frame);
    if *last_line != line {
        output::line(&format!("{} {line}", frame.at))?;
        *last_line = line;
    }
    Ok(())
}

/// A short description of an active fault: its kind and nodes from the journal.
fn fault(entry: &impl Serialize) -> String {
    let value = serde_json::to_value(entry).unwrap_or_default();
    let word = |name: &str| value.get(name).and_then(serde_json::Value::as_str);
    let nodes = value.get("nodes").and_then(serde_json::Value::as_array);
    let named = nodes.into_iter().flatten().filter_map(serde_json::Value::as_str).chain(word("node"));
    let all: Vec<&str> = word("kind").into_iter().chain(named).collect();
    all.join(" ")
}

/// The whole page.
fn page(frame: &Frame) -> String {
    let mut text = format!("{}  {}\n\n", frame.deployment, frame.at);
    let rows: Vec<Vec<String>> = frame.cluster.members.iter().map(row).collect();
    let header = match locale::lang() {
        Lang::Ru => ["Узел", "Роль", "Состояние", "TL", "Отставание, байт", "Sync"],
        Lang::En => ["Node", "Role", "State", "TL", "Lag, bytes", "Sync"],
    };
    if !rows.is_empty() {
        text += &boxed("", &header, &rows);
    }
    if !frame.services.is_empty() {
        let rows: Vec<Vec<String>> = frame.services.iter().map(ServiceState::cells).collect();
        text += &boxed("", &[header[0], header[2]], &rows);
    }
    let mut entry = |name: &str, value: &str| text += &format!("{name:<10}{value}\n");
    for Proxy { node, view } in &frame.proxies {
        entry(&localized!("прокси", "proxy"), &format!("{node}: {}", servers(&view.servers)));
        for (name, port) in &view.ports {
            entry(&localized!("прокси", "proxy"), &format!("{node}:{name}: {}", servers(&port.servers)));
        }
    }
    entry(&localized!("сбои", "faults"), &or_none(&frame.faults.join(", ")));
    entry(&localized!("прогон", "run"), &doing(&frame.progress));
    for (name, path) in &frame.progress.paths {
        entry(&localized!("нагрузка", "workload"), &format!("{name}: {}", counts(path)));
    }
    let troubles = frame.cluster.disagreements.iter().chain(&frame.cluster.troubles);
    text.extend(troubles.map(|line| format!("! {line}\n")));
    text
}

fn servers(servers: &[ServerView]) -> String {
    let servers = servers.iter().map(|server| format!("{} {} ({})", server.name, server.status, server.check()));
    servers.collect::<Vec<_>>().join(", ")
}

fn counts(path: &PathProgress) -> String {
    let PathProgress { acked, rejected, indeterminate, reads, silent_ms, stopped, .. } = path;
    let last = texts::time(*silent_ms, locale::lang());
    let state = match stopped {
        true => localized!("клиенты остановлены", "the clients have stopped"),
        false => localized!("последнее подтверждение {last} назад", "last acknowledged {last} ago"),
    };
    localized!(
        "подтверждено {acked}, отклонено {rejected}, исход неизвестен {indeterminate}, чтений {reads}; {state}",
        "acked {acked}, rejected {rejected}, unknown {indeterminate}, reads {reads}; {state}"
    )
}

fn row(member: &MemberView) -> Vec<String> {
    let number = |number: Option<u64>| number.map(|number| number.to_string()).unwrap_or_default();
    let sync = member.sync_state.clone().unwrap_or_default();
    let [node, role, state] = [&member.node, &member.role, &member.state].map(Clone::clone);
    vec![node, role, state, number(member.timeline), number(member.lag), sync]
}

/// The state in one line, without the values that change all the time.
fn line(frame: &Frame) -> String {
    let members = frame.cluster.members.iter().map(|member| {
        let timeline = member.timeline.map(|timeline| format!(" TL {timeline}")).unwrap_or_default();
        format!("{} {} {}{timeline}", member.node, member.role, member.state)
    });
    let services = frame.services.iter().map(|service| service.cells().join(" "));
    let mut parts = vec![members.chain(services).collect::<Vec<_>>().join(", ")];
    let several = frame.proxies.len() > 1;
    parts.extend(frame.proxies.iter().map(|Proxy { node, view }| {
        let (name, up) = (if several { format!(" {node}:") } else { String::new() }, or_none(&view.up.join(", ")));
        let mut line = localized!("прокси{name} {up}", "proxy{name} {up}");
        for (port, pool) in &view.ports {
            line += &format!(", {port}: {}", or_none(&pool.up.join(", ")));
        }
        line
    }));
    let faults = or_none(&frame.faults.join(", "));
    parts.push(localized!("сбои {faults}", "faults {faults}"));
    parts.push(doing(&frame.progress));
    // Show a path while it has no acknowledged writes.
    let silent = frame.progress.paths.iter().filter(|(_, path)| path.silent_ms >= 1_000 && !path.stopped);
    parts.extend(silent.map(|(name, _)| localized!("{name}: нет подтверждений", "{name} silent")));
    parts.join(" | ")
}

fn doing(progress: &Progress) -> String {
    match (&progress.run, &progress.step) {
        (None, _) => localized!("нет", "no run"),
        (Some(run), _) if progress.ended => localized!("{run} завершён", "{run} ended"),
        (Some(_), Some((step, Some(waits)))) => format!("{step}: {waits}"),
        (Some(_), Some((step, None))) => step.clone(),
        (Some(run), None) => run.clone(),
    }
}

fn or_none(text: &str) -> String {
    if text.is_empty() { localized!("нет", "none") } else { text.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame() -> Frame {
        let member = |node: &str, role: &str, state: &str, lag| MemberView {
            node: node.to_owned(),
            role: role.to_owned(),
            state: state.to_owned(),
            timeline: Some(3),
            lag,
            ..MemberView::default()
        };
        let cluster = ClusterView {
            members: vec![
                member("pg-master", "leader", "running", None),
                member("pg-slave", "sync_standby", "streaming", Some(160)),
            ],
            ..ClusterView::default()
        };
        let view = ProxyView { up: vec!["pg-master".into()], ..ProxyView::default() };
        let step = Some(("failover/failover/new-leader".to_owned(), Some("nobody holds the key".to_owned())));
        let mut progress = Progress { run: Some("r1".into()), step, ..Progress::default() };
        progress.paths.entry("writers · proxy".to_owned()).or_default().silent_ms = 1_250;
        progress.paths.entry("writers · direct".to_owned()).or_default().stopped = true;
        Frame {
            deployment: "ha".into(),
            at: "12:00:00".into(),
            cluster,
            proxies: vec![Proxy { node: "haproxy".into(), view }],
            services: Vec::new(),
            faults: vec!["stop pg-slave".into()],
            progress,
        }
    }

    #[test]
    fn a_page_shows_everything_at_once() {
        insta::assert_snapshot!(page(&frame()), @r"
        ha  12:00:00

        +-----------+--------------+-----------+----+------------+------+
        | Node      | Role         | State     | TL | Lag, bytes | Sync |
        +-----------+--------------+-----------+----+------------+------+
        | pg-master | leader       | running   | 3  |            |      |
        | pg-slave  | sync_standby | streaming | 3  | 160        |      |
        +-----------+--------------+-----------+----+------------+------+
        proxy     haproxy: 
        faults    stop pg-slave
        run       failover/failover/new-leader: nobody holds the key
        workload  writers · direct: acked 0, rejected 0, unknown 0, reads 0; the clients have stopped
        workload  writers · proxy: acked 0, rejected 0, unknown 0, reads 0; last acknowledged 1.3 s ago
        ");
    }

    #[test]
    fn a_line_leaves_out_values_that_always_change() {
        let words = "pg-master leader running TL 3, pg-slave sync_standby streaming TL 3 | proxy pg-master | faults stop pg-slave \
                     | failover/failover/new-leader: nobody holds the key | writers · proxy silent";
        assert_eq!(line(&frame()), words);
    }

    #[test]
    fn services_are_shown_without_a_table_of_roles() {
        let services = vec![ServiceState { node: "web".into(), status: Some(NodeStatus::Frozen) }];
        let frame = Frame { cluster: ClusterView::default(), proxies: Vec::new(), services, ..frame() };
        assert!(line(&frame).starts_with("web frozen | faults "), "{}", line(&frame));
        assert!(page(&frame).contains("| web  | frozen |") && !page(&frame).contains("Role"), "{}", page(&frame));
    }

    #[test]
    fn a_fault_is_described_by_its_kind_and_nodes() {
        assert_eq!(fault(&serde_json::json!({"kind": "stop", "node": "pg-slave", "more": 1})), "stop pg-slave");
        assert_eq!(fault(&serde_json::json!({"kind": "cut", "nodes": ["a", "b"]})), "cut a b");
    }
}
