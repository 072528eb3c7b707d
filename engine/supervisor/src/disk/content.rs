//! A copy of a file's content, and the torn writes that a power loss can leave of it.
//!
//! A copy is a map of reference-counted blocks, so the versions of a file share those that have not changed.
//!
//! `tear` mixes an old and a new version. If the first four sectors were overwritten, the result is one of:
//!
//! ```text
//! new old old old      new new old old      new new new old
//! ```
//!
//! So the changes are assumed to reach the disk in the order of their offsets. Appended data is cut only at
//! the end of a block. `pad_to` gives the other result of an append: its length, but zeros for its data.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::rc::Rc;

use dscheck_util::random::Random;

use crate::os;

/// The unit in which a file system allocates space.
pub const BLOCK: u64 = 4096;
/// The unit that a disk writes atomically.
pub const SECTOR: usize = 512;

#[derive(Clone, Default, PartialEq)]
pub struct Content {
    pub length: u64,
    /// By their index. Holes are left out, and only the file's last block may be short.
    blocks: BTreeMap<u64, Rc<[u8]>>,
}

impl Content {
    /// Updates the copy from the file, from the block with the index `first` to the end. Holes are skipped.
    pub fn read_from(&mut self, file: &File, first: u64) -> io::Result<()> {
        self.length = file.metadata()?.len();
        let old = self.blocks.split_off(&first);
        let mut next = first;
        while let Some(start) = os::seek(file, next * BLOCK, libc::SEEK_DATA) {
            next = os::seek(file, start, libc::SEEK_HOLE).unwrap_or(self.length).div_ceil(BLOCK);
            for index in start / BLOCK..next {
                self.read_block(file, index, old.get(&index))?;
            }
        }
        Ok(())
    }

    /// Reads one block again, and shares it with `old` if they are equal.
    pub fn read_block(&mut self, file: &File, index: u64, old: Option<&Rc<[u8]>>) -> io::Result<()> {
        let mut buffer = [0; BLOCK as usize];
        let data = &mut buffer[..BLOCK.min(self.length - index * BLOCK) as usize];
        file.read_exact_at(data, index * BLOCK)?;
        let block = old.filter(|old| old[..] == *data).map_or_else(|| Rc::from(&*data), Rc::clone);
        self.blocks.insert(index, block);
        Ok(())
    }

    /// Returns `None` for a hole.
    pub fn block(&self, index: u64) -> Option<&Rc<[u8]>> {
        self.blocks.get(&index)
    }

    /// Returns the blocks with these indices that are not holes.
    pub fn list_blocks(&self, indices: Range<u64>) -> impl Iterator<Item = (u64, &Rc<[u8]>)> {
        self.blocks.range(indices).map(|(&index, data)| (index, data))
    }

    /// Returns the length and the number of blocks. A write changes them if it needs new metadata.
    pub fn layout(&self) -> (u64, usize) {
        (self.length, self.blocks.len())
    }

    pub fn has_layout_of(&self, other: &Content) -> bool {
        self.layout() == other.layout()
    }

    /// Cuts the content, or appends zeros.
    pub fn set_length(&mut self, length: u64) {
        let last = self.length.min(length) / BLOCK;
        self.length = length;
        self.blocks.split_off(&length.div_ceil(BLOCK));
        self.fit_block(last);
    }

    /// Takes a block or a hole from `source`. The block must begin before this content ends.
    pub fn copy_block(&mut self, source: &Content, index: u64) {
        match source.block(index) {
            Some(data) => self.blocks.insert(index, data.clone()),
            None => self.blocks.remove(&index),
        };
        self.fit_block(index);
    }

    /// Pads or cuts a block to the size that follows from `length`.
    fn fit_block(&mut self, index: u64) {
        let size = BLOCK.min(self.length - index * BLOCK) as usize;
        if let Some(block) = self.blocks.get_mut(&index).filter(|block| block.len() != size) {
            let mut data = block.to_vec();
            data.resize(size, 0);
            *block = data.into();
        }
    }

    pub fn write(&self, file: &File) -> io::Result<()> {
        file.set_len(0)?;
        file.set_len(self.length)?;
        self.blocks.iter().try_for_each(|(index, data)| file.write_all_at(data, index * BLOCK))
    }

