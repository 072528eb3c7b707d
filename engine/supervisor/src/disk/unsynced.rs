//! Describes all that a power loss could leave now, without changing a file.
//!
//! `lose_power` draws one outcome. `dscheck crash` tries each, while the program goes on. After a write of
//! `state.new` and its rename to `state`, it gets:
//!
//! ```text
//! journal   the creation of state.new; its rename, which has replaced the second file
//! files     `state`: complete, empty, torn or all zeros
//!           the old `state`, which has no name
//! ```
//!
//! An outcome is a prefix of the journal, and for each file one of the variants that fit that prefix.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::rc::Rc;

use super::content::{BLOCK, Content};
use super::journal::{Removed, RemovedKind};
use super::versions::{Observation, SharedVersions};
use super::{Change, Disk, SparedFiles, UNREADABLE, identify, name_file};

pub struct JournalEntry {
    /// A member of `Kind` in `simulation/crash/power_losses.py`.
    pub kind: &'static str,
    pub paths: Vec<String>,
    /// What the last path stood for before a deletion, a rename over it, or a change of its mode.
    pub former: Option<FormerEntry>,
}

pub struct FormerEntry {
    pub mode: u32,
    /// The target of a symbolic link; otherwise empty.
    pub target: Vec<u8>,
    /// The index in `Unsynced::files` of a removed regular file.
    pub file: Option<usize>,
}

/// A content that a power loss can leave in a file.
pub struct Variant {
    /// A member of `Damage` in `simulation/crash/power_losses.py`; `None` for the present content.
    pub damage: Option<&'static str>,
    /// The numbers of surviving entries of the journal with which it is possible.
    pub prefixes: Range<usize>,
    /// An index in `UnsyncedFile::contents`.
    pub content: usize,
}

#[derive(Default)]
pub struct UnsyncedFile {
    /// It has several if it has hard links, and none if it was removed.
    pub names: Vec<String>,
    /// For each prefix, the first that fits keeps most, and the last is durable. Some may be equal.
    pub variants: Vec<Variant>,
    pub contents: Vec<Vec<u8>>,
    /// Whether some versions, or some offsets of tears and lost blocks, are left out.
    pub is_sampled: bool,
}

#[derive(Default)]
pub struct Unsynced {
    pub journal: Vec<JournalEntry>,
    pub files: Vec<UnsyncedFile>,
}

/// The prefixes of the journal that leave a file the same durable content. A `Resize` begins a new epoch.
struct Epoch {
    prefixes: Range<usize>,
    /// The sequence number of the snapshot from which that content came.
    sequence: u64,
    durable: Rc<Content>,
    /// The length that the next `Resize` sets, if there is one.
    next_length: Option<u64>,
}

/// The described files, and their indices by the addresses of their versions.
#[derive(Default)]
struct FileList {
    files: Vec<UnsyncedFile>,
    indices: HashMap<usize, usize>,
}

impl Disk {
    /// Describes the journal, and those files of the tested folder that a power loss could change.
    pub fn describe_unsynced(&self, spared: &mut SparedFiles) -> io::Result<Unsynced> {
        if self.keeps_everything {
            return Ok(Unsynced::default());
        }
        spared.extend(self.spared_names.clone());
        let mut list = FileList::default();
        for (name, versions) in self.observe_files(spared)? {
            let index = self.add_file(&mut list, versions);
            list.files[index].names.push(name);
        }
        let journal =
            self.journal.iter().map(|(_, change)| self.describe_change(change, &mut list)).collect();
        Ok(Unsynced { journal, files: list.files })
    }

