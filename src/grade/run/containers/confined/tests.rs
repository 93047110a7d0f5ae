//! What the engine gets. tests/attached/shield.rs builds such Dockerfiles.

use bollard::models::ImageConfig;

use super::*;

/// Each image has the id `id-NAME`. `postgres` has a volume, and `onbuild` a trigger.
fn rewritten(dockerfile: &str, build: &Build) -> Result<Script, Obstacle> {
    let stages = Stages::read(dockerfile, build, "linux/arm64")?;
    let mut images = BTreeMap::new();
    for wanted in stages.images() {
        if !sources::has_known_registry(&wanted.name) {
            return Err(Reason::UnknownRegistry.at(wanted.line));
        }
        let mut config = ImageConfig { env: Some(vec!["INHERITED=http://127.0.0.1".into()]), ..Default::default() };
        match wanted.name.as_str() {
            "postgres" => config.volumes = Some(vec!["/var/lib/postgresql/data".into()]),
            "onbuild" => config.on_build = Some(vec!["ADD http://127.0.0.1/a /".into()]),
            _ => {}
        }
        images.insert(wanted.clone(), Image { id: format!("id-{}", wanted.name), config });
    }
    let script = rewrite(&stages, &images)?;
    script.text()?;
    Ok(script)
}

fn lines(dockerfile: &str) -> Vec<String> {
    rewritten(dockerfile, &Build::default()).unwrap().text().unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn no_spelling_lets_the_engine_contact_an_unknown_server() {
    use Reason::*;
    let given = [("GIVEN", "localhost:5000"), ("LINES", "a\nADD http://127.0.0.1/a /")];
    let build = Build { args: given.map(|(name, value)| (name.into(), value.into())).into(), ..Build::default() };
    for (dockerfile, reason, line) in [
        ("FROM 127.0.0.1:5000/a", UnknownRegistry, 1),
        ("ARG GIVEN=docker.io\nfrom ${GIVEN}/a", UnknownRegistry, 2),
        ("FROM local\\\n# a\nhost/a", UnknownRegistry, 1),
        ("FROM a\nCOPY --from='localhost/a' / /", UnknownRegistry, 2),
        ("FROM a\nRUN --mount=from=localhost/a,target=/a true", UnknownRegistry, 2),
        ("FROM a\nADD http://127.0.0.1/a /", UnknownServer, 2),
        ("FROM a\nADD [\"\\u0068ttp://127.0.0.1/a\", \"/\"]", UnknownServer, 2),
        ("FROM a\nADD h\"tt\"p:/\\/127.0.0.1/a /", UnknownServer, 2),
        ("FROM a AS b\nENV A $INHERITED\nFROM b\nADD --chmod=755 $A/a /", UnknownServer, 4),
        ("FROM a\nCOPY --fr\"om\"=localhost/a / /", OnlyBuildKit, 2),
        ("FROM a\nCOPY --chown=\"a --from=localhost/a\" / /", OnlyBuildKit, 2),
        ("FROM a\nARG LINES\nARG B=$LINES", OnlyBuildKit, 3),
        ("FROM a\nRUN --network=host true", OnlyBuildKit, 2),
        ("# syntax=localhost/a\nFROM a", OnlyBuildKit, 1),
        ("FROM onbuild", Triggers, 1),
        ("FROM a\nCOPY --from=onbuild --chmod=755 /a /a", Triggers, 2),
        ("FROM a\nonbuild ADD http://127.0.0.1/a /", Triggers, 2),
        ("FROM a\nONBU\u{130}LD ADD http://127.0.0.1/a /", UnknownInstruction, 2),
    ] {
        assert_eq!(rewritten(dockerfile, &build).unwrap_err(), reason.at(line), "{dockerfile}");
    }
}

#[test]
fn a_command_keeps_each_character_and_its_line() {
    let dockerfile = "\u{feff}# syntax=docker/dockerfile:1\r\nfrom a\r\nrun echo a\\\r\n# why\r\n\r\nb  \\ \r\n  $((1 << 2))\r\nCMD b";
    assert_eq!(lines(dockerfile), ["FROM id-a AS stage-0", "RUN echo ab    $((1 << 2))", "CMD b"]);
    let script = rewritten(dockerfile, &Build::default()).unwrap();
    assert_eq!([1, 2, 3].map(|step| script.step(step).unwrap().origin), [2, 3, 8]);
}

#[test]
fn only_the_stages_of_the_target_are_built() {
    let dockerfile = "FROM a\nFROM localhost/unused\nFROM b AS Wanted\nCOPY --from=0 /a /b\nFROM c";
    let build = Build { target: Some("wanted".into()), ..Build::default() };
    let text = rewritten(dockerfile, &build).unwrap().text().unwrap();
    let starts: Vec<&str> = text.lines().map(|line| line.split(" [").next().unwrap()).collect();
    assert_eq!(starts, ["FROM id-a AS stage-0", "FROM id-b AS stage-2", "COPY --from=stage-0"]);
}

#[test]
fn a_download_from_a_known_server_has_the_values_that_buildkit_gives() {
    let dockerfile = "ARG V=1\nFROM a\nARG V TARGETARCH\nADD https://github.com/a/${V}/$TARGETARCH /a";
    let download = r#"ADD ["\"https://github.com/a/1/arm64\"","\"/a\""]"#;
    assert_eq!(lines(dockerfile)[1..], ["ARG TARGETARCH=\"arm64\"", "ARG V=\"1\"", download]);
}

#[test]
fn a_base_image_is_copied_only_if_a_command_may_change_its_volume() {
    assert_eq!(lines("FROM postgres\nRUN true"), ["FROM id-postgres AS stage-0", "RUN true"]);
    let changing = lines("FROM postgres\nRUN chmod 700 $PGDATA");
    assert_eq!(changing[..2], ["FROM scratch AS helper-0", "COPY --from=id-postgres / /"]);
    assert_eq!(changing.last().unwrap(), r#"VOLUME ["\"/var/lib/postgresql/data\""]"#);
}

#[test]
fn a_failure_is_in_doubt_unless_buildkit_would_fail_too() {
    let is_in_doubt = |instruction: &str, last_step: usize, error: &str| {
        let script = rewritten(&format!("FROM a\n{instruction}"), &Build::default()).unwrap();
        may_be_due_to_rewriting(&FailedBuild { output: vec![error.to_owned()], last_step }, &script)
    };
    let of_command = "The command '/bin/sh -c false' returned a non-zero code: 1";
    assert!(!is_in_doubt("RUN false", 2, of_command));
    assert!(!is_in_doubt("COPY a /", 2, "COPY failed: file not found in build context or excluded by .dockerignore"));
    assert!(is_in_doubt("COPY *.txt /srv", 2, "When using COPY with more than one source file"));
    assert!(is_in_doubt("COPY --chmod=755 a /a", 4, "exec: \"chmod\": no such file or directory"));
}
