//! Gives each container a fixed address. Otherwise a node that is started again gets the lowest free one, such as that of
//! a finished job, and the checks would look for it in the wrong place.

use bollard::models::{Ipam, IpamConfig, NetworkCreateRequest};
use labrun_engine::{Engine, EngineError};
use labrun_lab::text;
use serde_json::{Value, json};

use labrun_engine::project::PROJECT;

/// How often a subnet is chosen again because another project has taken it.
const ATTEMPTS: usize = 10;

/// Changes an isolated compose file, and creates those of its networks that have no subnet.
pub async fn fix(engine: &Engine, project: &str, compose: &mut Value, clients: usize) -> Result<(), EngineError> {
    for (network, settings) in compose["networks"].as_object().cloned().unwrap_or_default() {
        let mut services = compose["services"].as_object().into_iter().flat_map(|services| services.values());
        if services.all(|service| service["networks"].get(&network).is_none()) {
            continue;
        }
        let subnet = match settings["ipam"]["config"][0]["subnet"].as_str() {
            Some(subnet) => subnet.to_owned(),
            None => {
                let name = format!("{project}_{network}");
                compose["networks"][&network] = json!({"external": true, "name": name});
                create(engine, project, &name).await?
            }
        };
        assign(compose, &network, &subnet, clients);
    }
    Ok(())
}

/// Returns the subnet. The engine allows fixed addresses only in one that it was given, but only it knows a free one. So
/// the network is created twice.
async fn create(engine: &Engine, project: &str, name: &str) -> Result<String, EngineError> {
    let docker = engine.docker();
    let request = |ipam| NetworkCreateRequest {
        name: name.to_owned(),
        internal: Some(true),
        labels: Some([(PROJECT.to_owned(), project.to_owned())].into()),
        ipam,
        ..Default::default()
    };
    let attempt = async || {
        let id = docker.create_network(request(None)).await?.id;
        let chosen = docker.inspect_network(&id, None).await?.ipam.and_then(|ipam| ipam.config);
        let subnet = chosen.into_iter().flatten().filter_map(|one| one.subnet).find(|subnet| subnet.contains('.'));
        docker.remove_network(&id).await?;
        let config = Some(vec![IpamConfig { subnet: subnet.clone(), ..Default::default() }]);
        docker.create_network(request(Some(Ipam { config, ..Default::default() }))).await?;
        Ok(subnet.unwrap_or_default())
    };
    for _ in 1..ATTEMPTS {
        if let Ok(subnet) = attempt().await {
            return Ok(subnet);
        }
    }
    attempt().await.map_err(engine.failed(text!("создать сеть {name}", "create the network {name}")))
}

/// The first address is the gateway's, and the next ones stay free for labrun's own container and the lab's clients.
fn assign(compose: &mut Value, network: &str, subnet: &str, clients: usize) -> Option<()> {
    let all = subnet.parse::<ipnet::Ipv4Net>().ok()?.hosts().skip(2);
    let written = compose.to_string();
    let mut free = all.filter(|address| !written.contains(&format!("\"{address}\""))).skip(clients);
    for service in compose["services"].as_object_mut()?.values_mut() {
        let settings = service.get_mut("networks").and_then(|networks| networks.get_mut(network));
        if let Some(settings) = settings.filter(|settings| settings["ipv4_address"].is_null()) {
            settings["ipv4_address"] = json!(free.next()?);
        }
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_addresses_that_a_project_has_chosen_stay_its_own() {
        let mut compose = json!({"services": {
            "a": {"networks": {"n": {}}}, "b": {"networks": {"n": {"ipv4_address": "10.1.0.3"}}},
            "c": {"networks": {"n": {}}}, "d": {"network_mode": "service:a"},
        }});
        assign(&mut compose, "n", "10.1.0.0/24", 0);
        let addresses = ["a", "b", "c", "d"].map(|name| &compose["services"][name]["networks"]["n"]["ipv4_address"]);
        assert_eq!(json!(addresses), json!(["10.1.0.4", "10.1.0.3", "10.1.0.5", null]));
    }
}
