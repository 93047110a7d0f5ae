//! Cuts the network between containers with routes in the sender's network (`labrun-agent lose`).
//!
//! The routes disappear with a container's network, so they must be set again after a node was restarted. A stopped
//! node sends nothing and needs no rules.

use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;

use serde::Deserialize;

use super::container;
use super::portable::PortableProgram;
use crate::backends::local::programs::Search;
use crate::{DeployError, Deployment, LinkFault, NetworkRule};
use labrun_engine::{Engine, visit};
use labrun_lab::{Text, text};
use labrun_operation::file_error::FileAct;

/// The output of `labrun-agent lose`.
#[derive(Deserialize)]
struct Lost {
    lost: Vec<IpAddr>,
}

/// The addresses of the running nodes.
struct Addresses(BTreeMap<String, Vec<IpAddr>>);

/// Replaces the rules of the running nodes.
pub async fn set_network_rules(
    engine: &Engine,
    deployment: &Deployment,
    rules: &[NetworkRule],
    labels: &HashMap<String, String>,
) -> Result<Vec<NetworkRule>, DeployError> {
    if let Some(slow) = rules.iter().find(|rule| matches!(rule.fault, LinkFault::Slow { .. })) {
        let what = text!("замедлить связь от {} к {}", "slow down the network from {} to {}", slow.from, slow.to);
        return Err(DeployError::process(
            what,
            text!("связь между контейнерами можно только разорвать", "the network between containers can only be cut"),
        ));
    }
    let addresses = Addresses::of(engine, deployment).await?;
    let args = |node: &str| {
        let to = rules.iter().filter(|rule| rule.from == node).flat_map(|rule| addresses.at(&rule.to));
        std::iter::once("lose".to_owned()).chain(to.map(IpAddr::to_string)).collect()
    };
    addresses.visit_all(engine, deployment, args, labels).await?;
    // A stopped receiver has no address, so there is nothing to cut.
    let runs = |rule: &&NetworkRule| addresses.0.contains_key(&rule.from) && addresses.0.contains_key(&rule.to);
    Ok(rules.iter().filter(runs).cloned().collect())
}

/// Returns the active rules, sorted.
pub async fn network_rules(
    engine: &Engine,
    deployment: &Deployment,
    labels: &HashMap<String, String>,
) -> Result<Vec<NetworkRule>, DeployError> {
    let addresses = Addresses::of(engine, deployment).await?;
    let args = |_: &str| vec!["lose".to_owned(), "--look".to_owned()];
    let lost = addresses.visit_all(engine, deployment, args, labels).await?;
    Ok(addresses.rules(&lost))
}

impl Addresses {
    async fn of(engine: &Engine, deployment: &Deployment) -> Result<Addresses, DeployError> {
        let mut found = BTreeMap::new();
        for node in &deployment.nodes {
            let there = container(engine, node)?.inspect().await?;
            if there.state.is_none_or(|state| state.running != Some(true)) {
                continue;
            }
            let networks = there.network_settings.and_then(|settings| settings.networks).unwrap_or_default();
            let own = networks.into_values().flat_map(|network| [network.ip_address, network.global_ipv6_address]);
            let own: Vec<IpAddr> = own.flatten().filter_map(|address| address.parse().ok()).collect();
            if !own.is_empty() {
                found.insert(node.name.clone(), own);
            }
        }
        Ok(Addresses(found))
    }

    fn at(&self, node: &str) -> impl Iterator<Item = &IpAddr> {
        self.0.get(node).into_iter().flatten()
    }

    /// Converts the dropped addresses of each node to rules. The traffic to a node is cut if all its addresses are
    /// dropped.
    fn rules(&self, lost: &BTreeMap<String, Vec<IpAddr>>) -> Vec<NetworkRule> {
        let cut = |from: &String, to: &String| {
            let lost = lost.get(from).map(Vec::as_slice).unwrap_or_default();
            from != to && self.at(to).all(|address| lost.contains(address))
        };
        let pairs = self.0.keys().flat_map(|from| self.0.keys().map(move |to| (from, to)));
        let cut = pairs.filter(|(from, to)| cut(from, to));
        cut.map(|(from, to)| NetworkRule { from: from.clone(), to: to.clone(), fault: LinkFault::Cut }).collect()
    }

    /// Runs `labrun-agent lose` in the networks of all running nodes in parallel.
    async fn visit_all(
        &self,
        engine: &Engine,
        deployment: &Deployment,
        args: impl Fn(&str) -> Vec<String>,
        labels: &HashMap<String, String>,
    ) -> Result<BTreeMap<String, Vec<IpAddr>>, DeployError> {
        let agent = PortableProgram::read(&Search::from_env().agent_for_images()?)?;
        let packed =
            visit::pack(&agent.files(visit::PROGRAM)).map_err(DeployError::io(FileAct::Pack, visit::PROGRAM))?;
        let visits = self.0.keys().map(|node| {
            let (args, packed, labels) = (args(node), packed.clone(), labels.clone());
            async move {
                let host = super::name(deployment.known(node)?)?;
                let ran = engine.visit(host, packed, &args, labels).await?;
                let failed = |why: Text| {
                    DeployError::process(text!("изменить сеть узла {node}", "change the network of {node}"), why)
                };
                if ran.code != Some(0) {
                    return Err(failed(Text::Same(ran.stderr.trim().to_owned())));
                }
                let answer: Lost = serde_json::from_str(&ran.stdout).map_err(|error| failed(Text::of(&error)))?;
                Ok::<_, DeployError>((node.clone(), answer.lost))
            }
        });
        Ok(futures_util::future::try_join_all(visits).await?.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn traffic_is_cut_if_all_addresses_are_dropped() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        let nodes = [("a", vec!["10.0.0.1"]), ("b", vec!["10.0.0.2", "fd00::2"]), ("c", vec!["10.0.0.3"])];
        let of = |(name, all): (&str, Vec<&str>)| (name.to_owned(), all.into_iter().map(ip).collect());
        let addresses = Addresses(nodes.into_iter().map(of).collect());
        let lost = [("a", vec!["10.0.0.2", "10.0.0.3"]), ("b", vec!["10.0.0.1"])].into_iter().map(of).collect();
        let cut = addresses.rules(&lost);
        let pairs: Vec<String> = cut.iter().map(|rule| format!("{}>{}", rule.from, rule.to)).collect();
        assert_eq!(pairs, ["a>c", "b>a"], "one address of b can still be reached from a");
        assert!(cut.iter().all(|rule| rule.fault == LinkFault::Cut));
    }
}
