//! The Patroni settings of a node, with its mistakes.

use std::collections::HashSet;

use serde_json::{Map, Value, json};

use super::{Differences, ports, store};
use crate::lab::patroni_keys::{ADDRESSES, OTHER_STORES, OWN, SECTIONS, is_host};
use labrun_compose::member::Member;
use labrun_compose::store::Address;
use labrun_compose::submission::Submission;
use labrun_lab::text;

/// Settings with files or programs of the image, which a lab does not have.
const FILES: [&str; 11] = [
    "restapi.certfile",
    "restapi.keyfile",
    "restapi.keyfile_password",
    "restapi.cafile",
    "restapi.verify_client",
    "bootstrap.post_init",
    "bootstrap.post_bootstrap",
    "postgresql.callbacks",
    "postgresql.parameters.ssl",
    "postgresql.parameters.ssl_cert_file",
    "postgresql.parameters.ssl_key_file",
];

/// The name in the lab of a host in the project. If there is no such service, the name has no node in the lab either.
pub fn lab_host(submission: &Submission, host: &str) -> String {
    match submission.service_at(host) {
        Some(service) => service.name.clone(),
        None if is_host(host) => host.to_owned(),
        None => host.chars().take(63).map(|c| if c.is_ascii_alphanumeric() { c } else { '-' }).collect(),
    }
}

/// The settings from a member's file and environment, without those that labrun sets itself.
pub fn fragment(submission: &Submission, member: &Member, differences: &mut Differences) -> Map<String, Value> {
    let Value::Object(mut all) = member.tree.to_value() else { return Map::new() };
    for (path, text) in member.environment() {
        set(&mut all, path, json!(text));
    }
    for (user, key) in
        [("superuser", "username"), ("superuser", "password"), ("replication", "username"), ("replication", "password")]
    {
        let path = ["postgresql", "authentication", user, key];
        // A password such as `0189` is text for Patroni.
        if let Some(text) = member.written(&path) {
            set(&mut all, &path, json!(text));
        }
    }
    for path in FILES {
        let keys: Vec<&str> = path.split('.').collect();
        if take(&mut all, &keys).is_some() {
            let text = text!(
                "`{path}`: в лабораторной нет файлов из образа",
                "`{path}`, because a lab does not have the files of the image"
            );
            if !differences.left_out.contains(&text) {
                differences.left_out.push(text);
            }
        }
    }
    for path in OWN.iter().copied().chain(ADDRESSES.map(|(path, _)| path)).chain(OTHER_STORES.iter().copied()) {
        take(&mut all, &path.split('.').collect::<Vec<_>>());
    }
    // Patroni ignores a section that is not a mapping, but a lab does not accept it.
    for section in SECTIONS.iter().filter(|section| !section.path.is_empty()) {
        let keys: Vec<&str> = section.path.split('.').collect();
        if crate::lab::settings::at(&all, &keys).is_some_and(|value| !value.is_object()) {
            take(&mut all, &keys);
        }
    }
    for (path, value) in wrong_addresses(submission, member) {
        set(&mut all, &path, value);
    }
    all
}

/// The addresses that differ from those that labrun would set.
fn wrong_addresses(submission: &Submission, member: &Member) -> Vec<([&'static str; 2], Value)> {
    let mut wrong = Vec::new();
    let lab_dcs = submission.lab_store();
    let has_it = member.store().is_some_and(|own| own == lab_dcs || (own.is_etcd() && lab_dcs.is_etcd()));
    let hosts = member.addresses().filter(|_| has_it).unwrap_or_default();
    let is_ip = |host: &str| host == "localhost" || host.parse::<std::net::IpAddr>().is_ok();
    let servers = submission.servers(lab_dcs);
    if !hosts.is_empty() && !hosts.iter().any(|address| is_ip(&address.host)) {
        let hosts = hosts.into_iter().map(|Address { host, port, .. }| {
            let server = submission.service_at(&host).filter(|service| lab_dcs.is_served_by(service));
            let port = port.unwrap_or(lab_dcs.port());
            let port = server.map_or(port, |service| ports::of_server(port, store::port(service), lab_dcs));
            (lab_host(submission, &host), port)
        });
        let hosts: Vec<_> = hosts.collect();
        let names: HashSet<&str> = servers.iter().map(|server| server.name.as_str()).collect();
        let is_right = |(host, port): &(String, u16)| names.contains(host.as_str()) && *port == lab_dcs.port();
        let has_all = servers.iter().all(|server| hosts.iter().any(|(host, _)| *host == server.name));
        if !hosts.iter().all(is_right) || !has_all {
            let hosts = hosts.iter().map(|(host, port)| format!("{host}:{port}"));
            wrong.push(([lab_dcs.section(), "hosts"], hosts.collect::<Vec<_>>().into()));
        }
    }
    for (section, default) in [("restapi", 8008), ("postgresql", 5432)] {
        let Some((host, port)) = member.connect(section).filter(|(host, _)| !is_ip(host)) else { continue };
        let (own, found) = (member.service.as_ref().map(|service| &service.name), lab_host(submission, &host));
        let port = ports::of_member(port.unwrap_or(default), submission.member_of(&found));
        if own != Some(&found) || port != default {
            wrong.push(([section, "connect_address"], json!(format!("{found}:{port}"))));
        }
    }
    wrong
}

/// Sets a value, and creates its parents if they are missing.
pub fn set(map: &mut Map<String, Value>, path: &[&str], value: Value) {
    let Some((first, rest)) = path.split_first() else { return };
    if rest.is_empty() {
        map.insert((*first).to_owned(), value);
        return;
    }
    let below = map.entry(*first).or_insert_with(|| json!({}));
    if !below.is_object() {
        *below = json!({});
    }
    if let Some(below) = below.as_object_mut() {
        set(below, rest, value);
    }
}

/// Removes a value, and its parent mapping if that becomes empty.
fn take(map: &mut Map<String, Value>, path: &[&str]) -> Option<Value> {
    let (first, rest) = path.split_first()?;
    if rest.is_empty() {
        return map.shift_remove(*first);
    }
    let Some(Value::Object(below)) = map.get_mut(*first) else { return None };
    let taken = take(below, rest);
    if taken.is_some() && below.is_empty() {
        map.shift_remove(*first);
    }
    taken
}
