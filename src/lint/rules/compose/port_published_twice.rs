use std::collections::HashMap;

use labrun_compose::project::{Port, Service};
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "port-published-twice",
    code: Code::HostPort,
    effect: Effect::Start,
    explanation: Explanation {
        en: "A port of the host can lead to only one container. If two containers publish the same port of the host, \
             the second container does not start.",
        ru: "Порт хоста может вести только к одному контейнеру. Если два контейнера публикуют один и тот же порт \
             хоста, второй контейнер не запускается.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "    ports: ['5433:5432']\n",
        right: "    ports: ['5434:5432']\n",
        setup: &[
            ("compose.yaml", "  second:\n", "  second:\n    ports: ['5434:5432']\n"),
            ("compose.yaml", "  first:\n", "  first:\n    ports: ['5433:5432']\n"),
        ],
    },
    check,
};

/// A graded copy publishes no ports, so no run shows this mistake. It is therefore looked for in every project.
fn check(context: &Context) -> Vec<Problem> {
    let (mut taken, mut problems) = (HashMap::<u16, Vec<(&Port, &Service)>>::new(), Vec::new());
    for service in context.project.services.iter().filter(|service| may_publish(service)) {
        for port in &service.ports {
            let Some(host) = host_port(port) else { continue };
            let others = taken.entry(host).or_default();
            let first = others.iter().find(|(other, _)| collide(other, port)).copied();
            others.push((port, service));
            let problem = match first {
                // Compose removes a repeated entry.
                Some((other, of)) if of.name == service.name && other.container == port.container => continue,
                Some((_, Service { name: other, .. })) => {
                    let message = text!(
                        "порт {host} хоста публикуют и `{other}`, и `{}`",
                        "port {host} of the host is published by both `{other}` and `{}`",
                        service.name
                    );
                    Problem::new(message).advice(text!(
                        "укажите слева от двоеточия другой порт",
                        "use another port to the left of the colon"
                    ))
                }
                // A swarm publishes it once for all of them, and the file does not always show that it is for one.
                None if service.replicas > 1 && !context.surroundings.is_swarm => {
                    let message = text!(
                        "порт {host} хоста публикуют все контейнеры `{}`",
                        "port {host} of the host is published by all containers of `{}`",
                        service.name
                    );
                    Problem::new(message)
                        .advice(text!("укажите только порт контейнера", "name only the port of the container"))
                        .doubtful_if(context.lab.is_none())
                }
                None => continue,
            };
            problems.push(problem.within(context, &port.at));
        }
    }
    problems
}

/// The port of the host, unless the engine chooses it.
fn host_port(port: &Port) -> Option<u16> {
    port.host.as_ref()?.parse().ok().filter(|number| *number != 0)
}

/// Whether `ports` has an effect. It has none without a container, or in the network of the host.
fn may_publish(service: &Service) -> bool {
    service.replicas > 0 && service.network_mode.as_deref() != Some("host")
}

/// Whether two entries publish the same port of the host on a common address.
fn collide(a: &Port, b: &Port) -> bool {
    let address = |port: &Port| port.host_ip.clone().filter(|address| address != "0.0.0.0");
    let (ours, theirs) = (address(a), address(b));
    a.is_udp == b.is_udp && (ours.is_none() || theirs.is_none() || ours == theirs)
}
