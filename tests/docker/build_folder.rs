//! A service's `build` with what ordinary repositories have.

use std::fs;

use super::support::Sandbox;

const LAB: &str = "lab: labrun/v1
name: build
title: An ordinary repository
topology:
  nodes:
    app: {kind: service, build: .., files: {/dump: {copy: dump}}}
parts:
  - {id: files, title: Files, steps: [{exec: {on: app, argv: ['true']}, expect: [code == 0]}]}
";
const DOCKERFILE: &str = "FROM debian:12-slim\nCOPY . /app\nCMD [\"sleep\", \"infinity\"]\n";

pub fn repository() {
    let sandbox = Sandbox::new();
    let write = |path: &str, content: &[u8]| {
        let path = sandbox.dir().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    };
    write(".git/HEAD", b"");
    write("Dockerfile", DOCKERFILE.as_bytes());
    write(".dockerignore", b"node_modules\n");
    write("node_modules/a.js", b"");
    write(".mvn/settings", b"first");
    write("favicon.png", b"\x89PNG\xff");
    write("failover/lab.yaml", LAB.as_bytes());
    write("failover/dump", &vec![0xff; 2_000_000]);
    for number in 0..250 {
        write(&format!("src/{number}.py"), b"x = 1\n");
    }
    let shell = |script: &str| sandbox.labrun(&["exec", "app", "--", "sh", "-c", script]).ends(0).out;

    sandbox.deploy("failover").ends(0);
    let found = shell("cd /app; cat .mvn/settings; echo; ls src | wc -l; wc -c <favicon.png; wc -c </dump");
    assert_eq!(found.split_whitespace().collect::<Vec<_>>(), ["first", "250", "5", "2000000"]);
    shell("cd /app; test ! -e node_modules && ! find . -name deployment.json | grep .");

    write(".mvn/settings", b"second");
    sandbox.deploy("failover").ends(0);
    assert_eq!(shell("cat /app/.mvn/settings"), "second");

    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.labrun(&["export", "compose", "exported", "failover"]).ends(0);
    let size = |path: &str| fs::metadata(sandbox.dir().join("exported").join(path)).unwrap().len();
    assert_eq!([size("app.image/favicon.png"), size("app/dump")], [5, 2_000_000]);
}
