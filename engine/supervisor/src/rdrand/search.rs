//! Finds the instructions `rdrand` and `rdseed` in an ELF file.
//!
//! Their bytes also occur in data and inside other instructions, which a patch would damage. So a match
//! counts only if the file's unwind table has a function around it, all of that function can be decoded, and
//! one of its instructions has the match as its opcode.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::OnceLock;

use super::{MIN_OPERAND, OPCODE, lengths};
use crate::os;

/// The file is searched in pieces of this size, which fit into the processor's cache.
const PIECE_BYTES: u64 = 1 << 17;
/// The version and the three encodings with which the common linkers begin `.eh_frame_hdr`.
const UNWIND_TABLE_FORMAT: [u8; 4] = [1, 0x1b, 0x03, 0x3b];

/// A file in memory, with a line `KEY: OFFSET ...` for each file that has been searched.
static RESULTS: OnceLock<File> = OnceLock::new();

/// Makes the supervisors that are forked from this process share their results, so that a program is searched
/// once and not in each run.
pub fn share_code_searches() -> io::Result<()> {
    let file = os::create_memory_file(c"searches")?;
    _ = RESULTS.set(File::options().read(true).append(true).open(os::link_to(&file))?);
    Ok(())
}

/// Returns the offsets in the file of the opcodes.
pub fn find_opcodes(file: &File) -> Vec<u64> {
    let Ok(found) = file.metadata() else { return Vec::new() };
    let key =
        format!("{} {} {} {} {}:", found.dev(), found.ino(), found.len(), found.ctime(), found.ctime_nsec());
    let known = RESULTS.get().and_then(|results| read(results, 0, results.metadata().ok()?.len()));
    let known = String::from_utf8(known.unwrap_or_default()).unwrap_or_default();
    if let Some(offsets) = known.lines().find_map(|line| line.strip_prefix(&key)) {
        return offsets.split_whitespace().flat_map(str::parse).collect();
    }
    let offsets = Elf::open(file).map(|elf| elf.search()).unwrap_or_default();
    if let Some(mut results) = RESULTS.get() {
        let words: Vec<String> = offsets.iter().map(u64::to_string).collect();
        _ = results.write(format!("{key} {}\n", words.join(" ")).as_bytes()); // one write is atomic
    }
    offsets
}

/// An entry of the program header table.
struct Segment {
    kind: u32,
    flags: u32,
    offset: u64,
    address: u64,
    size: u64,
}

struct Elf<'a> {
    file: &'a File,
    segments: Vec<Segment>,
}