    /// Remembers the present content of each file, to which a later power loss may return. Returns the files
    /// that are not durable.
    pub fn observe_files(&self, spared: &mut SparedFiles) -> io::Result<Vec<(String, &SharedVersions)>> {
        let mut unsynced = Vec::new();
        for (path, metadata) in self.list_files().into_iter().filter(|(path, _)| self.follows(path)) {
            let id = identify(&metadata);
            if let Some(reason) = self.write_through.get(&id) {
                spared.insert(name_file(&path), reason);
            }
            let Some(versions) = self.files.get(&id).filter(|_| !self.write_through.contains_key(&id)) else {
                continue;
            };
            let Ok(file) = File::open(&path) else {
                spared.insert(name_file(&path), UNREADABLE);
                continue;
            };
            versions.borrow_mut().observe(&file, self.last_sequence)?;
            if !versions.borrow().is_durable() {
                unsynced.push((name_file(&path), versions));
            }
        }
        Ok(unsynced)
    }

    /// Returns the index of a file, which is described only once.
    fn add_file(&self, list: &mut FileList, versions: &SharedVersions) -> usize {
        *list.indices.entry(Rc::as_ptr(versions).addr()).or_insert_with(|| {
            list.files.push(self.describe_file(versions));
            list.files.len() - 1
        })
    }

    fn describe_change(&self, change: &Change, list: &mut FileList) -> JournalEntry {
        let mut former = change.find_removed().map(|removed| self.describe_removed(removed, list));
        let (kind, paths): (_, Vec<&Path>) = match change {
            Change::Creation(path) => ("CREATION", vec![path]),
            Change::Deletion(path, _) => ("DELETION", vec![path]),
            Change::Rename { from, to, .. } => ("RENAME", vec![from, to]),
            Change::Exchange(one, other) => ("EXCHANGE", vec![one, other]),
            Change::Resize(path, _) => ("RESIZE", vec![path]),
            Change::Mode { names, old_mode } => {
                former = Some(FormerEntry { mode: *old_mode, target: Vec::new(), file: None });
                ("MODE", names.iter().map(AsRef::as_ref).collect())
            }
        };
        JournalEntry { kind, paths: paths.into_iter().map(name_file).collect(), former }
    }

    fn describe_removed(&self, removed: &Removed, list: &mut FileList) -> FormerEntry {
        let mut former = FormerEntry { mode: removed.metadata.mode(), target: Vec::new(), file: None };
        match &removed.kind {
            RemovedKind::File(versions) => former.file = Some(self.add_file(list, versions)),
            RemovedKind::Link(target) => former.target = target.as_os_str().as_bytes().to_vec(),
            RemovedKind::Folder => {}
        }
        former
    }

    fn describe_file(&self, shared: &SharedVersions) -> UnsyncedFile {
        let versions = shared.borrow();
        let mut variants = Variants { present: versions.latest.clone(), ..Variants::default() };
        let mut end = u64::MAX;
        for epoch in self.list_epochs(shared).iter().rev() {
            let is_in_epoch = |one: &&Observation| (epoch.sequence..end).contains(&one.sequence);
            let observations: Vec<_> = versions.observations.iter().filter(is_in_epoch).collect();
            self.add_variants(&mut variants, epoch, &observations);
            if let Some(restored) = versions.restore_cut_block() {
                // The durable content may be the present one, which must come first.
                if observations.is_empty() {
                    variants.add("LOST", &epoch.prefixes, &epoch.durable);
                }
                variants.add("UNCLEARED", &epoch.prefixes, &restored);
            }
            variants.add("LOST", &epoch.prefixes, &epoch.durable);
            end = epoch.sequence;
        }
        let is_sampled = variants.is_sampled || versions.has_forgotten_observation();
        let contents = variants.contents.iter().map(Content::to_bytes).collect();
        UnsyncedFile { names: Vec::new(), variants: variants.found, contents, is_sampled }
    }

    fn list_epochs(&self, shared: &SharedVersions) -> Vec<Epoch> {
        let (versions, end) = (shared.borrow(), self.journal.len() + 1);
        let mut epochs = Vec::new();
        let mut epoch = Epoch {
            prefixes: 0..end,
            sequence: versions.durable_sequence,
            durable: versions.durable.clone(),
            next_length: None,
        };
        // The journal may be long, and most files have no entry in it.
        let searched = if versions.has_pending_resize() { self.journal.len() } else { 0 };
        for (index, (_, change)) in self.journal.iter().enumerate().take(searched) {
            let Change::Resize(_, snapshot) = change else { continue };
            if let Some(durable) = snapshot.find_content(shared) {
                epoch.prefixes.end = index + 1;
                epoch.next_length = Some(durable.length);
                epochs.push(epoch);
                epoch = Epoch {
                    prefixes: index + 1..end,
                    sequence: snapshot.sequence,
                    durable,
                    next_length: None,
                };
            }
        }
        epochs.push(epoch);
        epochs
    }

