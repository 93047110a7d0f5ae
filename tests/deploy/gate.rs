//! What a drill and `--attach` may do to a cluster that labrun did not start. A deployment stands for that cluster.

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

use crate::support::{CommandResult, Sandbox};

/// With the shared network, the members announce loopback addresses.
const CLUSTER: &str = "
lab: labrun/v1
name: shop
title: A cluster in use
topology:
  preset: ha
  network: shared
  nodes: {etcd: {kind: etcd}, one: {kind: postgres}, two: {kind: postgres}}
parts:
  - {id: reads, title: Reads, steps: [{sql: {on: leader, run: SELECT 1}, expect: [first == 1]}]}
  - {id: writes, checks: [{use: replication}]}
  - {id: moves, checks: [{use: switchover}]}
";

const CERTIFICATES: &str = r#"  certificates: {server: {days: 2, hosts: [elsewhere.example.net], self_signed: true}}
  defaults:
    postgres:
      patroni:
        postgresql:
          parameters: {ssl: "on", ssl_cert_file: "{{ node.certificates }}/server.crt", ssl_key_file: "{{ node.certificates }}/server.key"}
  nodes:"#;

struct Theirs {
    sandbox: Sandbox,
    /// The REST API of one member.
    api: String,
}

impl Theirs {
    /// Starts the cluster, and describes it in `theirs.yaml`.
    fn start(lab: &str) -> Theirs {
        let sandbox = Sandbox::new();
        std::fs::write(sandbox.dir().join("lab.yaml"), lab).unwrap();
        let deployed = sandbox.labrun(&["deploy", ".", "--no-publish", "--json"]).ends(0).json();

        let mut file = "labrun: endpoints/v1\nscope: shop\nsuperuser: {password_env: PGPASSWORD}\nnodes:\n".to_owned();
        let mut api = String::new();
        for node in deployed["nodes"].as_array().unwrap().iter().filter(|node| node["name"] != "etcd") {
            let name = &node["name"];
            file += &format!(
                "  {name}: {{kind: postgres, member: {name}, sql: {}, rest: {}, commands: {{stop: [echo], start: [echo]}}}}\n",
                node["main"], node["side"]
            );
            api = format!("http://{}", node["side"].as_str().unwrap());
        }
        std::fs::write(sandbox.dir().join("theirs.yaml"), file).unwrap();
        Theirs { sandbox, api }
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.sandbox.command(&line.split(' ').collect::<Vec<_>>());
        command.env("PGUSER", "postgres").env("PGPASSWORD", "postgres");
        command
    }

    /// Runs a command as a script does. Its error message is joined into one line.
    fn run(&self, line: &str) -> CommandResult {
        let mut result = CommandResult::of(self.command(line).output().unwrap());
        result.err = result.err.split_whitespace().filter(|word| *word != "|").collect::<Vec<_>>().join(" ");
        result
    }

    /// Runs a command in a terminal, where the user types `answer`.
    fn answer(&self, line: &str, answer: &str) -> CommandResult {
        let labrun = self.command(line);
        let words = std::iter::once(labrun.get_program()).chain(labrun.get_args());
        let words: Vec<_> = words.map(|word| format!("'{}'", word.display())).collect();
        let mut terminal = Command::new("script");
        terminal
            .args(["--quiet", "--return", "--command", &words.join(" "), "/dev/null"])
            .current_dir(self.sandbox.dir());
        terminal.envs(labrun.get_envs().filter_map(|(name, value)| Some((name, value?)))).env_remove("LABRUN_LANG");
        let mut child = terminal.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut keyboard = child.stdin.take().unwrap();
        writeln!(keyboard, "{answer}").unwrap();
        CommandResult::of(child.wait_with_output().unwrap())
    }

    /// Sends the action of a button to the live page, and returns the answer.
    fn press(&self, action: &str) -> String {
        let mut watch = self.command("watch --open --json --name theirs").stdout(Stdio::piped()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(watch.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
        let told: serde_json::Value = serde_json::from_str(&line).unwrap();
        let address = told["address"].as_str().unwrap();
        let (_, rest) = told["url"].as_str().unwrap().split_once(address).unwrap();
        let (path, token) = rest.split_once("#token=").unwrap();

        let mut stream = std::net::TcpStream::connect(address).unwrap();
        let headers = format!("Host: {address}\r\nX-Labrun-Token: {token}\r\nContent-Length: {}", action.len());
        write!(stream, "POST {path}act HTTP/1.0\r\n{headers}\r\n\r\n{action}").unwrap();
        let answer = std::io::read_to_string(stream).unwrap();
        // The page ends when its output is closed.
        drop(watch.stdout.take());
        watch.wait().unwrap();
        answer
    }

    /// The first value of the result.
    fn sql(&self, statement: &str) -> String {
        let answer =
            self.sandbox.labrun(&["sql", "--name", "shop", "--on", "leader", "--json", statement]).ends(0).json();
        answer["results"][0]["rows"][0][0].as_str().unwrap_or_default().to_owned()
    }
}

#[track_caller]
fn assert_says(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part}: {text}");
    }
}

