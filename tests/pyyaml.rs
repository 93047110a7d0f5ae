//! Patroni reads its settings with PyYAML, so labrun and its agent must get the same values.

use std::io::{Seek, Write};
use std::process::Command;

use serde_json::{Value, json};

/// Reads each document of a JSON list. Dates, and numbers that JSON lacks, are text for labrun, so they give `null` like errors.
const READ: &str = "
import json, sys, yaml
def read(text):
    try:
        return json.loads(json.dumps(yaml.safe_load(text), allow_nan=False))
    except Exception:
        return None
json.dump([read(text) for text in json.load(sys.stdin)], sys.stdout)
";

fn by_pyyaml(documents: &[String]) -> Vec<Value> {
    let mut input = tempfile::tempfile().unwrap();
    write!(input, "{}", json!(documents)).unwrap();
    input.rewind().unwrap();
    let output = Command::new("/usr/bin/python3").args(["-c", READ]).stdin(input).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}

fn generated_scalars() -> Vec<String> {
    const PIECES: [&str; 22] = [
        "0", "0", "1", "7", "9", "12", "59", "60", "640", "4071", "_", ".", ":", "e", "E", "e+", "x", "b", "o", "f",
        "-", "+",
    ];
    const WORDS: [&str; 14] =
        ["y", "n", "yes", "No", "ON", "off", "oFF", "True", "tRUE", "null", "NULL", "nUll", "~", "="];
    const FORMS: [&str; 10] =
        ["@", "@", "@ # c", "'@'", "\"@\"# c", "!!str @", ">-\n  @", "|\n  @", "&a @\nb: *a", "[@, '@']"];
    let mut random = fastrand::Rng::with_seed(5);
    let scalar = |_| {
        let word: String = match random.usize(..8) {
            0 => random.choice(WORDS).unwrap().to_owned(),
            _ => (0..random.usize(1..6)).map(|_| random.choice(PIECES).unwrap()).collect::<String>() + "1",
        };
        random.choice(FORMS).unwrap().replace('@', &word)
    };
    (0..5_000).map(scalar).collect()
}

#[test]
#[ignore = "needs PyYAML"]
fn values_are_those_of_pyyaml() {
    let mut documents = Vec::from_iter(generated_scalars().iter().map(|scalar| format!("é: {scalar}\n")));
    let others = [
        "\u{feff}a: 0640\r\nb:\r\nc: on\r\n",
        "x: &x {a: 1, a: 2}\ny: &y {a: 3, b: 017}\np: {<<: *x}\nq: {<<: *x, <<: *y}\nr: {<<: [*x, *y]}\ns: {a: 5, <<: *y}\n",
        "x: &x {a: no}\ny: &y {<<: *x, b: 1}\nz: {<<: *y}\n",
    ];
    documents.extend(others.map(str::to_owned));

    let compared = Vec::from_iter(documents.iter().zip(by_pyyaml(&documents)).filter(|(_, read)| !read.is_null()));
    assert!(compared.len() > 4_800, "{}", compared.len());
    let differences = compared.into_iter().filter_map(|(text, expected)| {
        let own = labrun_lab::yaml::of_patroni(text).map_err(|error| error.to_string());
        (own.as_ref() != Ok(&expected)).then(|| format!("{text:?}: {own:?} instead of {expected}"))
    });
    assert_eq!(Vec::from_iter(differences.take(20)), [""; 0]);
}

#[test]
fn a_lab_has_patronis_values_under_patroni() {
    let folder = tempfile::tempdir().unwrap();
    let lab = "
lab: labrun/v1
name: modes
title: no
topology:
  preset: ha
  defaults: {postgres: {patroni: {postgresql: {parameters: {log_file_mode: 0640}}}}}
  nodes:
    etcd: {kind: etcd}
    pg-1: {kind: postgres}
    pg-2: {kind: postgres, patroni: {tags: {nofailover: no, rack: 4071e5829366}}}
parts: [{id: ready, checks: [{use: cluster-ready}]}]
";
    std::fs::write(folder.path().join("lab.yaml"), lab).unwrap();
    let read = json!(labrun_lab::load(folder.path().to_str().unwrap()).unwrap().lab.file.topology);
    assert_eq!(read["defaults"]["postgres"]["patroni"]["postgresql"]["parameters"]["log_file_mode"], 0o640);
    assert_eq!(read["nodes"]["pg-2"]["patroni"]["tags"], json!({"nofailover": false, "rack": "4071e5829366"}));
}
