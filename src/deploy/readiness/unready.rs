//! A deployment that started, but whose cluster did not become ready.

use labrun_diagnosis::{Diagnosis, Origin};
use labrun_lab::model::Text;
use labrun_lab::text;

use super::cluster::evidence;
use super::diagnosis::{Concern, Watch};
use crate::{DeployError, Deployment};
use labrun_observe::not_ready;

/// Why the cluster of a deployment is not ready, although this machine works.
#[derive(Debug)]
pub struct Unready {
    /// The reason, for the report of a run.
    pub reason: Text,
    /// Whether the lab has a mistake. Otherwise the cause is unknown.
    pub is_mistake: bool,
    /// The same as an error, for commands that need a ready cluster.
    pub error: DeployError,
}

impl Unready {
    /// A mistake in the lab.
    pub async fn mistake(deployment: &Deployment, found: Diagnosis) -> Unready {
        let evidence = match found.error() {
            Some(_) => Text::each(|lang| found.text(lang).trim_end().to_owned()),
            None => {
                let observer = deployment.observer();
                let view = observer.look().await;
                let suspects = not_ready(&view, observer.proxy_page()).map(|it| it.suspects).unwrap_or_default();
                evidence(deployment, &view, &suspects).await
            }
        };
        // The text of a diagnosis ends with its remedy, and a run shows that text below the reason.
        let shown = if found.error().is_some() { found.brief() } else { found.brief_with_remedy() };
        let error = DeployError::Mistake { reason: shown, evidence };
        Unready { reason: found.brief(), is_mistake: true, error }
    }

    /// Decides by its diagnosis whether an error of the start is a failure of this machine. If not, it is returned as `Ok`.
    pub async fn of(deployment: &Deployment, error: DeployError) -> Result<Unready, DeployError> {
        let DeployError::NotUp { node, after_s, last_status, .. } = &error else { return Err(error) };
        let backend = deployment.backend();
        let found = Watch::new(&*backend).diagnose(&Concern { uses_proxy: true, ..Concern::default() }).await;
        match found {
            Some(found) if found.origin == Origin::Machine => return Err(error),
            // A program that still runs may only be slow.
            Some(found) if found.origin < Origin::Machine && found.ending.is_some() => {
                return Ok(Unready::mistake(deployment, found).await);
            }
            _ => {}
        }
        let reason = text!(
            "{node} не готов за {after_s} с, и причина неизвестна: {last_status}",
            "{node} is not ready after {after_s} s, and the cause is unknown: {last_status}"
        );
        Ok(Unready { reason, is_mistake: false, error })
    }
}
