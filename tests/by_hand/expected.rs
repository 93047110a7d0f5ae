//! What a student must see when they repeat each lab by hand. The commands also test most conditions of the checks.

/// The clients have written, and none of their acknowledged writes is missing.
const NO_LOSS: &str = r"longest_pause_ms\n[1-9]\d*\|0\|";
const LOSS: &str = r"longest_pause_ms\n\d+\|[1-9]\d*\|";
const READ_ONLY: &str = "ERROR:  25006";
/// Patroni answers 503 if a switchover takes long. The commands then wait for the new leader.
const SWITCHOVER: &str = "Successfully switched over|HTTP 503";

/// Patterns that the output of a lab's commands must match, in this order.
pub fn results(lab: &str) -> &'static [&'static str] {
    match lab {
        "ansible-web" => {
            &["Release 1 on web-2", "changed=0", "Edited by hand", "Release 1 on web-2", "Release 2 on web-"]
        }
        "application" => &[r"pg-[12] +\| Leader"],
        "asynchronous" => &[r"pg-b +\| Leader", LOSS, r"pg-a +\| Replica +\| streaming"],
        "backup-restore" => {
            &["full backup:", r"is_gone\nt", "recovery stopping before commit", r"guest\nAnna\nBoris\n[^C]", NO_LOSS]
        }
        "cascading" => &[r"streaming\|pg-b\|", r"streaming\|pg-a\|", NO_LOSS, "UP in postgres: pg-b", NO_LOSS],
        "connection-storm" => &[r"count\n5\d\d\n", NO_LOSS, r"count\n([1-9]|1\d|20)\n", NO_LOSS],
        "disk-full" => {
            &["--stanza=shpo", "No space left on device", r"pg-b +\| Leader", "reinitialize started", NO_LOSS]
        }
        "ensemble" => &[r"-zoo-\d\n", r"pg-a +\| Leader +\| running +\| +1 ", NO_LOSS],
        "fast-failover" => &[
            "UP in postgres: pg-[bc]",
            "UP in checks: pg-[bc]",
            NO_LOSS,
            NO_LOSS,
            NO_LOSS,
            "Quorum Standby",
            NO_LOSS,
            NO_LOSS,
            r#""takeover_asynchronous": true"#,
            "longest_pause_ms",
        ],
        "forked-timelines" => &[READ_ONLY, "desc: COMMIT", r"3\|Clara", "pg_rewind", r"4\|David", r"3\|Clara\|Emma"],
        "frozen-agent" => &["UP in postgres: pg-b", r"is_still_primary\nt", "UP in postgres: pg-a", NO_LOSS],
        "ha-postgres" | "ha-postgres-etcd" => {
            &["UP in postgres: pg-slave", "HAProxy/2", NO_LOSS, r"streaming\|pg-slave\|", READ_ONLY]
        }
        "maintenance" => &[r#""pause": true"#, "Maintenance mode: on", r"word\nkept"],
        "major-upgrade" => &[r"version\n17", NO_LOSS, r"id\n50001", "Upgrade Complete", r"17\|f", NO_LOSS, r"50000\|"],
        "monitoring" => &[
            r#""alertname":"ReplicaLag""#,
            r"count\n4000",
            r#""alertname":"LeaderChanged""#,
            r#""alertname":"AgentDown""#,
            r#""alertname":"PostgresDown""#,
            r"(?m)^\[\]$",
        ],
        "nginx-tls" => &["red site", "blue site", r"Location: https://blue.test:8443/a/b\?c=1", "shared note"],
        "partition" => &["UP in postgres: pg-b", NO_LOSS, "UP in postgres: pg-a", NO_LOSS],
        "pgbouncer" => &[
            r"timeline\n00000001",
            r"timeline\n00000002",
            NO_LOSS,
            r"timeline\n00000003",
            NO_LOSS,
            "77MB",
            "ERROR:  26000",
            "ERROR:  42P01",
        ],
        "quorum" => &[r"\|quorum\n.*\|quorum\n", "UP in postgres: pg-[bc]", NO_LOSS],
        "reads" => &[READ_ONLY, r"old\|t", r"\d+ new\n +\d+ old", "UP in postgres: pg-[bc]", NO_LOSS],
        "redis-sentinel" => {
            &["READONLY", r"redis-\d: down", r"pause_s\n[1-9]", r"pause_s\n\d+\|[1-9]", "NOREPLICAS", r"pause_s\n[1-9]"]
        }
        "rolling-restart" => &[SWITCHOVER, "pending_restart", r"setting\n120", NO_LOSS, r"setting\n120"],
        "second-site" => &[READ_ONLY, r"second-a +\| Leader", LOSS, r"main-. +\| Standby Leader", NO_LOSS],
        "streaming-replication" => {
            &["base backup completed", READ_ONLY, "server promoted", r"3\|Clara", "servers diverged", r"3\|Emma"]
        }
        "tls" => {
            &["TLSv1", "no pg_hba.conf entry", "Verification: OK", NO_LOSS, "certificate has expired", r"t\|TLSv1"]
        }
        "transactions" => &["session-b waits", "ERROR:  40001", "sum\n-100", "session-c waits: tuple", "ERROR:  40P01"],
        "wal-gone" => &[NO_LOSS, "has already been removed", "reinitialize started", r"count\n0\n", NO_LOSS],
        other => panic!("add the results of the lab {other}"),
    }
}

/// The start of each note that says what the commands cannot repeat, in order. The report must have no others.
pub fn notes(lab: &str) -> &'static [&'static str] {
    match lab {
        "application" => &["NOT POSSIBLE BY HAND: labrun has no command for the step `application`"],
        "fast-failover" => &["DIFFERENT FROM THE RUN: Patroni ignores takeover_after"; 2],
        "frozen-agent" => &["DIFFERENT FROM THE RUN: Patroni has no watchdog"],
        "monitoring" => &["has values of the run (received_at)", "has values of the run (agent_down_at"],
        "pgbouncer" => &["DIFFERENT FROM THE RUN: Patroni does not wait until labrun-agent route has paused PgBouncer"],
        "reads" => &["DIFFERENT FROM THE RUN: Patroni would undo ALTER SYSTEM for recovery_min_apply_delay"],
        "second-site" => &["NOT POSSIBLE BY HAND: these commands can cut the network between containers, but not slow"],
        "tls" => &["DIFFERENT FROM THE RUN: Patroni reads its settings for the DCS only when it starts"],
        _ => &[],
    }
}
