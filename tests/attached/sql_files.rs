//! Students' SQL files on a real server.

use std::fs;

use serde_json::Value;

use super::homework::with_one_query;
use super::services::write;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/projects/sql-files");

pub fn an_sql_file_runs_as_with_psql() {
    let (project, root) = with_one_query();
    let given = |path: &str| fs::read_to_string(format!("{FOLDER}/{path}")).unwrap();
    let (lab, check) = (given("lab.yaml"), given("checks/script.yaml"));
    write(&root.join("lab/checks"), &[("script.yaml", &check)]);
    write(&root.join("lab"), &[("lab.yaml", &lab.replace("{file: sql/dump.sql}", "{file: dump.sql}"))]);
    let refused = project.labrun(&["validate", "lab", "--lang", "en"]).all();
    assert!(refused.contains("`dump.sql`") && refused.contains("script.yaml"), "{refused}");
    write(&root.join("lab"), &[("lab.yaml", &lab)]);
    for file in fs::read_dir(format!("{FOLDER}/sql")).unwrap().flatten() {
        let path = format!("sql/{}", file.file_name().to_str().unwrap());
        write(&root.join("all/anna"), &[(&path, &given(&path))]);
    }
    write(&root.join("all/binary/sql"), &[("dump.sql", "PGDMP\0")]);
    let output = project.labrun(&["grade", "all", "--lab", "lab", "--to", "marks", "--lang", "en"]).all();
    let [result, binary] = ["anna", "binary"].map(|name| -> Value {
        serde_json::from_slice(&fs::read(root.join("marks").join(name).join("result.json")).expect(&output)).unwrap()
    });
    assert!(result["status"] == "open" && binary["status"] == "open", "{output}");
    let checks = result["checks"].as_array().unwrap();
    assert_eq!(checks.len(), 9, "{output}");
    for check in checks {
        let (verdict, words) = match check["id"].as_str().unwrap() {
            "strict" => ("fail", "sql/errors.sql:2: duplicate key"),
            "absent" => ("fail", "has no file sql/absent.sql"),
            "other-user" => ("inconclusive", "cannot change the user"),
            "server-file" => ("inconclusive", "COPY needs a file"),
            _ => ("pass", ""),
        };
        assert!(check["verdict"] == verdict && check["reason"].to_string().contains(words), "{check:#}");
    }
}
