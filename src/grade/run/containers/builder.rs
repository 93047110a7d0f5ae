//! Selects Docker's builder for the Dockerfile of a trusted author. Students build with BuildKit, but only the legacy builder has limits for
//! memory and processors. So that one is used unless its image could be different, or it fails.

use labrun_diagnosis::Diagnosis;
use labrun_lab::dockerfile::instructions;
use labrun_lab::model::Text;
use labrun_lab::text;

/// What only BuildKit understands.
const NEW_SYNTAX: [&str; 8] =
    ["--mount=", "<<", "--chmod=", "--link", "--checksum=", "COPY --parents", "RUN --network=", "--platform=$BUILD"];
/// Arguments that only BuildKit sets.
const AUTOMATIC_ARGUMENTS: [&str; 4] = ["TARGETARCH", "TARGETOS", "TARGETPLATFORM", "BUILDARCH"];
/// The volume of PostgreSQL's image. The legacy builder discards what `RUN` changes in a volume, such as the mode 700
/// without which no standby starts.
pub const POSTGRES_VOLUME: [&str; 2] = ["/var/lib/postgresql", "PGDATA"];

/// How much a Dockerfile depends on BuildKit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BuildKit {
    Required,
    /// The legacy builder can make another image.
    Preferred,
    Optional,
}

impl BuildKit {
    pub fn of(dockerfile: &str) -> BuildKit {
        let all = instructions(dockerfile);
        let lines = Vec::from_iter(all.iter().map(|it| format!("{} {}", it.keyword, it.arguments)));
        let has = |parts: &[&str]| lines.iter().any(|line| parts.iter().any(|part| line.contains(part)));
        let runs_after_volume = all.iter().skip_while(|it| it.keyword != "VOLUME").any(|it| it.keyword == "RUN");
        // The legacy builder gives a new working directory to root, so the program may fail only when it runs.
        let has_own_folder = all.iter().skip_while(|it| it.keyword != "USER").any(|it| it.keyword == "WORKDIR");
        if has(&NEW_SYNTAX) {
            BuildKit::Required
        } else if runs_after_volume || has_own_folder || has(&POSTGRES_VOLUME) || has(&AUTOMATIC_ARGUMENTS) {
            BuildKit::Preferred
        } else {
            BuildKit::Optional
        }
    }
}

/// Whether a build has failed for another reason than a command of the Dockerfile.
pub fn is_rejected_by_builder(failure: &Diagnosis) -> bool {
    let mut lines = failure.quotes.iter().flat_map(|quote| &quote.lines);
    let is_at_command = failure.places.iter().any(|place| place.text.trim_start().starts_with("RUN"));
    !is_at_command && !lines.any(|line| line.contains("returned a non-zero code"))
}

/// For a Dockerfile that the legacy builder has rejected, on a machine without another.
pub fn buildx_advice() -> Text {
    text!(
        "возможно, для этого нужен BuildKit; установите Docker Buildx и повторите команду",
        "this may need BuildKit; install Docker Buildx and repeat the command"
    )
}

/// For a failed run of a project that prefers BuildKit, on a machine without it.
pub fn missing_buildkit_note() -> Text {
    text!(
        "сборка шла без BuildKit, а этот Dockerfile может от него зависеть; установите Docker Buildx и повторите проверку",
        "the build ran without BuildKit, on which this Dockerfile may depend; install Docker Buildx and run the project again"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_legacy_builder_is_only_for_images_that_it_builds_in_the_same_way() {
        for (lines, expected) in [
            ("RUN mkdir /data\nVOLUME /data\n# <<< $PGDATA", BuildKit::Optional),
            ("volume /data\nRUN chown postgres /data", BuildKit::Preferred),
            ("RUN true && \\\n chmod 700 /var/lib/postgresql/data", BuildKit::Preferred),
            ("run \\\n --network=none true", BuildKit::Required),
            ("ARG TARGETARCH", BuildKit::Preferred),
            ("COPY --chmod=755 start.sh /var/lib/postgresql", BuildKit::Required),
        ] {
            assert_eq!(BuildKit::of(&format!("FROM postgres:15\n{lines}")), expected, "{lines}");
        }
    }
}
