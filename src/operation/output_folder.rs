//! Creates the output folder, which is often inside the user's repository.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

/// Every folder that labrun keeps in the output folder has one of these.
const OWN_ENTRIES: [&str; 3] = ["deployment.json", "lock", "runs"];

const IGNORE_FILE: &str = ".gitignore";
const IGNORE_ALL: &str = "# labrun's deployments and runs\n*\n";

/// Creates the folder if it is missing, and makes git ignore it, unless it also has files of the user.
pub fn create(output: &Path) -> io::Result<()> {
    fs::create_dir_all(output)?;
    let is_current = output.canonicalize().ok() == std::env::current_dir().ok();
    if !is_current && has_only_own_folders(output) {
        // A command works without the file, and reports a full disk where that matters.
        let created = OpenOptions::new().write(true).create_new(true).open(output.join(IGNORE_FILE));
        let _ = created.and_then(|mut file| file.write_all(IGNORE_ALL.as_bytes()));
    }
    Ok(())
}

/// Removes a folder that is empty, or has only the file that [`create`] has written.
pub fn remove_if_unused(folder: &Path) {
    let ignore_file = folder.join(IGNORE_FILE);
    let is_alone = fs::read_dir(folder).is_ok_and(|entries| entries.count() == 1);
    if is_alone && fs::read_to_string(&ignore_file).is_ok_and(|text| text == IGNORE_ALL) {
        let _ = fs::remove_file(ignore_file);
    }
    let _ = fs::remove_dir(folder);
}

fn has_only_own_folders(output: &Path) -> bool {
    let is_own = |folder: &Path| OWN_ENTRIES.iter().any(|name| folder.join(name).exists());
    fs::read_dir(output).is_ok_and(|mut entries| entries.all(|entry| entry.is_ok_and(|entry| is_own(&entry.path()))))
}

#[cfg(test)]
#[test]
fn only_a_folder_without_files_of_the_user_is_ignored() {
    let project = tempfile::tempdir().unwrap();
    for (name, content, is_ignored) in
        [("new", None, true), ("old", Some("lab/runs"), true), ("mixed", Some("src"), false)]
    {
        let output = project.path().join(name);
        content.inspect(|content| fs::create_dir_all(output.join(content)).unwrap());
        create(&output).unwrap();
        assert_eq!(fs::read_to_string(output.join(".gitignore")).is_ok_and(|text| text.ends_with("\n*\n")), is_ignored);
        remove_if_unused(&output);
        assert_eq!(output.exists(), content.is_some());
    }
}
