//! Disk space that a run reserves for its own files. If the disk is full, the space is released, so that the run can
//! still be stored with the reason why it ended.

use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use nix::fcntl::{FallocateFlags, fallocate};

const BYTES: i64 = 8 << 20;

/// Reserved space: a file without a name, which disappears when labrun ends.
#[derive(Debug)]
pub struct Reserve(Mutex<Option<File>>);

impl Reserve {
    /// Reserves space on the disk of this folder, if possible.
    pub fn in_folder(dir: &Path) -> Reserve {
        let path = dir.join(".reserve");
        let file = File::create_new(&path).ok();
        let _ = std::fs::remove_file(&path);
        let reserved = file.filter(|file| fallocate(file, FallocateFlags::empty(), 0, BYTES).is_ok());
        Reserve(Mutex::new(reserved))
    }

    /// Releases the space, and returns whether there was any.
    pub fn release(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take().is_some()
    }

    /// Writes; if the disk is full, releases the reserved space and tries once more.
    pub fn write<T>(&self, mut write: impl FnMut() -> io::Result<T>) -> io::Result<T> {
        match write() {
            Err(error)
                if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) && self.release() =>
            {
                write()
            }
            done => done,
        }
    }
}

/// A file that uses the reserved space if the disk is full.
#[derive(Debug)]
pub struct Backed {
    file: File,
    reserve: Arc<Reserve>,
}

impl Backed {
    /// A file with its reserve.
    pub fn new(file: File, reserve: Arc<Reserve>) -> Backed {
        Backed { file, reserve }
    }
}

impl Write for Backed {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.reserve.write(|| self.file.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_on_a_full_disk_is_repeated_with_the_reserved_space() {
        let dir = tempfile::tempdir().unwrap();
        let reserve = Reserve::in_folder(dir.path());
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0, "the reserve has no name");
        let reserved = reserve.0.lock().unwrap().as_ref().unwrap().metadata().unwrap();
        assert_eq!(reserved.len(), BYTES as u64);
        let full = || io::Error::from(ErrorKind::StorageFull);
        let full_while_reserved = || if reserve.0.lock().unwrap().is_some() { Err(full()) } else { Ok("written") };
        assert_eq!(reserve.write(full_while_reserved).unwrap(), "written");
        let mut tries = 0;
        let still_full = reserve.write(|| {
            tries += 1;
            io::Result::<()>::Err(full())
        });
        assert_eq!((still_full.unwrap_err().kind(), tries), (ErrorKind::StorageFull, 1));
    }
}
