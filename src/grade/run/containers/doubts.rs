//! Why the result of a run in the isolated copy may not be that of the project.

use labrun_attach::{Counterparts, Doubt};
use labrun_compose::project::Project;
use labrun_diagnosis::Diagnosis;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_record::{Run, Verdict};

use crate::run::MOST_ORDERS;

/// Programs that download something.
const DOWNLOADERS: [&str; 12] =
    ["apk", "apt", "apt-get", "curl", "dnf", "git", "npm", "npx", "pip", "pip3", "wget", "yum"];

/// Whether a container may download something when it starts. In the copy, that can fail without any message.
pub fn may_download(project: &Project) -> bool {
    let mut commands = project.services.iter().flat_map(|service| service.startup.commands.iter());
    commands.any(|command| DOWNLOADERS.contains(&command.program()))
}

/// The choices of nodes and ports that can have caused a failure, and that the author can decide with a label.
pub fn of_choices(found: &Counterparts) -> Vec<Text> {
    let doubts = found.doubts.iter().filter(|doubt| match doubt {
        Doubt::Choice(_) => true,
        Doubt::Order(_) => found.orders > MOST_ORDERS,
        Doubt::NotListening(..) => false,
    });
    doubts.map(|doubt| doubt.text().clone()).collect()
}

/// A service that may only have been slow, because it shows no error.
pub fn of_slow_service(found: &Counterparts, diagnosis: Option<&Diagnosis>) -> Option<Text> {
    let has_cause = diagnosis.is_some_and(|found| found.error().is_some() || found.ending.is_some());
    found.doubts.iter().find(|doubt| matches!(doubt, Doubt::NotListening(..)) && !has_cause).map(|it| it.text().clone())
}

/// A command of the lab that has failed in a PostgreSQL container of the project.
pub fn of_command(run: &Run) -> Option<Text> {
    let steps = run.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.steps);
    let mut failed = steps.filter(|step| step.action == "exec" && step.verdict == Verdict::Fail);
    let node = failed.find_map(|step| {
        let node = run.facts.iter().find(|fact| step.facts.contains(&fact.id))?.node.as_ref()?;
        run.nodes.iter().find(|it| it.name == *node && it.service.is_plain())
    })?;
    Some(text!(
        "команда лабораторной не сработала на {}, но у контейнера проекта могут быть другие пользователь и папки",
        "a command of the lab failed on {}, but the project's container can have another user and other folders",
        node.name
    ))
}

/// A diagnosis whose node has the project's name.
pub fn with_service(diagnosis: &Diagnosis, found: &Counterparts) -> Diagnosis {
    let own = found.nodes.iter().find(|it| Some(&it.node) == diagnosis.node.as_ref());
    Diagnosis { node: own.map(|it| &it.service).or(diagnosis.node.as_ref()).cloned(), ..diagnosis.clone() }
}
