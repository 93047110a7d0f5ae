//! The legacy builder discards what `RUN` changes in a volume, such as the mode 700 without which no standby starts. No
//! instruction removes a volume, so the build starts from a copy of the base image that has none, and declares them at its end.

use bollard::models::{HealthConfig, ImageConfig};
use serde_json::json;

use super::script::Script;
use super::stages::Stages;
use super::words::literal;
use crate::run::containers::builder::POSTGRES_VOLUME;

/// Whether a command may change a volume of this image. The copy takes a while, so it is not made for every image.
pub fn may_change(stages: &Stages, image: &ImageConfig) -> bool {
    let volumes = image.volumes.as_deref().unwrap_or_default();
    if volumes.is_empty() || !stages.statements().any(|statement| statement.keyword == "RUN") {
        return false;
    }

    let names: Vec<&str> = volumes.iter().map(String::as_str).chain(POSTGRES_VOLUME).collect();
    for statement in stages.statements() {
        let mut texts = statement.documents.iter().map(|document| &document.text).chain([&statement.rest]);
        if texts.any(|text| names.iter().any(|name| text.contains(name))) {
            return true;
        }
    }
    false
}

/// The instructions after `FROM scratch` that give the files and the settings of an image, except its volumes and labels.
pub fn copy_without(id: &str, image: &ImageConfig, line: usize) -> Script {
    let mut script = Script::default();
    script.add(line, format!("COPY --from={id} / /"));

    let variables = image.env.iter().flatten().filter_map(|variable| variable.split_once('='));
    let variables: Vec<String> =
        variables.map(|(name, value)| format!("{}={}", literal(name), literal(value))).collect();
    let ports: Vec<String> = image.exposed_ports.iter().flatten().map(|port| literal(port)).collect();
    for (keyword, words) in [("ENV", variables), ("EXPOSE", ports)] {
        if !words.is_empty() {
            script.add(line, format!("{keyword} {}", words.join(" ")));
        }
    }
    for (keyword, word) in [("WORKDIR", &image.working_dir), ("USER", &image.user), ("STOPSIGNAL", &image.stop_signal)]
    {
        if let Some(word) = word.as_ref().filter(|word| !word.is_empty()) {
            script.add(line, format!("{keyword} {}", literal(word)));
        }
    }
    for (keyword, list) in [("SHELL", &image.shell), ("ENTRYPOINT", &image.entrypoint), ("CMD", &image.cmd)] {
        if let Some(list) = list {
            script.add(line, format!("{keyword} {}", json!(list)));
        }
    }
    if let Some(instruction) = image.healthcheck.as_ref().and_then(health_check) {
        script.add(line, instruction);
    }
    script
}

fn health_check(check: &HealthConfig) -> Option<String> {
    let command = match check.test.as_deref()? {
        [kind, command @ ..] if kind == "CMD" => json!(command),
        [kind, command] if kind == "CMD-SHELL" => json!(["/bin/sh", "-c", command]),
        _ => return None,
    };
    let mut instruction = "HEALTHCHECK".to_owned();
    for (name, value, unit) in [
        ("interval", check.interval, "ns"),
        ("timeout", check.timeout, "ns"),
        ("start-period", check.start_period, "ns"),
        ("retries", check.retries, ""),
    ] {
        if let Some(value @ 1..) = value {
            instruction += &format!(" --{name}={value}{unit}");
        }
    }
    Some(format!("{instruction} CMD {command}"))
}
