//! Creates the build context of an image as a tar archive: the Dockerfile, the nodes' files, labrun-agent, and this
//! machine's settings for package sources, so that a build can install packages.

use std::collections::HashMap;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use bollard::models::ImageInspect;

use super::portable::{self, PortableProgram};
use crate::DeployError;
use labrun_engine::{Engine, EngineError};
use labrun_images::host::{HandedIn, Host};
use labrun_images::{STAND_IN, name_in_engine};
use labrun_lab::dockerfile::stages;
use labrun_lab::kinds::service::with_script_line_ends;
use labrun_lab::model::AgentKind;
use labrun_lab::on_disk::{BuildFolder, Entry, EntryKind, LargeFile};
use labrun_operation::file_error::FileAct;
use labrun_topology::{AGENT_FILE, ImagePlan};

/// The folder in the context for this machine's settings.
const HANDED_IN: &str = ".labrun";
/// The folder in the context for the libraries of labrun-agent.
const LIBRARIES: &str = ".labrun-libs";
/// Adds the copied certificates to the trusted ones, even in an image without `update-ca-certificates`.
const TRUST: &str = "RUN if command -v update-ca-certificates; then update-ca-certificates; else \
                     mkdir -p /etc/ssl/certs && cat /usr/local/share/ca-certificates/labrun/*.crt \
                     >> /etc/ssl/certs/ca-certificates.crt; fi";

/// Creates the context of an image based on `base`, and the build arguments. The same content always gives the same bytes.
pub async fn pack(
    engine: &Engine,
    image: &ImagePlan,
    base: &ImageInspect,
    agent: Option<&Path>,
) -> Result<(Vec<u8>, HashMap<String, String>), DeployError> {
    // labrun-agent itself needs no packages.
    let uses_apt = image.files.first().is_some_and(|dockerfile| dockerfile.content.contains("apt-get"));
    let needs_packages = image.agent == Some(AgentKind::Patroni) || uses_apt;
    let mut handed_in = if needs_packages { Host::this().gather()? } else { HandedIn::default() };
    // Replacement images already contain these files.
    if is_stand_in(&image.base, base) {
        handed_in.files.clear();
    }
    let agent = agent.map(PortableProgram::read).transpose()?;
    let has_libraries = agent.as_ref().is_some_and(|agent| !agent.libraries.is_empty());

    let mut image = image.clone();
    let mut arguments = HashMap::new();
    if let Some(dockerfile) = image.files.iter_mut().find(|file| file.path == "Dockerfile") {
        let text = adapted(engine, &dockerfile.content, has_libraries).await?;
        (dockerfile.content, arguments) = handed_in.logins.lend_to(&text);
    }
    let packed = archive(&image, &handed_in, agent.as_ref()).map_err(DeployError::io(FileAct::Pack, &image.name))?;
    Ok((packed, arguments))
}

/// Whether labrun built the image. Images that are built from it inherit the label, but do not count.
fn is_stand_in(name: &str, image: &ImageInspect) -> bool {
    let labels = image.config.as_ref().and_then(|config| config.labels.as_ref());
    labels.and_then(|labels| labels.get(STAND_IN)).is_some_and(|made_for| made_for == name)
}

fn archive(image: &ImagePlan, handed_in: &HandedIn, agent: Option<&PortableProgram>) -> std::io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    let libraries = agent.map(|agent| agent.libraries.as_slice()).unwrap_or_default();
    let texts = if image.folder.is_some() { image.files.get(..1).unwrap_or_default() } else { &image.files };
    for file in texts {
        if let Some(content) = LargeFile::content(&image.large_files, &file.path)? {
            add(&mut archive, &file.path, &content, 0o644)?;
            continue;
        }
        let text = match file.path.as_str() {
            "Dockerfile" => with_handed_in(&file.content, handed_in),
            _ => file.content.clone(),
        };
        // A user's own Dockerfile expects the usual modes. Its `COPY` gives the files to root, and its `USER` must read them.
        let mode = if image.agent.is_none() { labrun_lab::kinds::mode(&file.content, false) } else { file.mode() };
        add(&mut archive, &file.path, text.as_bytes(), mode)?;
    }
    if let Some(folder) = &image.folder {
        add_folder(&mut archive, folder)?;
    }
    for (path, content) in &handed_in.files {
        add(&mut archive, format!("{HANDED_IN}/{path}"), content, 0o644)?;
    }
    for (name, content) in libraries {
        add(&mut archive, format!("{LIBRARIES}/{name}"), content, 0o755)?;
    }
    if let Some(agent) = agent {
        add(&mut archive, AGENT_FILE, &agent.program, 0o755)?;
    }
    archive.into_inner()
}

/// Adds all of a lab's build folder except its Dockerfile, which labrun adapts.
fn add_folder(archive: &mut tar::Builder<Vec<u8>>, folder: &BuildFolder) -> std::io::Result<()> {
    for entry in folder.entries()?.into_iter().filter(|entry| entry.path != Path::new("Dockerfile")) {
        let mut header = tar::Header::new_gnu();
        header.set_size(0);
        header.set_mode(0o755);
        header.set_mtime(0);
        match &entry.kind {
            EntryKind::File => add_from_disk(archive, folder, &entry)?,
            EntryKind::Folder => {
                header.set_entry_type(tar::EntryType::Directory);
                archive.append_data(&mut header, &entry.path, std::io::empty())?;
            }
            EntryKind::Link(to) => {
                header.set_entry_type(tar::EntryType::Symlink);
                archive.append_link(&mut header, &entry.path, to)?;
            }
        }
    }
    Ok(())
}

