//! `show-config` and `edit-config`.

use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Map, Value};

use super::options::EditConfig;
use super::remote::Remote;
use super::{Error, terminal, yaml};
use crate::cluster::{DynamicConfig, Versioned, json};
use crate::config::{self, assignment, dynamic};
use crate::decide::Write;

type Settings = Map<String, Value>;

pub async fn show(remote: &Remote) -> Result<(), Error> {
    terminal::print(&(text(&stored(remote).await?.value.0) + "\n"))
}

async fn stored(remote: &Remote) -> Result<Versioned<DynamicConfig>, Error> {
    let missing = || Error::Refused(format!("The config key does not exist in the cluster {}", remote.name));
    remote.keys().await?.config.ok_or_else(missing)
}

fn text(settings: &Settings) -> String {
    yaml::block(&Value::Object(settings.clone()))
}

pub async fn edit(remote: &Remote, options: &EditConfig) -> Result<(), Error> {
    let before = stored(remote).await?;
    if options.replace.is_some() || options.apply.is_some() || !options.set.is_empty() || !options.pg.is_empty() {
        return store(remote, &before, changed(&before.value.0, options)?, options).await;
    }
    let draft = draft(&text(&before.value.0))?;
    let done = async {
        run_editor(&draft)?;
        store(remote, &before, read(&draft)?, options).await
    };
    match done.await {
        Err(error) if terminal::read(&draft).is_ok_and(|edited| edited != text(&before.value.0)) => {
            Err(Error::Refused(format!("{error}; your version is kept in {}", draft.display())))
        }
        done => {
            let _ = std::fs::remove_file(&draft);
            done
        }
    }
}

/// The settings after the options.
fn changed(before: &Settings, options: &EditConfig) -> Result<Settings, Error> {
    let mut settings = if options.replace.is_some() { Settings::new() } else { before.clone() };
    for file in options.replace.iter().chain(&options.apply) {
        json::merge(&mut settings, &read(file)?);
    }
    let parameters = options.pg.iter().map(|text| format!("postgresql.parameters.{}", text.trim_start()));
    for text in options.set.iter().cloned().chain(parameters) {
        let invalid = || Error::Refused(format!("Invalid parameter setting {text}"));
        let (key, value) = text.split_once('=').ok_or_else(invalid)?;
        let path = assignment::path(key.trim()).ok_or_else(invalid)?;
        assignment::set(&mut settings, &path, config::value(value).map_err(|_| invalid())?);
    }
    Ok(settings)
}

fn read(file: &Path) -> Result<Settings, Error> {
    let name = file.display().to_string();
    match config::document(&name, &terminal::read(file)?)? {
        Value::Object(settings) => Ok(settings),
        _ => Err(Error::Refused(format!("{name} has no settings: it must have lines such as `ttl: 30`"))),
    }
}

async fn store(
    remote: &Remote,
    before: &Versioned<DynamicConfig>,
    after: Settings,
    options: &EditConfig,
) -> Result<(), Error> {
    if after == before.value.0 {
        return if options.quiet { Ok(()) } else { terminal::say("Not changed") };
    }
    if after.is_empty() {
        return Err(Error::refused("nothing was changed: the configuration would have no settings"));
    }
    check(&before.value.0, &after)?;
    if !options.quiet {
        let (old, new) = (text(&before.value.0), text(&after));
        terminal::say(similar::TextDiff::from_lines(&old, &new).unified_diff().header("", "").to_string().trim_end())?;
    }
    // Standard input is used up, so no answer can come.
    if !options.force && options.replace.iter().chain(&options.apply).any(|file| file == Path::new("-")) {
        return terminal::say("Use --force option to apply changes");
    }
    if !options.force && !terminal::confirm("Apply these changes?")? {
        return Ok(());
    }
    // In ZooKeeper, a key that was created again can have the same version.
    if stored(remote).await? != *before {
        return Err(Error::refused("Config modification aborted due to concurrent changes"));
    }
    remote.write(&Write::Config { json: DynamicConfig(after).to_json(), version: Some(before.version) }).await?;
    terminal::say("Configuration changed")
}

/// Mistakes that were stored earlier must not prevent other changes.
fn check(before: &Settings, after: &Settings) -> Result<(), Error> {
    let described = |settings| {
        let mistakes = dynamic::objections(settings).into_iter();
        Vec::from_iter(mistakes.map(|mistake| format!("`{}` {}", mistake.path.join("."), mistake.reason)))
    };
    let (old, mut new) = (described(before), described(after));
    new.retain(|mistake| !old.contains(mistake));
    if new.is_empty() { Ok(()) } else { Err(Error::Refused(format!("nothing was changed: {}", new.join("; ")))) }
}

/// A private file for the editor, because settings can contain passwords.
fn draft(text: &str) -> Result<PathBuf, Error> {
    let name = format!("config-{}-{}.yaml", std::process::id(), jiff::Timestamp::now().subsec_nanosecond());
    let path = std::env::temp_dir().join(name);
    let file = std::fs::File::options().write(true).create_new(true).mode(0o600).open(&path);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(Error::io(format!("write {}", path.display())))?;
    Ok(path)
}

fn run_editor(file: &Path) -> Result<(), Error> {
    let chosen =
        std::env::var("EDITOR").ok().and_then(|editor| shlex::split(&editor)).filter(|words| !words.is_empty());
    let editors = chosen.map_or_else(|| vec![vec!["editor".to_owned()], vec!["vi".to_owned()]], |words| vec![words]);
    for words in editors {
        match Command::new(&words[0]).args(&words[1..]).arg(file).status() {
            Ok(status) if status.success() => return Ok(()),
            Ok(status) => return Err(Error::Refused(format!("the editor has ended with {status}"))),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            Err(error) => return Err(Error::io(format!("start {}", words[0]))(error)),
        }
    }
    Err(Error::refused("no editor was found: set EDITOR, or use -s, -p or --apply"))
}
