//! `labrun doctor`.

use super::lab_here::named_or_default;
use super::{CliError, Globals, exit, output};
use labrun_deploy::doctor::{Finding, Level, examine, examine_engine};
use labrun_deploy::{BackendKind, DeployError, sketch_for};
use labrun_lab::localized;

/// Check whether this machine can run a lab.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Check the programs and ports that this lab needs [default: the lab.yaml in the current folder, otherwise ha-postgres]
    pub lab: Option<String>,
    /// Add N to every published port.
    #[arg(long, value_name = "N", default_value_t = 0)]
    port_offset: u16,
    /// Where the nodes will run: as local processes or in Docker containers.
    #[arg(long, value_name = "BACKEND", default_value = "local")]
    pub backend: BackendKind,
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let loaded = labrun_lab::load(named_or_default(self.lab.as_deref()))?;
        labrun_topology::check_runnable(&loaded).map_err(DeployError::from)?;
        let plan = sketch_for(&loaded, self.port_offset, self.backend).map_err(DeployError::from)?;
        let findings = match self.backend {
            BackendKind::Docker => examine_engine(&plan, &globals.output).await,
            BackendKind::Local | BackendKind::Attached => examine(&plan, &globals.output),
        };
        let ready = findings.iter().all(|finding| finding.level != Level::Error);
        if globals.json {
            output::json(&serde_json::json!({"ready": ready, "findings": findings}))?;
        } else {
            let verdict = match ready {
                true => localized!("на этой машине можно запустить лабораторную", "this machine can run the lab"),
                false => localized!("на этой машине нельзя запустить лабораторную", "this machine cannot run the lab"),
            };
            let lines: String = findings.iter().map(|finding| line(finding, globals.colors_out())).collect();
            output::print(&format!("{lines}{verdict}\n"))?;
        }
        Ok(if ready { exit::OK } else { exit::FAILURE })
    }
}

fn line(finding: &Finding, colors: bool) -> String {
    let (word, color) = match finding.level {
        Level::Ok => (localized!("ок", "ok"), 32),
        Level::Warning => (localized!("внимание", "warning"), 33),
        Level::Error => (localized!("ошибка", "missing"), 31),
    };
    let word = if colors { format!("\x1b[{color}m{word:<8}\x1b[0m") } else { format!("{word:<8}") };
    let remedy = finding.remedy.as_ref().map(|remedy| format!("\n{:28}-> {remedy}", "")).unwrap_or_default();
    // A subject can be longer than its column.
    format!("{word}{:<19} {}{remedy}\n", finding.title(), finding.found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_shows_its_remedy() {
        let found = |level, remedy: Option<&str>| Finding {
            subject: "HAProxy".into(),
            level,
            found: "not in PATH".into(),
            remedy: remedy.map(str::to_owned),
        };
        assert_eq!(line(&found(Level::Ok, None), false), "ok      HAProxy             not in PATH\n");
        let missing = line(&found(Level::Error, Some("apt-get install haproxy")), false);
        assert_eq!(
            missing,
            "missing HAProxy             not in PATH\n                            -> apt-get install haproxy\n"
        );
        let long = Finding { subject: "confluentinc/cp-zookeeper:7.7.1".into(), ..found(Level::Ok, None) };
        assert!(line(&long, false).contains("7.7.1 not in PATH"));
        assert!(line(&found(Level::Warning, None), true).starts_with("\x1b[33mwarning"));
    }
}
