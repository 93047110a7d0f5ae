//! Recognises an error of Compose that a newer version would not report.

use labrun_lab::model::Text;
use labrun_lab::text;

/// The major and the minor version.
pub type Version = (u32, u32);

/// Keys, and the first version that accepts them.
const KEYS: [(&str, Version); 19] = [
    ("additional_contexts", (2, 17)),
    ("dockerfile_inline", (2, 17)),
    ("annotations", (2, 18)),
    ("attach", (2, 20)),
    ("include", (2, 20)),
    ("required", (2, 20)),
    ("start_interval", (2, 21)),
    ("develop", (2, 22)),
    ("subpath", (2, 26)),
    ("entitlements", (2, 28)),
    ("gpus", (2, 30)),
    ("post_start", (2, 30)),
    ("pre_stop", (2, 30)),
    ("label_file", (2, 32)),
    ("enable_ipv4", (2, 34)),
    ("gw_priority", (2, 34)),
    ("interface_name", (2, 36)),
    ("provenance", (2, 39)),
    ("sbom", (2, 39)),
];
/// The errors about keys that have got new values, and those of Compose 1 about a key beside `services`.
const VALUES: [(&str, &str, Version); 7] = [
    ("'include' must be a mapping", "include", (2, 20)),
    ("'include' does not match any", "include", (2, 20)),
    ("'name' must be a mapping", "name", (2, 4)),
    ("'name' does not match any", "name", (2, 4)),
    ("env_file.0 must be a string", "env_file", (2, 24)),
    ("unsupported env_file format", "env_file", (2, 30)),
    ("pull_policy must be one of", "pull_policy", (2, 34)),
];

/// The version in the output of `version --short`. A build without one is taken as current.
pub fn version(output: &str) -> Option<Version> {
    let mut numbers = output.trim().trim_start_matches('v').split(['.', '-', '+']);
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

/// What to do if these errors may be caused by the installed version.
pub fn remedy(installed: Version, errors: &[String], is_in_image: bool) -> Option<Text> {
    let errors = errors.join("\n");
    let is_rejected = |key: &str| {
        let forms = [format!("roperty {key} is not allowed"), format!("properties '{key}'"), format!(": '{key}'")];
        forms.iter().any(|form| errors.contains(form))
    };
    let keys = KEYS.into_iter().filter(|(key, _)| is_rejected(key));
    let values = VALUES.into_iter().filter(|(words, ..)| errors.contains(words)).map(|(_, key, since)| (key, since));
    let (key, (major, minor)) = keys.chain(values).find(|(_, since)| installed < *since)?;
    let (have, need) = (format!("{}.{}", installed.0, installed.1), format!("{major}.{minor}"));
    if is_in_image {
        return Some(text!(
            "Docker Compose {have} в образе labrun отвергает `{key}` этого проекта, нужен хотя бы {need}; соберите образ заново в \
             папке labrun: docker build --no-cache --tag labrun .",
            "Docker Compose {have} in labrun's image is too old for `{key}` in this project, which needs {need}; build the image \
             again in labrun's folder: docker build --no-cache --tag labrun ."
        ));
    }
    Some(text!(
        "Docker Compose {have} устарел: он отвергает `{key}` этого проекта; обновите его хотя бы до {need} или запустите labrun из его образа",
        "Docker Compose {have} is too old for `{key}` in this project; update it to {need} or later, or run labrun from its image"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_image_is_no_remedy_for_itself() {
        let remedy = remedy((2, 26), &["pull_policy must be one of".to_owned()], true).unwrap();
        assert!(remedy.en().contains("build the image again"), "{remedy}");
    }

    #[test]
    fn only_what_a_newer_version_accepts_is_excused() {
        let is_excused =
            |installed: &str, error: &str| remedy(version(installed).unwrap(), &[error.to_owned()], false).is_some();
        for error in [
            "validating compose.yaml: services.a.build Additional property provenance is not allowed",
            "validating compose.yaml: services.a.pull_policy services.a.pull_policy must be one of the following",
            "unsupported env_file format \"raw\"",
        ] {
            assert!(is_excused("2.26.1-4\n", error) && !is_excused("v5.5.1", error), "{error}");
        }
        assert!(is_excused("1.29.2", "Unsupported config option for services.a: 'post_start'"));
        assert!(is_excused("1.29.2", "In file './compose.yaml', services 'include' must be a mapping not an array."));
        assert!(!is_excused("2.26.1", "services.provenance Additional property prots is not allowed"));
        assert_eq!(version("dev"), None);
    }
}
