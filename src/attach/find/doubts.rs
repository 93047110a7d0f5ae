//! Why the checks may have missed the container that the project's author meant.

use super::Doubt;
use super::candidate::Candidate;
use super::problem::node_advice;
use super::wanted::{Fit, Place, Sign, Wanted};
use labrun_lab::{Text, text};

/// One doubt for each group of like nodes. `left_over` are the containers that are no node.
pub fn of_choices(wanted: &[Wanted], pairs: &[(&Wanted, &Candidate)], left_over: &[&Candidate]) -> Vec<Doubt> {
    let mut groups: Vec<(&Wanted, Vec<String>, Text)> = Vec::new();
    for node in wanted {
        let chosen = pairs.iter().find(|(it, _)| it.name == node.name).map(|(_, chosen)| *chosen);
        let why = match chosen {
            Some(chosen) => of_chosen(node, chosen, left_over),
            None => of_absent(node, left_over),
        };
        let Some(why) = why else { continue };
        // A condition about `depends_on` is about both of its ends.
        let is_concerned = |name: &String| chosen.iter().chain(left_over).any(|it| it.service == *name);
        let dependents = pairs.iter().filter(|(_, it)| it.dependencies.iter().any(is_concerned));
        let mut names = vec![node.name.clone()];
        names.extend(dependents.map(|(it, _)| it.name.clone()).filter(|name| *name != node.name));
        match groups.iter_mut().find(|(first, ..)| first.is_like(node)) {
            Some((_, known, _)) => known.extend(names),
            None => groups.push((node, names, why)),
        }
    }
    groups.into_iter().map(|(_, names, why)| Doubt::Choice(names, why)).collect()
}

fn of_absent(node: &Wanted, left_over: &[&Candidate]) -> Option<Text> {
    let (name, other) = (&node.name, &left_over.iter().find(|it| node.ports.is_empty() || !it.is_job())?.service);
    Some(text!(
        "узел `{name}` не найден, но им может быть сервис `{other}`; {}",
        "the node `{name}` was not found, but it can be the service `{other}`; {}",
        node_advice(name)
    ))
}

fn of_chosen(node: &Wanted, chosen: &Candidate, left_over: &[&Candidate]) -> Option<Text> {
    let (name, service, own) = (&node.name, &chosen.service, node.fit(chosen));
    let is_complete = own.is_some_and(Fit::is_complete);
    let is_stated = chosen.labels.node.is_some() || (name == service && (is_complete || node.has_only_ports));
    let is_guess = name != service && own.is_none_or(|own| own.sign == Sign::Ports);
    let fits_as_well = |fit: Fit| match fit.sign {
        Sign::Ports => false,
        Sign::Published => own.is_none_or(|own| own.sign <= Sign::Published),
        Sign::Program => true,
        Sign::Serves => fit.is_complete() || !is_complete,
    };
    let can_be_meant = |other: &Candidate| {
        if node.has_only_ports { !other.is_job() && !other.is_behind(chosen) } else { !other.ports().is_empty() }
    };
    match left_over.iter().find(|it| node.fit(it).is_some_and(fits_as_well) || (is_guess && can_be_meant(it))) {
        // It can take over a role, whatever the others are called.
        Some(Candidate { service: other, .. }) if node.place == Place::Interchangeable => Some(text!(
            "в проекте больше таких узлов, как `{name}`, чем в лабораторной, и проверки не видели `{other}`",
            "the project has more nodes like `{name}` than the lab, and the checks did not see `{other}`"
        )),
        _ if is_stated => None,
        Some(other) => Some(could_be(node, chosen, other)),
        // The steps were written for the lab's program, and may not work with another one.
        None if is_guess && !node.has_only_ports && !chosen.ports().is_empty() => Some(text!(
            "сервис `{service}` принят за узел `{name}`, хотя в нём работает другая программа; {}",
            "the service `{service}` was taken for the node `{name}`, although it runs another program; {}",
            node_advice(name)
        )),
        None => None,
    }
}

pub fn could_be(node: &Wanted, chosen: &Candidate, other: &Candidate) -> Text {
    let (node, chosen, other) = (&node.name, &chosen.service, &other.service);
    text!(
        "за узел `{node}` принят сервис `{chosen}`, но им может быть и `{other}`; {}",
        "the service `{chosen}` was taken for the node `{node}`, but that can also be `{other}`; {}",
        node_advice(node)
    )
}
