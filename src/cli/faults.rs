//! `labrun faults` lists the faults. If there is a deployment, it separates those that the deployment does not support.

use serde::Serialize;

use super::{CliError, Globals, exit, output, table};
use labrun_deploy::Deployment;
use labrun_lab::fault_table::{Row, rows};
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};

/// List the faults: what each does, tests and needs.
#[derive(Debug, clap::Args)]
pub struct Args {}

/// A fault, and why the selected deployment does not support it.
#[derive(Debug, Serialize)]
struct Listed {
    #[serde(flatten)]
    row: Row,
    unavailable: Option<String>,
}

impl Args {
    pub fn run(self, globals: &Globals) -> Result<u8, CliError> {
        // Without a deployment, or with several, all faults are listed.
        let deployment = globals.deployment().ok();
        let listed = listed(deployment.as_ref());
        match globals.json {
            true => output::json(&listed)?,
            false => output::print(&shown(&listed, deployment.as_ref()))?,
        }
        Ok(exit::OK)
    }
}

fn listed(deployment: Option<&Deployment>) -> Vec<Listed> {
    let backend = deployment.map(Deployment::backend);
    let rows = rows(locale::lang()).into_iter().map(|row| {
        let unavailable = backend.as_ref().and_then(|backend| {
            backend.deployment().inapplicable(row.fault, None).or_else(|| backend.lacks(row.fault))
        });
        Listed { row, unavailable: unavailable.map(|why| why.to_string()) }
    });
    rows.collect()
}

/// The table of the available faults, and then the others with the reason.
fn shown(listed: &[Listed], deployment: Option<&Deployment>) -> String {
    let mut head = match locale::lang() {
        Lang::Ru => ["Сбой", "Что делает", "Что проверяет", "Отмена", "Нужно"],
        Lang::En => ["Fault", "Does", "Exercises", "Undo", "Needs"],
    }
    .to_vec();
    let line = |Listed { row, .. }: &Listed| {
        [row.fault.word(), row.does, row.exercises, row.undo, row.needs].map(str::to_owned).to_vec()
    };
    let mut available: Vec<_> = listed.iter().filter(|fault| fault.unavailable.is_none()).map(line).collect();
    // What a fault exercises is about the cluster.
    if deployment.is_some_and(|deployment| !deployment.has_postgres()) {
        head.remove(2);
        available.iter_mut().for_each(|row| drop(row.remove(2)));
    }
    let mut text = table::boxed("", &head, &available);
    let missing: Vec<&Listed> = listed.iter().filter(|fault| fault.unavailable.is_some()).collect();
    for alike in missing.chunk_by(|one, next| one.unavailable == next.unavailable) {
        let faults = alike.iter().map(|fault| fault.row.fault.word()).collect::<Vec<_>>().join(", ");
        let (name, why) = (deployment.map_or("", |it| &it.name), alike[0].unavailable.as_deref().unwrap_or_default());
        text += &localized!("Недоступны в {name}: {faults}: {why}\n", "Not available on {name}: {faults}: {why}\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_deploy::testing::deployment;

    #[test]
    fn only_the_faults_that_the_deployment_supports_are_in_the_table() {
        let deployment = deployment();
        let text = shown(&listed(Some(&deployment)), Some(&deployment));
        let (table, rest) = text.split_once("Not available on ha-postgres: isolate, cut, slow: ").expect(&text);
        assert!(table.contains("| freeze ") && !table.contains("| isolate "), "{table}");
        assert!(rest.contains("its nodes share"), "{rest}");
        assert!(shown(&listed(None), None).contains("| isolate "), "without a deployment, all are listed");
    }

    #[test]
    fn without_postgresql_its_faults_and_its_leases_are_not_mentioned() {
        let deployment = labrun_deploy::testing::of_services();
        let text = shown(&listed(Some(&deployment)), Some(&deployment));
        assert!(text.contains("Not available on site: crash, hang, freeze: a PostgreSQL node is needed"), "{text}");
        assert!(text.contains("| pause ") && !text.contains("lease"), "{text}");
    }
}
