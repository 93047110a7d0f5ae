//! The programs under test are not static, and this machine's C library may be newer than that of an image.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use labrun::deploy::portable::PortableProgram;

/// Copies a program to `copy`, and its libraries to the folder `labrun-libs` beside it. A container needs that in /opt.
pub fn copy_with_libraries(program: &Path, copy: &Path) {
    let PortableProgram { program, libraries } = PortableProgram::read(program).unwrap();
    let folder = copy.with_file_name("labrun-libs");
    fs::create_dir(&folder).unwrap();
    fs::set_permissions(&folder, Permissions::from_mode(0o755)).unwrap();
    let libraries = libraries.into_iter().map(|(name, content)| (folder.join(name), content));
    for (path, content) in libraries.chain([(copy.to_owned(), program)]) {
        fs::write(&path, content).unwrap();
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }
}
