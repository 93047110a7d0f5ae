//! A remedy is right if the mistake is gone after it has been followed to the letter.

use labrun_formats::haproxy::{self, Pool};
use serde_json::json;

use super::lease::Lease;
use super::names::ClusterName;
use super::proxy::{ProxyFile, ProxyMistake, ServerPorts};
use super::{commits, standbys, store};

const RIGHT: &str = "\
defaults
    mode tcp
listen writes
    bind *:5432
    option httpchk
    http-check expect status 200
    default-server inter 3s
    server a a:5432 check port 8008
    server b b:5432 check port 8008
";

fn mistakes(pool: &Pool) -> Vec<ProxyMistake> {
    let mut found = Vec::new();
    found.extend(pool.http.as_ref().map(|_| ProxyMistake::ExpectsHttp));
    found.extend(ProxyMistake::of_check(&pool.check));
    for server in pool.servers.iter().map(ServerPorts::from) {
        found.extend(server.mistake_in_check(Some(8008)));
        found.extend(server.mistake_in_port(5432));
    }
    if pool.servers.len() < 2 {
        found.push(ProxyMistake::NoServer { node: "b".into() });
    }
    found
}

/// The remedy for the first mistake of the first section.
fn remedy(text: &str) -> Option<String> {
    let pool = &haproxy::read(text, &str::to_owned).pools[0];
    let file = ProxyFile { text, pool, sql_port: 5432, rest_port: 8008 };
    Some(file.correction(mistakes(pool).first()?).remedy.en().to_owned())
}

/// Does what the words of a remedy say.
fn follow(text: &str, remedy: &str) -> String {
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    for step in remedy.split(", and ") {
        let quoted: Vec<&str> = step.split('`').skip(1).step_by(2).collect();
        if step.starts_with("give each server") {
            let servers = lines.iter_mut().filter(|line| line.trim().starts_with("server"));
            servers.for_each(|line| *line += &format!(" {}", quoted[0]));
            continue;
        }
        let after_word = step.split("line ").nth(1).unwrap();
        let at = after_word.split([' ', ',']).next().unwrap().parse::<usize>().unwrap() - 1;
        match step.split(' ').next().unwrap() {
            "replace" => lines[at] = quoted[0].to_owned(),
            "in" => lines[at] = lines[at].replace(quoted[0], quoted[1]),
            "after" => lines.insert(at + 1, quoted[0].to_owned()),
            _ => lines[at] += &format!(" {}", quoted[0]),
        }
    }
    lines.join("\n") + "\n"
}

#[test]
fn one_instruction_corrects_each_mistake_in_haproxys_file() {
    const CHECK: &str = "    option httpchk\n    http-check expect status 200\n";
    const READS: &str = "listen reads\n    server b b:5432 check port 8008\n";
    let cases: &[(&[(&str, &str)], &str)] = &[
        (&[("httpchk", "httpchk GET /health")], "replace line 5 with `option httpchk`"),
        (&[("httpchk", "httpchk POST /primary")], "replace line 5 with `option httpchk`"),
        (&[(CHECK, "    option tcp-check\n")], "replace line 5 with `option httpchk`"),
        (&[(CHECK, "")], "after line 3, add the line `option httpchk`"),
        (
            &[(CHECK, ""), (" port 8008", "")],
            "after line 3, add the line `option httpchk`, and give each server `check port 8008`",
        ),
        (
            &[(CHECK, "    option tcp-check\n    tcp-check connect port 8008\n"), ("check port 8008", "check")],
            "replace line 5 with `option httpchk`, and give each server `check port 8008`",
        ),
        (
            &[("httpchk", "httpchk GET /patroni"), ("status 200", "string running")],
            "replace line 5 with `option httpchk GET /primary`",
        ),
        (
            &[("httpchk\n", "httpchk\n    http-check send meth GET uri /replica\n")],
            "replace line 6 with `http-check send meth GET uri /primary`",
        ),
        (
            &[
                (CHECK, ""),
                ("tcp\n", "tcp\n    option httpchk /health\n"),
                ("b:5432 check port 8008\n", &format!("b:5432 check port 8008\n{READS}")),
            ],
            "after line 4, add the line `option httpchk`",
        ),
        (&[("status 200", "status 503")], "replace line 6 with `http-check expect status 200`"),
        (
            &[("httpchk", "httpchk /health"), ("status 200", "status 503")],
            "replace line 5 with `option httpchk`, and replace line 6 with `http-check expect status 200`",
        ),
        (&[("mode tcp", "mode http")], "after line 3, add the line `mode tcp`"),
        (&[("bind *:5432", "mode http")], "replace line 4 with `mode tcp`"),
        (&[("b:5432 check port 8008", "b:5432")], "add `check port 8008` to line 9"),
        (&[("b:5432 check port", "b:5432 port")], "add `check` to line 9"),
        (&[("b:5432 check port 8008", "b:5432 check")], "in line 9, replace `check` with `check port 8008`"),
        (&[("b:5432 check port 8008", "b:5432 check port 8009")], "in line 9, replace `port 8009` with `port 8008`"),
        (&[(" port 8008", ""), ("inter 3s", "port 8009")], "in line 7, replace `port 8009` with `port 8008`"),
        (&[("b:5432", "b:5433")], "in line 9, replace `:5433` with `:5432`"),
        (
            &[("    server b b:5432 check port 8008\n", "")],
            "after line 8, add the line `server b b:5432 check port 8008`",
        ),
    ];

    assert_eq!(remedy(RIGHT), None);
    for (edits, expected) in cases {
        let wrong = edits.iter().fold(RIGHT.to_owned(), |text, (from, to)| text.replace(from, to));
        assert_eq!(remedy(&wrong).as_deref(), Some(*expected), "{wrong}");
        assert_eq!(remedy(&follow(&wrong, expected)), None, "{wrong}");
    }
}

