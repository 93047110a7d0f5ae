//! Tests for the health checks for which nothing waits.

use crate::tests::cases::{COMPOSE, reports};

const TEXT: &str = "always shown as unhealthy";

#[test]
fn the_check_of_a_pooler_must_ask_an_open_port() {
    let with = |command: &str| {
        let text = format!(
            "services:\n  pool:\n    image: edoburu/pgbouncer\n    environment: {{DB_HOST: proxy}}\n    \
             healthcheck: {{test: {command}}}\n"
        );
        reports(&[(COMPOSE, "services:\n", text.leak())], TEXT)
    };
    assert!(with("pg_isready -h proxy -p 6432") && !with("pg_isready -h proxy -p 5000"));
    assert!(with("pg_isready -h localhost -p 6432") && !with("pg_isready -h localhost -p 5432"));
}

#[test]
fn a_check_may_show_which_node_is_the_leader() {
    let with = |address: &str| {
        let text = format!("    build: .\n    healthcheck: {{test: 'curl -f {address}'}}\n");
        let curl = ("Dockerfile", "python3-venv", "python3-venv curl");
        reports(&[(COMPOSE, "    build: .\n", text.leak()), curl], TEXT)
    };
    assert!(with("localhost:8009/health") && !with("localhost:8008/primary"));
}
