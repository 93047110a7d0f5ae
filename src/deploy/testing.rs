//! A deployment for tests.

use crate::deployment::STATE_FORMAT;
use crate::{DeployedNode, Deployment, LocalPlacement, NodeLocation, Options, Phase, Placement, Programs};
use labrun_lab::model::AgentKind;
use labrun_topology::{Credentials, NodePlan, Plan, Service, Timing};

/// The reference topology, as in a state file.
pub fn deployment() -> Deployment {
    let postgres = |member: &str| Service::Postgres {
        member: member.into(),
        agent: AgentKind::Labrun,
        sql_port: 5432,
        rest_port: 8008,
    };
    let node = |number: u8, name: &str, service: Service, main: u16, side: Option<u16>, published: &[(u16, u16)]| {
        let at = |port: u16| ([127, 64, 0, 10 + number], port).into();
        let dir = format!("/lab/output/ha-postgres/nodes/{name}").into();
        DeployedNode {
            name: name.into(),
            service,
            main: at(main),
            side: side.map(at),
            entry_points: Default::default(),
            published: published.to_vec(),
            location: NodeLocation::Dir(dir),
        }
    };
    let haproxy = Service::Haproxy { sql_port: 5432, stats_port: 7000 };
    Deployment {
        edits: Default::default(),
        format: STATE_FORMAT.into(),
        name: "ha-postgres".into(),
        dir: "/lab/output/ha-postgres".into(),
        lab_source: "builtin:ha-postgres".into(),
        lab_sha256: String::new(),
        phase: Phase::Ready,
        created: "2026-11-23T06:12:40Z".into(),
        ready_after_ms: Some(5_123),
        plan: plan(),
        nodes: vec![
            node(0, "zoo", Service::Zookeeper { client_port: 2181 }, 2181, None, &[(2181, 2181)]),
            node(1, "pg-master", postgres("postgresql0"), 5432, Some(8008), &[(5433, 5432), (8008, 8008)]),
            node(2, "pg-slave", postgres("postgresql1"), 5432, Some(8008), &[(5434, 5432), (8009, 8008)]),
            node(3, "haproxy", haproxy, 5432, Some(7000), &[(5000, 5432), (7000, 7000)]),
        ],
        options: Options::default(),
        placement: Placement::Local(LocalPlacement {
            run_dir: "/lab/output/ha-postgres".into(),
            user: None,
            block: [127, 64, 0],
            own_network: false,
            own_loopback: false,
            programs: Programs::default(),
        }),
    }
}

/// The same, but pg-slave is the only node of a second cluster.
pub fn with_second_cluster() -> Deployment {
    let mut deployment = deployment();
    let plan = |node: &DeployedNode| NodePlan {
        compose_service: None,
        name: node.name.clone(),
        address: [127, 64, 0, 10].into(),
        service: node.service.clone(),
        entry_points: Vec::new(),
        publish: Vec::new(),
        needs: Vec::new(),
        files: Vec::new(),
        large_files: Vec::new(),
        process: None,
        ready: None,
        stop_signal: None,
        container: None,
        cluster: (node.name == "pg-slave").then(|| "second".to_owned()),
        store: Vec::new(),
        place: Default::default(),
        disk_mib: None,
        starts_empty: false,
    };
    deployment.plan.nodes = deployment.nodes.iter().map(plan).collect();
    deployment
}

/// A deployment without PostgreSQL: `web` has the ports `http`, which is published, and `admin`; `worker` has none.
pub fn of_services() -> Deployment {
    let node = |number: u8, name: &str, program: &str, ports: &[(&str, u16)], published: &[(u16, u16)]| {
        let at = |port: u16| ([127, 64, 0, number], port).into();
        let named = ports.iter().map(|(name, port)| ((*name).to_owned(), *port));
        DeployedNode {
            name: name.into(),
            service: Service::Generic {
                kind: "service".into(),
                program: program.into(),
                ports: named.clone().collect(),
            },
            main: at(ports.first().map_or(0, |port| port.1)),
            side: None,
            entry_points: named.skip(1).map(|(name, port)| (name, at(port))).collect(),
            published: published.to_vec(),
            location: NodeLocation::Elsewhere,
        }
    };
    let web = node(10, "web", "caddy", &[("http", 8080), ("admin", 2019)], &[(18080, 8080)]);
    Deployment { name: "site".into(), nodes: vec![web, node(11, "worker", "sleep", &[], &[])], ..deployment() }
}

fn plan() -> Plan {
    Plan {
        compose: None,
        topology: None,
        has_builtin_proxy_files: false,
        deployment: "ha-postgres".into(),
        lab: "ha-postgres".into(),
        scope: "my_cluster".into(),
        namespace: "service".into(),
        credentials: Credentials {
            superuser: "postgres".into(),
            superuser_password: "postgres".into(),
            replication: "replicator".into(),
            replication_password: "rep-pass".into(),
            rest: None,
            database: None,
        },
        timing: Timing {
            ttl_ms: 30_000,
            loop_wait_ms: 10_000,
            retry_timeout_ms: 10_000,
            inter_ms: 3_000,
            fall: 3,
            rise: 2,
            assumed: Vec::new(),
            other: Default::default(),
        },
        nodes: Vec::new(),
        waves: Vec::new(),
        project: Vec::new(),
        images: Vec::new(),
        certificates: Default::default(),
        new_bin_dir: None,
        roles: None,
        clients: Vec::new(),
        secrets: Vec::new(),
        ignored_files: Vec::new(),
    }
}