    /// Returns a torn write: `new` up to a random offset between two of its changes, and after that offset
    /// `self`, which is the old content.
    ///
    /// Returns `None` if at most one sector or appended block has changed, since that cannot be torn.
    pub fn tear(&self, new: &Content, random: &mut Random) -> Option<Content> {
        let ends = self.list_ends_of_changes(new);
        let (_, cuts) = ends.split_last()?;
        Some(self.tear_at(new, *cuts.get(random.below(cuts.len()))?))
    }

    /// Returns the offsets at which the change to `new` can be torn, ascending.
    pub fn list_cuts(&self, new: &Content) -> Vec<u64> {
        let mut ends = self.list_ends_of_changes(new);
        ends.pop(); // a cut at the last one would keep all changes
        ends
    }

    pub fn tear_at(&self, new: &Content, cut: u64) -> Content {
        let (last, offset) = (cut / BLOCK, (cut % BLOCK) as usize);
        let mut torn = Content { length: self.length.max(cut), blocks: self.blocks.clone() };
        torn.blocks.extend(new.blocks.range(..last).map(|(&index, block)| (index, block.clone())));
        // A cut inside a block comes from an overwritten sector, so both versions have that block.
        if offset > 0 {
            let parts = [&new.blocks[&last][..offset], &self.blocks[&last][offset..]];
            torn.blocks.insert(last, parts.concat().into());
        }
        torn
    }

    /// Returns this content with zeros up to `length`; `None` unless that is longer.
    pub fn pad_to(&self, length: u64) -> Option<Content> {
        (length > self.length).then(|| {
            let mut padded = self.clone();
            padded.set_length(length);
            padded
        })
    }

    /// Returns this content with the overwrites of `new`, but without its new blocks and its length.
    pub fn overwrite_with(&self, new: &Content) -> Content {
        let mut content = self.clone();
        for &index in self.blocks.keys().filter(|&&index| new.block(index).is_some()) {
            content.copy_block(new, index);
        }
        content
    }

    /// Returns the blocks that `new` has changed, except the last. The disk may write a later one first.
    pub fn list_overtaken_blocks(&self, new: &Content) -> Vec<u64> {
        let is_changed = |index: &u64| self.block(*index) != new.block(*index);
        let mut changed: Vec<u64> = new.blocks.keys().copied().filter(is_changed).collect();
        changed.pop();
        changed
    }

    /// Returns this content with zeros from `offset` to the end of that block.
    pub fn clear_rest_of_block(&self, offset: u64) -> Content {
        let mut content = self.clone();
        if offset < self.length && !offset.is_multiple_of(BLOCK) {
            let mut cut = self.clone();
            cut.set_length(offset);
            content.copy_block(&cut, offset / BLOCK);
        }
        content
    }

    /// Returns this content with the bytes of `old` from `offset` to the end of that block, as far as both go.
    pub fn restore_rest_of_block(&self, old: &Content, offset: u64) -> Content {
        let (index, start) = (offset / BLOCK, (offset % BLOCK) as usize);
        let mut content = self.clone();
        if let (Some(block), Some(old_block)) = (content.blocks.get_mut(&index), old.block(index)) {
            let mut data = block.to_vec();
            data.iter_mut().zip(old_block.iter()).skip(start).for_each(|(byte, old_byte)| *byte = *old_byte);
            *block = data.into();
        }
        content
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = vec![0; self.length as usize];
        for (index, data) in &self.blocks {
            let start = (index * BLOCK) as usize;
            bytes[start..start + data.len()].copy_from_slice(data);
        }
        bytes
    }

    /// Returns the offsets at which a write may be cut, ascending: the end of each overwritten sector, and of
    /// each block that is new or has another length.
    ///
    /// The file system records a block's space and the file's length only after it has written the block. So
    /// such a block survives whole or not at all.
    fn list_ends_of_changes(&self, new: &Content) -> Vec<u64> {
        let mut ends = Vec::new();
        for (index, block) in &new.blocks {
            let mut end = index * BLOCK;
            let Some(old) = self.blocks.get(index).filter(|old| old.len() == block.len()) else {
                ends.push(end + block.len() as u64);
                continue;
            };
            for (old_sector, sector) in old.chunks(SECTOR).zip(block.chunks(SECTOR)) {
                end += sector.len() as u64;
                if old_sector != sector {
                    ends.push(end);
                }
            }
        }
        ends
    }
}
