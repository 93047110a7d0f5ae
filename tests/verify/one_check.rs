//! A deployed lab with one check, whose steps a test replaces.

use std::fs;

use labrun::lab::model::Lang;
use labrun::record::Run;

use crate::support::Sandbox;

pub struct OneCheck(pub Sandbox);

impl OneCheck {
    /// `nodes` are the entries of a YAML map. PostgreSQL has no agent.
    pub fn deploy(nodes: &str, files: &[(&str, &str)]) -> OneCheck {
        let this = OneCheck(Sandbox::new());
        let lab = this.0.dir().join("lab");
        fs::create_dir_all(lab.join("checks")).unwrap();
        let text = format!(
            "lab: labrun/v1\nname: one\ntitle: One\nlang: en\nparts: [{{id: all, title: All, checks: [{{use: own}}]}}]\n\
             topology: {{defaults: {{postgres: {{agent: none}}}}, nodes: {{{nodes}}}}}"
        );
        for (name, text) in files.iter().chain(&[("lab.yaml", text.as_str())]) {
            fs::write(lab.join(name), text).unwrap();
        }
        this.write(&["wait: {until: {not yet: '1 == 1'}}"]);
        this.0.labrun(&["deploy", lab.to_str().unwrap(), "--no-publish"]).ends(0);
        this
    }

    pub fn write(&self, steps: &[&str]) {
        let text =
            format!("check: labrun/v1\nname: own\ntitle: Own\nproves: It holds.\nsteps: [{{{}}}]", steps.join("}, {"));
        fs::write(self.0.dir().join("lab/checks/own.yaml"), text).unwrap();
    }

    /// Asserts the verdict of the steps, and a part of its reason.
    pub fn gives(&self, steps: &[&str], verdict: &str, words: &str) -> Run {
        self.write(steps);
        let result = self.0.labrun(&["verify", "--lang", "en"]).all();
        assert!(result.contains("verdict:"), "{result}");
        let run = labrun::report::read_run(&self.0.output.join("one/runs/latest")).unwrap();
        let reason = run.parts[0].checks[0].reason.clone().unwrap_or_default();
        assert!(run.verdict.word() == verdict && reason.get(Lang::En).contains(words), "{steps:?}\n{result}");
        run
    }

    pub fn report(&self) -> String {
        self.0.labrun(&["report", "--lang", "en"]).ends(0);
        let read = |name| fs::read_to_string(self.0.output.join(format!("one/runs/latest/{name}.en.md")));
        read("report").unwrap() + &read("by-hand").unwrap_or_default() + &read("evidence").unwrap()
    }

    /// The number of rows in a table of the node `db`.
    pub fn count(&self, rows: &str) -> u64 {
        let table = self.0.labrun(&["sql", "--on", "db", &format!("SELECT count(*) FROM {rows}")]).ends(0).out;
        table.lines().find_map(|line| line.trim().parse().ok()).expect(&table)
    }
}