/// The file gets the mode that Git would give it. Windows loses even that, so a script is also known by its first line.
fn add_from_disk(archive: &mut tar::Builder<Vec<u8>>, folder: &BuildFolder, entry: &Entry) -> std::io::Result<()> {
    let mut content = std::fs::read(folder.path.join(&entry.path))
        .map_err(|error| std::io::Error::new(error.kind(), format!("{}: {error}", entry.path.display())))?;
    let is_script = content.starts_with(b"#!");
    if is_script && let Ok(text) = str::from_utf8(&content) {
        content = with_script_line_ends(text).into_bytes();
    }

    let is_executable = is_script || entry.metadata.permissions().mode() & 0o100 != 0;
    add(archive, &entry.path, &content, if is_executable { 0o755 } else { 0o644 })
}

fn add(archive: &mut tar::Builder<Vec<u8>>, path: impl AsRef<Path>, content: &[u8], mode: u32) -> std::io::Result<()> {
    let mut header = tar::Header::new_gnu();
    header.set_size(content.len() as u64);
    header.set_mode(mode);
    // Always use the same time, because the engine's build cache compares it.
    header.set_mtime(0);
    archive.append_data(&mut header, path, content)
}

/// Gives the base of each stage its name in the engine, and copies the libraries of labrun-agent into it.
async fn adapted(engine: &Engine, dockerfile: &str, has_libraries: bool) -> Result<String, EngineError> {
    let mut adapted = dockerfile.to_owned();
    for stage in stages(dockerfile).into_iter().rev() {
        let mut from = "FROM".to_owned();
        for word in stage.arguments.split_whitespace() {
            from += &format!(" {}", name_in_engine(engine, word).await?);
        }
        if has_libraries {
            from += &format!("\nCOPY {LIBRARIES}/ {}/", portable::FOLDER);
        }
        adapted.replace_range(stage.first_line.start..stage.end, &from);
    }
    Ok(adapted)
}

/// Inserts the copy of this machine's settings after the first `FROM` of the Dockerfile.
fn with_handed_in(dockerfile: &str, handed_in: &HandedIn) -> String {
    if handed_in.files.is_empty() {
        return dockerfile.to_owned();
    }
    let (first, rest) = dockerfile.split_at(stages(dockerfile).first().map_or(0, |stage| stage.end));
    let trusts = handed_in.files.iter().any(|(path, _)| path.ends_with(".crt"));
    let trust = if trusts { format!("\n{TRUST}") } else { String::new() };
    format!("{first}\nCOPY {HANDED_IN}/ /{trust}{rest}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_lab::model::AgentKind;
    use labrun_topology::ConfigFile;

    fn image() -> ImagePlan {
        let file =
            |path: &str, content: &str, secret| ConfigFile { path: path.into(), content: content.into(), secret };
        ImagePlan {
            name: "x".into(),
            base: "postgres:15".into(),
            agent: Some(AgentKind::Labrun),
            files: vec![file("Dockerfile", "FROM postgres:15\nUSER postgres\n", false), file("a.yml", "secret", true)],
            folder: None,
            large_files: Vec::new(),
        }
    }

    fn unpacked(bytes: &[u8]) -> Vec<(String, u32)> {
        let mut archive = tar::Archive::new(bytes);
        let entries = archive.entries().unwrap().map(Result::unwrap);
        entries.map(|entry| (entry.path().unwrap().display().to_string(), entry.header().mode().unwrap())).collect()
    }

    #[test]
    fn any_user_of_a_services_image_can_read_its_files() {
        let packed = archive(&ImagePlan { agent: None, ..image() }, &HandedIn::default(), None).unwrap();
        assert_eq!(unpacked(&packed)[1], ("a.yml".to_owned(), 0o644));
    }

    #[test]
    fn the_context_contains_only_the_files_and_the_agent() {
        let agent = PortableProgram { program: b"agent".into(), libraries: vec![("ld.so".into(), Vec::new())] };
        let packed = archive(&image(), &HandedIn::default(), Some(&agent)).unwrap();
        let expected = [("Dockerfile", 0o644), ("a.yml", 0o600), (".labrun-libs/ld.so", 0o755), (AGENT_FILE, 0o755)];
        assert_eq!(unpacked(&packed), expected.map(|(path, mode)| (path.to_owned(), mode)));
        assert_eq!(packed, archive(&image(), &HandedIn::default(), Some(&agent)).unwrap());
    }

    #[test]
    fn this_machines_settings_are_copied_before_any_other_step() {
        let files = vec![("usr/local/share/ca-certificates/labrun/host-00.crt".to_owned(), b"pem".to_vec())];
        let handed_in = HandedIn { files, ..HandedIn::default() };
        let text = with_handed_in("FROM postgres:15\nUSER postgres\n", &handed_in);
        assert!(text.starts_with("FROM postgres:15\nCOPY .labrun/ /\nRUN if command -v update-ca"), "{text}");
        assert!(text.ends_with("\nUSER postgres\n"), "{text}");
        assert_eq!(with_handed_in("FROM x\n", &HandedIn::default()), "FROM x\n");
        assert!(unpacked(&archive(&image(), &handed_in, None).unwrap())[2].0.starts_with(".labrun/usr/local/share/"));
    }
}