#[test]
fn a_lab_is_told_to_change_the_key_that_is_wrong() {
    let in_lab = |request: &str| {
        let text = RIGHT.replace("httpchk", &format!("httpchk {request}"));
        let mistake = ProxyMistake::of_check(&haproxy::read(&text, &str::to_owned).pools[0].check).unwrap();
        (mistake.key_in_lab(), mistake.remedy_in_lab().en().to_owned())
    };
    assert_eq!(in_lab("GET /health"), ("check_path", "write `check_path: /primary`".into()));
    assert_eq!(in_lab("POST /primary"), ("check_method", "write `check_method: OPTIONS`".into()));
}

#[test]
fn the_agents_use_a_lease_as_it_is_written_after_its_remedies() {
    for ttl in [0, 10, 19, 20, 23, 30, 60] {
        for (loop_wait, retry_timeout) in [(0, 0), (1, 3), (3, 10), (10, 2), (10, 10), (25, 20)] {
            let written = Lease { ttl, loop_wait, retry_timeout };
            assert_eq!(written.defects().is_empty(), written.effective() == written, "{written:?}");

            let mut values = [ttl, loop_wait, retry_timeout].map(Some);
            for (key, defect) in written.defects() {
                let setting = defect.remedy.en().split('`').nth(1).unwrap();
                let at = Lease::KEYS.iter().position(|own| *own == key).unwrap();
                values[at] = Some(setting.strip_prefix(&format!("{key}: ")).unwrap().parse().unwrap());
            }
            assert_eq!(Lease::written(values).effective(), Lease::written(values), "{written:?}");
        }
    }
}

#[test]
fn slashes_around_a_namespace_make_no_other_cluster() {
    let usual = ClusterName::new(None, Some("shop"));
    let key = |namespace, scope| usual.difference(&ClusterName::new(Some(namespace), Some(scope))).map(|it| it.key);
    assert_eq!(
        [key("/service/", "shop"), key("db", "shop"), key("db", "shp")],
        [None, Some("namespace"), Some("scope")]
    );
}

#[test]
fn commits_wait_unless_they_are_local_or_off() {
    let waits = |value| commits::waits_for_standby(&value);
    assert_eq!([json!(null), json!("on"), json!("remote_write")].map(waits), [true; 3]);
    assert_eq!([json!("Local"), json!("off"), json!(false)].map(waits), [false; 3]);
}

#[test]
fn a_fourth_server_of_a_store_tolerates_no_further_loss() {
    assert_eq!([0, 1, 2, 3, 4, 5].map(store::tolerated_losses), [0, 0, 0, 1, 1, 2]);
}

#[test]
fn only_the_database_replication_admits_standbys() {
    let lines = ["hostssl a,replication all all md5", "host all replication all md5", "local replication all trust"];
    assert_eq!(lines.map(standbys::is_rule_for_standbys), [true, false, false]);
}