impl Elf<'_> {
    fn open(file: &File) -> Option<Elf<'_>> {
        let header = read(file, 0, size_of::<libc::Elf64_Ehdr>() as u64)?;
        if !header.starts_with(b"\x7fELF\x02") {
            return None;
        }
        let (table_offset, count) = (decode(&header[32..40]), decode(&header[56..58]));
        let entry_size = size_of::<libc::Elf64_Phdr>();
        let table = read(file, table_offset, count * entry_size as u64)?;
        let segments = table.chunks(entry_size).map(|entry| Segment {
            kind: decode(&entry[..4]) as u32,
            flags: decode(&entry[4..8]) as u32,
            offset: decode(&entry[8..16]),
            address: decode(&entry[16..24]),
            size: decode(&entry[32..40]),
        });
        Some(Elf { file, segments: segments.collect() })
    }

    fn search(&self) -> Vec<u64> {
        let is_code = |segment: &&Segment| segment.kind == libc::PT_LOAD && segment.flags & libc::PF_X != 0;
        let mut offsets = Vec::new();
        for segment in self.segments.iter().filter(is_code) {
            for start in (0..segment.size).step_by(PIECE_BYTES as usize) {
                // The pieces overlap by two bytes, since a match has three.
                let size = (segment.size - start).min(PIECE_BYTES + 2);
                let Some(piece) = self.read_at(segment.address.wrapping_add(start), size) else { break };
                for distance in find_matches(&piece).map(|index| start + index as u64) {
                    if self.is_opcode(segment.address.wrapping_add(distance)) == Some(true) {
                        offsets.push(segment.offset + distance);
                    }
                }
            }
        }
        offsets
    }

    /// Returns whether the match at an address is an instruction; `None` if that cannot be decided.
    fn is_opcode(&self, address: u64) -> Option<bool> {
        let (start, size) = self.find_function(address)?;
        let (code, place) = (self.read_at(start, size)?, (address - start) as usize);
        let (mut position, mut is_opcode) = (0, false);
        while position < code.len() {
            // With other prefixes, the same opcode is another instruction, such as `rdpid`.
            let prefixes = code.get(position..place);
            is_opcode |= matches!(prefixes, Some([] | [0x66] | [0x40..=0x4f] | [0x66, 0x40..=0x4f]));
            position += lengths::measure(&code[position..])?;
        }
        Some(is_opcode && place < code.len())
    }

    /// Returns the address and the size of the last function that begins at or before an address.
    fn find_function(&self, address: u64) -> Option<(u64, u64)> {
        // The table has a header of 12 bytes, which ends with the number of entries. Each entry has the
        // addresses of a function and of its description, relative to the table. They are sorted.
        let table = self.segments.iter().find(|segment| segment.kind == libc::PT_GNU_EH_FRAME)?.address;
        let header = self.read_at(table, 12).filter(|header| header.starts_with(&UNWIND_TABLE_FORMAT))?;
        let resolve = |base: u64, bytes: &[u8]| base.wrapping_add_signed((decode(bytes) as i32).into());
        let (mut low, mut high, mut last) = (0, decode(&header[8..]), None);
        while low < high {
            let middle = low.midpoint(high);
            let entry = self.read_at(table.wrapping_add(12 + 8 * middle), 8)?;
            let start = resolve(table, &entry[..4]);
            if start <= address {
                (low, last) = (middle + 1, Some((start, resolve(table, &entry[4..]))));
            } else {
                high = middle;
            }
        }
        // From its byte 8 on, a description has the function's address, relative to that place, and its size.
        let (start, description) = last?;
        let place = description.wrapping_add(8);
        let fields = self.read_at(place, 8)?;
        (resolve(place, &fields[..4]) == start).then(|| (start, decode(&fields[4..])))
    }

    /// Returns the bytes that the file maps at an address.
    fn read_at(&self, address: u64, size: u64) -> Option<Vec<u8>> {
        self.segments.iter().filter(|segment| segment.kind == libc::PT_LOAD).find_map(|segment| {
            let distance = address.checked_sub(segment.address)?;
            let offset = segment.offset.checked_add(distance)?;
            (size <= segment.size.checked_sub(distance)?).then(|| read(self.file, offset, size))?
        })
    }
}

/// Returns each index at which the opcode and a fitting operand begin.
fn find_matches(code: &[u8]) -> impl Iterator<Item = usize> {
    let mut start = 0;
    let second_bytes = std::iter::from_fn(move || {
        let rest = &code[start..];
        // SAFETY: the pointer is to that many bytes.
        let found = unsafe { libc::memchr(rest.as_ptr().cast(), OPCODE[1].into(), rest.len()) } as usize;
        let index = found.checked_sub(code.as_ptr() as usize)?; // a null pointer ends the search
        start = index + 1;
        Some(index)
    });
    second_bytes
        .filter_map(|index| index.checked_sub(1))
        .filter(|&index| code[index] == OPCODE[0] && code.get(index + 2) >= Some(&MIN_OPERAND))
}

fn read(file: &File, offset: u64, size: u64) -> Option<Vec<u8>> {
    let mut bytes = vec![0; size as usize];
    file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
}

/// Returns the value of a little-endian number.
fn decode(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |value, &byte| value << 8 | u64::from(byte))
}
