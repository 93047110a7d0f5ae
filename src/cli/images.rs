//! `labrun images`.

use super::progress::ProgressDisplay;
use super::table::boxed;
use super::{CliError, Globals, exit, output};
use labrun_engine::{Address, Engine};
use labrun_images::{Listed, Names, State};
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};

/// Build, list or remove replacements for the official images, for machines without access to a registry.
///
/// The replacements are built from Debian packages. They have the same users, paths and settings as postgres:15,
/// haproxy:2.4, confluentinc/cp-zookeeper:7.7.1 and quay.io/coreos/etcd:v3.5.21. Labs use them where the originals are missing.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    what: Option<What>,
    /// Use the official names, such as postgres:15, instead of labrun/postgres:15. Compose projects need them, and all your other projects then get these images too.
    #[arg(long, global = true)]
    official_names: bool,
}

#[derive(Debug, clap::Subcommand)]
enum What {
    /// Build the images that are missing or outdated.
    Build {
        /// Also replace images that labrun did not build. They stay in the engine without a name.
        #[arg(long)]
        force: bool,
    },
    /// List the images (default).
    List,
    /// Remove the images that labrun built.
    Remove,
}

impl Args {
    /// Whether the command builds images.
    pub fn builds(&self) -> bool {
        matches!(self.what, Some(What::Build { .. }))
    }

    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let engine = Engine::connect(&Address::from_env()?).await?;
        let names = if self.official_names { Names::official() } else { Names::prefixed() };
        match self.what.unwrap_or(What::List) {
            What::Build { force } => {
                let progress = ProgressDisplay::new(globals);
                let built = labrun_images::build(&engine, &names, force, &progress).await?;
                progress.finish();
                if globals.json {
                    output::json(&built)?;
                } else {
                    for one in built {
                        output::line(&match one.built {
                            true => localized!("{} собран", "{} built", one.image),
                            false => localized!("{} актуален", "{} is up to date", one.image),
                        })?;
                    }
                }
            }
            What::List => {
                let listed = labrun_images::list(&engine, &names).await?;
                if globals.json { output::json(&listed)? } else { output::print(&shown(&listed))? }
            }
            What::Remove => {
                let removed = labrun_images::remove(&engine, &names).await?;
                if globals.json {
                    output::json(&removed)?;
                } else if removed.is_empty() {
                    output::message!(
                        "{}",
                        localized!("labrun ещё не собирал образы", "labrun has not built any images")
                    );
                } else {
                    removed
                        .iter()
                        .try_for_each(|image| output::line(&localized!("удалён {image}", "removed {image}")))?;
                }
            }
        }
        Ok(exit::OK)
    }
}

fn shown(listed: &[Listed]) -> String {
    let size =
        |bytes: Option<u64>| bytes.map_or(String::new(), |bytes| localized!("{} МБ", "{} MB", bytes / 1_000_000));
    let rows: Vec<Vec<String>> = listed
        .iter()
        .map(|one| vec![one.image.clone(), words(one.state), one.inside.to_owned(), size(one.size)])
        .collect();
    let header = match locale::lang() {
        Lang::Ru => ["образ", "состояние", "замена", "размер"],
        Lang::En => ["image", "state", "replacement", "size"],
    };
    boxed("", &header, &rows)
}

fn words(state: State) -> String {
    match state {
        State::UpToDate => localized!("собран labrun, актуален", "built by labrun, up to date"),
        State::Outdated => localized!("собран labrun, устарел", "built by labrun, outdated"),
        State::Foreign => localized!("собран не labrun", "not built by labrun"),
        State::Missing => localized!("нет", "missing"),
    }
}
