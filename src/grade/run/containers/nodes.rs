//! Waits until the lab's services and plain PostgreSQL nodes are found in a project, and tells when a failure of the checks
//! can be labrun's own.

use std::time::{Duration, Instant};

use labrun_attach::{Counterpart, Counterparts, survey, with_remedy};
use labrun_compose::project::Project;
use labrun_diagnosis::Diagnosis;
use labrun_lab::locale::in_each;
use labrun_lab::localized;
use labrun_lab::model::{Text, Topology};
use labrun_record::texts::{both, displayed};
use labrun_record::{Run, Verdict};

use super::failure::Failure;
use super::services::Services;
use super::{CREATION_LIMIT, Containers, Subject};

const INTERVAL: Duration = Duration::from_secs(1);

impl Containers {
    /// A result counts when it is seen twice, because a server can end right after it has opened its ports.
    pub(super) async fn find_nodes(
        &self,
        subject: &Subject<'_>,
        project: &Project,
        lab: &Topology,
        services: &mut Services<'_>,
    ) -> Result<(), Failure> {
        let (started, mut last) = (Instant::now(), None);
        while lab.nodes_to_find().next().is_some() {
            self.look(subject, services).await?;
            let now = survey(&self.engine, subject.name, project, lab).await;
            let now = now.map_err(|error| Failure::Machine(displayed(error)))?;
            if (!now.can_change && last.as_ref() == Some(&now)) || started.elapsed() > CREATION_LIMIT {
                let found = now.found.map_err(|problem| Failure::Unmapped(with_remedy(&problem)))?;
                services.set_nodes(&found);
                break;
            }
            last = Some(now);
            tokio::time::sleep(INTERVAL).await;
        }
        Ok(())
    }
}

/// Why a run that did not pass may say nothing about the project.
pub fn doubts(run: &Run, diagnosis: Option<&Diagnosis>, found: &Counterparts, services: &Services<'_>) -> Vec<Text> {
    let mut doubts = found.doubts.clone();
    doubts.extend(services.isolation_doubt());
    let has_points = run.parts.iter().flat_map(|part| &part.checks).any(|check| check.points.0 > 0);
    let blamed = diagnosis.and_then(|it| found.nodes.iter().find(|node| Some(&node.service) == it.node.as_ref()));
    if let Some(Counterpart { service, .. }) = blamed.filter(|it| !has_points && !services.has_ended(&it.service)) {
        doubts.push(both(
            format!("проверки не дали баллов, но `{service}` работает, и ошибка в его журнале может быть ни при чём"),
            format!("the checks gave no points, but `{service}` runs, and the error in its log may be unrelated"),
        ));
    }
    let steps = run.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.steps);
    let mut failed = steps.filter(|step| step.action == "exec" && step.verdict == Verdict::Fail);
    let on_server = failed.find_map(|step| {
        let node = run.facts.iter().find(|fact| step.facts.contains(&fact.id))?.node.as_ref()?;
        run.nodes.iter().find(|it| it.name == *node && it.service.is_plain())
    });
    doubts.extend(on_server.map(|node| {
        in_each(|| {
            localized!(
                "команда лабораторной не сработала на {}, но у контейнера проекта могут быть другие пользователь и папки",
                "a command of the lab failed on {}, but the project's container can have another user and other folders",
                node.name
            )
        })
    }));
    doubts
}

/// A diagnosis whose node has the project's name.
pub fn with_service(diagnosis: &Diagnosis, found: &Counterparts) -> Diagnosis {
    let own = found.nodes.iter().find(|it| Some(&it.node) == diagnosis.node.as_ref());
    Diagnosis { node: own.map(|it| &it.service).or(diagnosis.node.as_ref()).cloned(), ..diagnosis.clone() }
}
