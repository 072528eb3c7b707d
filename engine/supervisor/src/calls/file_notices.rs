//! The notices with which a server's supervisor reports each change of its disk, directly after the call.
//!
//! The data of a notice is the call's name and its paths, separated by zero bytes:
//!
//! ```text
//! write(3, ...)                   write 0 state.new
//! rename("state.new", "state")    rename 0 state.new 0 state
//! ```

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use crate::disk::name_file;
use crate::network::{build_notice, kind};
use crate::thread::Call;
use crate::{Supervisor, os};

impl Supervisor {
    pub(super) fn reports_changes(&self) -> bool {
        self.network.is_some()
    }

    /// Reports a call that has changed these absolute paths, unless all of them are outside the disk.
    pub(super) fn report_change(&mut self, call: &Call, paths: &[PathBuf]) {
        self.report_named_change(call.number.name(), paths);
    }

    pub(super) fn report_named_change(&mut self, name: &str, paths: &[PathBuf]) {
        if !self.reports_changes() || !paths.iter().any(|path| self.disk.contains(path)) {
            return;
        }
        let mut words = vec![name.to_owned()];
        words.extend(paths.iter().map(|path| name_file(path)));
        self.streams.add_notice(self.clock.now(), build_notice(kind::CHANGE, words.join("\0").as_bytes()));
    }

    /// Only a crash test has points there. A file without a name does not outlast the program.
    pub(super) fn report_mode_change(&mut self, call: &Call, file: &File) {
        if self.streams.watches_stdout
            && file.metadata().is_ok_and(|found| found.nlink() > 0)
            && let Ok(path) = fs::read_link(os::link_to(file))
        {
            self.report_change(call, &[path]);
        }
    }

    pub(super) fn note_writable_mapping(&mut self, file: &File) {
        let path = fs::read_link(os::link_to(file)).ok().filter(|path| self.disk.contains(path));
        self.file_uses.mapped.extend(path.as_deref().map(name_file));
    }

    /// Reports a call that has changed an open file. One without a name does not outlast the program.
    pub(super) fn report_file_change(&mut self, call: &Call, file: &File) {
        if !self.reports_changes() || !file.metadata().is_ok_and(|found| found.is_file() && found.nlink() > 0)
        {
            return;
        }
        if let Ok(path) = fs::read_link(os::link_to(file)) {
            self.report_change(call, &[path]);
        }
    }
}
