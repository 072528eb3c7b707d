//! What `dscheck crash` needs between turns: the program's folder as a part of the disk, and its state.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;

use super::disk::Unsynced;
use super::{Overlay, Supervisor};

/// What the notices of changes and syncs leave out.
#[derive(Default)]
pub struct FileUses {
    /// The call and the path of the sync in the last notice. The path is empty if the call has none.
    pub last_sync: (&'static str, String),
    /// How many syncs in the tested folder had blocks to write, and so could have failed.
    pub fallible_syncs: usize,
    /// The files of the disk that were mapped for writing, and so can change without a notice.
    pub mapped: BTreeSet<String>,
    /// The folders that the overlay has refused to rename.
    pub unmovable: BTreeSet<String>,
}

impl Supervisor {
    /// Makes this a machine of a crash test, and adds the tested folder to its disk.
    pub fn add_folder(&mut self, path: PathBuf, overlay: Option<Overlay>) -> io::Result<()> {
        self.is_crash_test = true;
        self.inodes.add_folder(&path, overlay.clone())?;
        self.disk.overlay = overlay;
        self.disk.add_folder(path);
        Ok(())
    }

    /// Describes what a power loss could do to the working folder now.
    pub fn describe_unsynced(&mut self) -> io::Result<Unsynced> {
        self.disk.describe_unsynced(&mut self.caveats.spared_files)
    }

    /// Lets a later description include the present versions of the files, as `describe_unsynced` does.
    pub fn observe_files(&mut self) -> io::Result<()> {
        self.disk.observe_files(&mut self.caveats.spared_files).map(drop)
    }

    /// Ends a turn after each write to standard output, and marks it in the log, until the next `start`. From
    /// now on, the disk follows only the working folder.
    pub fn watch_stdout(&mut self) -> io::Result<()> {
        self.streams.watches_stdout = true;
        self.disk.tested_folder = Some(std::env::current_dir()?);
        Ok(())
    }

    pub fn has_threads(&self) -> bool {
        self.threads.iter().next().is_some()
    }
}
