//! Builds the images that are missing or outdated.

use std::collections::{HashMap, VecDeque};

use bollard::body_full;
use bollard::query_parameters::{BuildImageOptionsBuilder, InspectImageOptions, RemoveImageOptionsBuilder};
use futures_util::StreamExt;

use super::host::{Host, Logins};
use super::list::{Known, known};
use super::recipe::{base_digest, is_program};
use super::{BASE, ImageError, Names, RECIPE, STAND_IN, STAND_INS, StandIn, base, import, scratch};
use labrun_engine::Engine;
use labrun_lab::{Text, localized, text};
use labrun_operation::file_error::FileAct;
use labrun_operation::progress::Progress;

/// The number of output lines that are kept to explain a failed build.
const KEPT: usize = 25;

/// The result for one image.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct Built {
    /// The image.
    pub image: String,
    /// Whether it was built now; if not, it was already up to date.
    pub built: bool,
}

/// The last lines of an output.
#[derive(Debug, Default)]
pub struct Last(VecDeque<String>);

impl Last {
    /// Adds a line.
    pub fn keep(&mut self, line: &str) {
        if self.0.len() == KEPT {
            self.0.pop_front();
        }
        self.0.push_back(line.to_owned());
    }

    /// Returns the kept lines.
    pub fn text(&self) -> String {
        self.0.iter().map(|line| format!("  {line}")).collect::<Vec<_>>().join("\n")
    }
}

/// Builds every replacement that is not up to date. With `force`, it also replaces images that labrun did not build.
pub async fn build(
    engine: &Engine,
    names: &Names,
    force: bool,
    progress: &dyn Progress,
) -> Result<Vec<Built>, ImageError> {
    let _turn = scratch::turn(|| {
        progress.stage(&localized!(
            "ожидание другого labrun, который собирает образы",
            "waiting for another labrun that is building images"
        ))
    })
    .await?;
    let host = Host::this().gather()?;
    same_architecture(engine).await?;
    let base_digest = base_digest(&host);
    let mut wanted = Vec::new();
    for one in STAND_INS {
        let there = known(engine, names, one.image).await?;
        if let (Known::Foreign, false) = (&there, force) {
            // Earlier versions had no replacement for it, and worked beside the official image.
            if one.image == "postgres:17" {
                continue;
            }
            return Err(ImageError::Foreign { image: names.of(one.image) });
        }
        wanted.push((one, one.digest(&base_digest), there));
    }
    let stale = wanted.iter().any(|(_, digest, there)| !there.is(digest));
    let there = known(engine, names, BASE).await?;
    let mut done = vec![Built { image: BASE.to_owned(), built: stale && !there.is(&base_digest) }];
    if done[0].built {
        make_base(engine, &host, &base_digest, progress).await?;
        drop_former(engine, &there).await;
    }
    for (one, digest, there) in wanted {
        let built = !there.is(&digest);
        if built {
            progress.stage(&localized!("собирается {} ({})", "building {} ({})", names.of(one.image), one.inside));
            build_one(engine, &one, &names.of(one.image), &digest, &host.logins, progress).await?;
            drop_former(engine, &there).await;
        }
        done.push(Built { image: names.of(one.image), built });
    }
    Ok(done)
}

async fn make_base(
    engine: &Engine,
    host: &super::host::HandedIn,
    digest: &str,
    progress: &dyn Progress,
) -> Result<(), ImageError> {
    progress.stage(&localized!(
        "собирается {BASE} (Debian, с помощью mmdebstrap)",
        "building {BASE} (Debian, with mmdebstrap)"
    ));
    let scratch = scratch::Scratch::new()?;
    let archive = base::make(host, scratch.path(), progress).await?;
    progress.waiting(&localized!(
        "базовая система загружается в контейнерный движок",
        "importing the base system into the container engine"
    ));
    import::import(engine, &archive, digest).await
}