const VERIFY: &str = "verify . --attach theirs.yaml";

#[test]
fn nothing_is_damaged_without_agreement() {
    let theirs = Theirs::start(CLUSTER);
    theirs.sql("CREATE TABLE labrun_results AS SELECT 7 AS mark");

    // Parts that do no damage need no question, and labrun drops only the tables that it has made.
    for part in ["reads", "writes"] {
        assert!(!theirs.run(&format!("{VERIFY} --only {part}")).ends(0).err.contains("plan"));
    }
    assert_eq!(
        theirs.sql("SELECT string_agg(tablename, ' ') FROM pg_tables WHERE tablename ~ '^labrun'"),
        "labrun_results"
    );

    // The last command finds the cluster that the others have attached.
    for line in [VERIFY, "step . --attach theirs.yaml", "verify --name theirs"] {
        assert_says(&theirs.run(line).ends(3).err, &["switchover: The leader can change", "LR0898", "add --yes to"]);
    }
    assert_says(&theirs.answer(VERIFY, "no").ends(3).out, &["Run this plan?"]);

    theirs.sql("CREATE UNLOGGED TABLE sessions AS SELECT generate_series(1, 30) AS id");
    let drill = format!("drill {}", theirs.api);
    assert_says(&theirs.run(&drill).ends(0).err, &["add --yes --allow-row-loss"]);
    for line in [VERIFY, &drill] {
        let refused = theirs.run(&format!("{line} --yes")).ends(4).err;
        assert_says(&refused, &["LR0890", "sessions (postgres)", "--allow-row-loss"]);
    }

    // A command agrees to what it names, but not to the loss of rows.
    for line in ["kill leader", "restart leader", "fault stop leader"] {
        let refused = theirs.run(&format!("{line} --name theirs")).ends(4).err;
        assert_says(&refused, &["LR0890", "sessions (postgres)", "--allow-row-loss"]);
    }

    assert_says(
        &theirs.press(r#"{"act": "fault", "fault": "stop", "node": "leader", "lang": "en"}"#),
        &[" 409 ", "sessions"],
    );

    theirs.sql("CREATE PUBLICATION everything FOR ALL TABLES");
    assert_says(&theirs.press(r#"{"act": "start_writes", "lang": "en"}"#), &[" 409 ", "publication everything"]);
    assert_says(
        &theirs.run(&format!("{VERIFY} --only writes --yes")).ends(4).err,
        &["LR0890", "publication everything"],
    );

    theirs.run("destroy --name theirs").ends(0);
    assert_eq!(theirs.sql("SELECT count(*) + (TABLE labrun_results) FROM sessions"), "37");
}

#[test]
#[ignore = "slow"]
fn a_person_or_an_option_can_accept_the_loss_of_rows() {
    let theirs = Theirs::start(CLUSTER);
    theirs.sql("CREATE UNLOGGED TABLE sessions AS SELECT 1 AS id");
    let asked = theirs.answer(&format!("{VERIFY} --only moves"), "yes").ends(0).out;
    assert_says(&asked, &["lose all rows of sessions (postgres)?"]);
    assert_eq!(theirs.sql("SELECT count(*) FROM sessions"), "0");

    theirs.sql("INSERT INTO sessions VALUES (2)");
    theirs.run(&format!("{VERIFY} --only moves --yes --allow-row-loss")).ends(0);
}

#[test]
#[ignore = "slow"]
fn certificates_are_verified_unless_the_file_turns_that_off() {
    let theirs = Theirs::start(&CLUSTER.replace("  nodes:", CERTIFICATES));
    let file = theirs.sandbox.dir().join("theirs.yaml");
    let described = std::fs::read_to_string(&file).unwrap();
    let verify_with = |tls: &str| {
        std::fs::write(&file, format!("{described}{tls}\n")).unwrap();
        theirs.run(&format!("{VERIFY} --only reads"))
    };

    let authority = theirs.sandbox.output.join("shop/certificates/ca.crt");
    for tls in [String::new(), format!("tls: {{ca: {}}}", authority.display())] {
        assert_says(&verify_with(&tls).ends(4).err, &["LR0873", "`verify: false`"]);
    }
    verify_with("tls: {verify: false}").ends(0);
}