    fn add_variants(&self, variants: &mut Variants, epoch: &Epoch, observations: &[&Observation]) {
        let durable = &epoch.durable;
        // New blocks and a greater length are recorded after the entries that came before their write.
        let find_prefixes = |observation: &Observation| {
            if observation.content.has_layout_of(durable) {
                return epoch.prefixes.clone();
            }
            epoch.prefixes.start.max(self.count_entries_up_to(observation.growth_sequence))
                ..epoch.prefixes.end
        };
        if let Some(last) = observations.last() {
            let (new, prefixes) = (&last.content, find_prefixes(last));
            for observation in observations.iter().rev() {
                variants.add("OUTDATED", &find_prefixes(observation), &observation.content);
            }
            variants.add_tears(durable, new, &prefixes);
            for (index, observation) in observations.iter().enumerate().rev() {
                for old in observations[..index].iter().map(|one| &one.content).chain([durable]) {
                    variants.add_zeros(old, &observation.content, &find_prefixes(observation));
                }
            }
            for older in observations.iter().rev().skip(1) {
                variants.add("OVERWRITTEN", &find_prefixes(older), &older.content.overwrite_with(new));
            }
            variants.add("OVERWRITTEN", &epoch.prefixes, &durable.overwrite_with(new));
        }
        if let Some(length) = epoch.next_length {
            // A truncation clears the rest of its last block in place, which needs no entry of the journal.
            variants.add("CLEARED", &epoch.prefixes, &durable.clear_rest_of_block(length));
        }
    }
}

#[derive(Default)]
struct Variants {
    present: Rc<Content>,
    found: Vec<Variant>,
    contents: Vec<Content>,
    is_sampled: bool,
}

impl Variants {
    fn add(&mut self, damage: &'static str, prefixes: &Range<usize>, content: &Content) {
        let damage = (*content != *self.present).then_some(damage);
        let index = self.contents.iter().position(|known| known == content).unwrap_or_else(|| {
            self.contents.push(content.clone());
            self.contents.len() - 1
        });
        self.found.push(Variant { damage, prefixes: prefixes.clone(), content: index });
    }

    /// Adds the lengths that an append can have without its data. ext4 records at once what fits into the last
    /// block.
    fn add_zeros(&mut self, old: &Content, new: &Content, prefixes: &Range<usize>) {
        for length in [new.length, new.length.min(old.length.next_multiple_of(BLOCK))] {
            if let Some(padded) = old.pad_to(length) {
                self.add("ZEROED", prefixes, &padded);
            }
        }
    }

    /// Adds the torn writes, and the contents that lack one block but have all later changes.
    fn add_tears(&mut self, old: &Content, new: &Content, prefixes: &Range<usize>) {
        let cuts = old.list_cuts(new);
        for cut in pick_three(&cuts) {
            self.add("TORN", prefixes, &old.tear_at(new, cut));
        }
        let blocks = old.list_overtaken_blocks(new);
        for index in pick_three(&blocks) {
            let mut content = new.clone();
            content.copy_block(old, index);
            self.add("REORDERED", prefixes, &content);
        }
        self.is_sampled |= cuts.len() > 3 || blocks.len() > 1;
    }
}

/// Returns the first item, the one in the middle, and the last.
fn pick_three(items: &[u64]) -> Vec<u64> {
    let mut chosen: Vec<_> =
        [items.first(), items.get(items.len() / 2), items.last()].into_iter().flatten().copied().collect();
    chosen.dedup();
    chosen
}
