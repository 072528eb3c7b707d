//! Disk storage for the roots of states that do not fit in memory.
//!
//! Each root is written twice. One file has all roots in the order of their states, to read a state by its
//! number. Each batch also becomes a sorted run, to test whether states are new:
//!
//! ```text
//! add([9, 2, 5]), add([7, 1])
//! by number:   9 2 5 7 1
//! runs:        2 5 9  and  1 7
//! ```
//!
//! `DiskArchive::contains` tests many roots in one pass over each run (delayed duplicate detection: Stern and
//! Dill, "Using Magnetic Disk Instead of Main Memory in the Murphi Verifier", 1998). The files are unlinked,
//! so they disappear however the search ends.

use std::fs::{File, OpenOptions, remove_file};
use std::io::{self, BufWriter, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// A run is read in blocks of this many roots.
const BLOCK_ROOTS: usize = 1 << 14;
const ROOT_BYTES: usize = size_of::<u64>();

pub struct DiskArchive {
    folder: PathBuf,
    by_number: File,
    len: usize,
    runs: Vec<SortedRun>,
}

struct SortedRun {
    file: File,
    /// The first root of each block.
    block_starts: Vec<u64>,
    len: usize,
}

impl DiskArchive {
    pub fn new(folder: &Path) -> io::Result<DiskArchive> {
        let by_number = create_temp_file(folder)?;
        Ok(DiskArchive { folder: folder.to_owned(), by_number, len: 0, runs: Vec::new() })
    }

    /// Creates an empty archive in the same folder.
    pub fn new_sibling(&self) -> io::Result<DiskArchive> {
        DiskArchive::new(&self.folder)
    }

    pub fn len(&self) -> usize {
        self.len
    }

    /// Appends the next states. Sorts `roots` in place, because there is no memory for a copy.
    pub fn add(&mut self, roots: &mut [u64]) -> io::Result<()> {
        append_roots(&mut self.by_number, roots)?;
        self.len += roots.len();
        roots.sort_unstable();
        let mut file = create_temp_file(&self.folder)?;
        append_roots(&mut file, roots)?;
        let block_starts = roots.iter().copied().step_by(BLOCK_ROOTS).collect();
        self.runs.push(SortedRun { file, block_starts, len: roots.len() });
        Ok(())
    }

    /// Fills `roots` with the roots of the states from number `first` on.
    pub fn read(&self, first: usize, roots: &mut [u64]) -> io::Result<()> {
        read_roots(&self.by_number, first, roots)
    }

    /// Returns, for each of the distinct `roots`, whether it is archived.
    pub fn contains(&self, roots: &[u64]) -> io::Result<Vec<bool>> {
        let mut order: Vec<u32> = (0..roots.len() as u32).collect();
        order.sort_unstable_by_key(|&index| roots[index as usize]);
        let mut is_archived = vec![false; roots.len()];
        let mut block = vec![0; BLOCK_ROOTS];
        // Merges the sorted roots with each run. A block is read only if one of the roots could be in it.
        for run in &self.runs {
            let mut pending = &order[..];
            for (number, &first) in run.block_starts.iter().enumerate() {
                pending = &pending[pending.partition_point(|&index| roots[index as usize] < first)..];
                let next = run.block_starts.get(number + 1);
                let in_block = next.map_or(pending.len(), |&next| {
                    pending.partition_point(|&index| roots[index as usize] < next)
                });
                if in_block == 0 {
                    continue;
                }
                let start = number * BLOCK_ROOTS;
                let block = &mut block[..BLOCK_ROOTS.min(run.len - start)];
                read_roots(&run.file, start, block)?;
                let mut stored = block.iter().peekable();
                for &index in &pending[..in_block] {
                    let root = roots[index as usize];
                    while stored.next_if(|&&stored| stored < root).is_some() {}
                    is_archived[index as usize] |= stored.peek() == Some(&&root);
                }
            }
        }
        Ok(is_archived)
    }
}

/// Creates an unlinked temporary file, which disappears when it is closed.
pub fn create_temp_file(folder: &Path) -> io::Result<File> {
    for number in 0_u32.. {
        let path = folder.join(format!("dscheck-{}-{number}", std::process::id()));
        match OpenOptions::new().read(true).write(true).create_new(true).open(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
            Ok(file) => {
                // fails on systems that cannot unlink open files; the file then stays
                let _ = remove_file(&path);
                return Ok(file);
            }
        }
    }
    unreachable!("there are fewer files than numbers")
}

fn append_roots(file: &mut File, roots: &[u64]) -> io::Result<()> {
    file.seek(SeekFrom::End(0))?;
    let mut file = BufWriter::with_capacity(BLOCK_ROOTS * ROOT_BYTES, file);
    roots.iter().try_for_each(|root| file.write_all(&root.to_le_bytes()))?;
    file.flush()
}

fn read_roots(file: &File, first: usize, roots: &mut [u64]) -> io::Result<()> {
    let mut bytes = vec![0; size_of_val(roots)];
    read_at(file, &mut bytes, (first * ROOT_BYTES) as u64)?;
    for (root, &bytes) in roots.iter_mut().zip(bytes.as_chunks::<ROOT_BYTES>().0) {
        *root = u64::from_le_bytes(bytes);
    }
    Ok(())
}

/// Fills `bytes` from a position in a file. Several threads may do so at once.
#[cfg(unix)]
pub fn read_at(file: &File, bytes: &mut [u8], offset: u64) -> io::Result<()> {
    std::os::unix::fs::FileExt::read_exact_at(file, bytes, offset)
}

#[cfg(windows)]
pub fn read_at(file: &File, mut bytes: &mut [u8], mut offset: u64) -> io::Result<()> {
    while !bytes.is_empty() {
        let read = std::os::windows::fs::FileExt::seek_read(file, bytes, offset)?;
        if read == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        (bytes, offset) = (&mut bytes[read..], offset + read as u64);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use dscheck_util::hashing::hash;

    #[test]
    fn contains_exactly_the_added_roots() {
        let mut archive = DiskArchive::new(&std::env::temp_dir()).unwrap();
        let roots: Vec<u64> = (0..100_000).map(|number| hash(number) >> 20).collect();
        let (added, others) = roots.split_at(60_000);
        added.chunks(25_000).for_each(|chunk| archive.add(&mut chunk.to_vec()).unwrap());
        assert_eq!(archive.contains(added).unwrap(), vec![true; added.len()]);
        assert_eq!(archive.contains(others).unwrap(), vec![false; others.len()]);
        let mut read = vec![0; 500];
        archive.read(30_123, &mut read).unwrap();
        assert_eq!(read, added[30_123..30_623]);
    }
}
