//! The folder of a crash test as an overlay mount: the user's folder below, and the machine's changes above.
//!
//! The kernel reports three devices for such a mount, and their inode numbers overlap:
//!
//! ```text
//! a folder                    the mount's device    a number from a counter of the whole host
//! a file of the lower layer   a second device       its number in the user's folder
//! a file of the upper layer   a third device        its number in memory
//! ```
//!
//! `inodes` shows them to the program as one file system. Only the upper layer can change, so the supervisor
//! never walks the mount itself. See "The folder of a crash test" in docs/design/supervisor.md.

use std::path::{Path, PathBuf};

#[derive(Clone)]
pub struct Overlay {
    /// Where it is mounted.
    pub path: PathBuf,
    /// The folder that holds the upper layer.
    pub upper: PathBuf,
    pub folder_device: u64,
    pub lower_device: u64,
    pub upper_device: u64,
}

impl Overlay {
    pub fn list_devices(&self) -> [u64; 3] {
        [self.folder_device, self.lower_device, self.upper_device]
    }

    /// Returns the path in the mount for one in the upper layer; `None` for any other.
    pub fn find_mounted(&self, path: &Path) -> Option<PathBuf> {
        path.strip_prefix(&self.upper).ok().map(|rest| self.path.join(rest))
    }
}
