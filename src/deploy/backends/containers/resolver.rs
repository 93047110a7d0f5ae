//! How containers look up the names that the engine does not know.

use labrun_topology::Plan;

/// Where the engine answers for the names of containers.
const OF_ENGINE: &str = "127.0.0.11";

/// The settings for `/etc/resolv.conf`. With empty lists, the engine takes those of its machine.
#[derive(Debug, Default)]
pub struct Resolver {
    pub servers: Vec<String>,
    pub search: Vec<String>,
    pub options: Vec<String>,
}

impl Resolver {
    pub fn of(plan: &Plan) -> Resolver {
        let server = match plan.moving_name() {
            Some(node) => node.address.to_string(),
            // Nothing answers there. Older engines would ask the machine's servers even from a closed network.
            None if plan.compose.is_some() => "127.0.0.1".to_owned(),
            None => return Resolver::default(),
        };
        // With search domains or with the machine's `ndots`, the engine would not pass a short name on as it is.
        Resolver {
            servers: vec![server],
            search: vec![".".to_owned()],
            options: vec!["timeout:1".to_owned(), "attempts:2".to_owned()],
        }
    }

    /// The file that names the engine's resolver first, and then these servers.
    pub fn file(&self) -> String {
        let mut text = format!("nameserver {OF_ENGINE}\n");
        for server in &self.servers {
            text += &format!("nameserver {server}\n");
        }
        text + &format!("options ndots:0 {}\n", self.options.join(" "))
    }
}