async fn build_one(
    engine: &Engine,
    one: &StandIn,
    name: &str,
    digest: &str,
    logins: &Logins,
    progress: &dyn Progress,
) -> Result<(), ImageError> {
    let labels = HashMap::from([(STAND_IN, one.image), (RECIPE, digest)]);
    let (context, arguments) = context(one, logins).map_err(ImageError::io(FileAct::Pack, one.image))?;
    let options = BuildImageOptionsBuilder::new().t(name).rm(true).forcerm(true);
    let options = options.labels(&labels).buildargs(&arguments).build();
    let mut last = Last::default();
    let mut stream = engine.docker().build_image(options, None, Some(body_full(context.into())));
    while let Some(message) = stream.next().await {
        match message {
            Ok(message) => {
                for line in message.stream.as_deref().unwrap_or_default().lines().filter(|line| !line.trim().is_empty())
                {
                    last.keep(line);
                    progress.waiting(line);
                }
            }
            Err(bollard::errors::Error::DockerStreamError { error }) => {
                return Err(ImageError::Build {
                    image: one.image.to_owned(),
                    why: Text::Same(error),
                    last: last.text(),
                });
            }
            Err(error) => return Err(engine.failed(text!("собрать {}", "build {}", one.image))(error).into()),
        }
    }
    Ok(())
}

/// The build context as a tar archive, and the build arguments.
fn context(one: &StandIn, logins: &Logins) -> std::io::Result<(Vec<u8>, HashMap<String, String>)> {
    let mut arguments = HashMap::new();
    let mut archive = tar::Builder::new(Vec::new());
    for (name, text) in one.files() {
        let mut text = text.to_owned();
        if name == "Dockerfile" {
            (text, arguments) = logins.lend_to(&text);
        }
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        // Always use the same mode and time, because the engine's build cache compares them.
        header.set_mode(if is_program(text.as_bytes()) { 0o755 } else { 0o644 });
        header.set_mtime(0);
        archive.append_data(&mut header, name, text.as_bytes())?;
    }
    Ok((archive.into_inner()?, arguments))
}

/// The previous image that labrun built for this name is now untagged. Remove it unless it is in use or has another name.
async fn drop_former(engine: &Engine, former: &Known) {
    if let Known::Ours { id, .. } = former
        && engine
            .docker()
            .inspect_image(id, None::<InspectImageOptions>)
            .await
            .is_ok_and(|image| image.repo_tags.unwrap_or_default().is_empty())
    {
        let options = RemoveImageOptionsBuilder::new().force(false).noprune(false).build();
        let _ = engine.docker().remove_image(id, Some(options), None).await;
    }
}

async fn same_architecture(engine: &Engine) -> Result<(), ImageError> {
    let version =
        engine.docker().version().await.map_err(engine.failed(text!("сообщить свою версию", "report its version")))?;
    let here = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    match version.arch {
        Some(arch) if arch != here => Err(ImageError::Architecture { engine: arch, here: here.to_owned() }),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_lines_are_kept() {
        let mut last = Last::default();
        (0..30).for_each(|number| last.keep(&format!("line {number}")));
        let text = last.text();
        assert!(text.starts_with("  line 5\n") && text.ends_with("line 29"), "{text}");
    }

    #[test]
    fn the_context_has_every_file_and_its_programs_can_be_executed() {
        for one in STAND_INS {
            let (packed, _) = context(&one, &Logins::default()).unwrap();
            assert_eq!(packed, context(&one, &Logins::default()).unwrap().0);
            let mut archive = tar::Archive::new(packed.as_slice());
            let modes: Vec<_> = archive
                .entries()
                .unwrap()
                .map(|entry| entry.unwrap())
                .map(|entry| (entry.path().unwrap().display().to_string(), entry.header().mode().unwrap()))
                .collect();
            assert_eq!(modes.len(), one.files().len());
            assert!(modes.contains(&("Dockerfile".to_owned(), 0o644)), "{modes:?}");
            // The other files are entry points.
            assert!(modes.len() == 1 || modes.iter().any(|(_, mode)| *mode == 0o755), "{modes:?}");
        }
    }
}
