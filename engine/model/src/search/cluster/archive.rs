//! All states of a distributed search, by number, on the coordinator's disk.
//!
//! Workers send their new states in segments: consecutive states, each with its parent. The coordinator
//! appends the encoded bytes to a file, and later forwards them to the workers that expand those states. It
//! does not decode them for that, so it does no work per state:
//!
//! ```text
//! the segments hold     states 0..10, 10..40 and 40..100
//! read_range(30..60)    the second segment with the indices 20..30, and the third with 0..20
//! ```
//!
//! A segment is decoded only to read single states, as for a trace.

use std::cell::{Ref, RefCell};
use std::fs::File;
use std::io::{self, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::Path;

use dscheck_util::records::Record;
use serde::{Deserialize, Serialize};

use super::messages::{Message, decode, encode};
use crate::search::{SearchError, StateSpace};
use crate::store::{DISK_ACCESSIBLE, PackedStates, create_temp_file, read_at, total_size};

/// The most states in one segment. Reading any state decodes its whole segment.
pub const SEGMENT_STATES: usize = 1 << 16;

#[derive(Serialize, Deserialize)]
struct Segment {
    states: PackedStates,
    /// The number of each state's parent, minus that of the previous state's parent: the parents 7, 7, 9 are
    /// stored as 7, 0, 2. States are numbered in the order of their parents, so no difference is negative.
    /// Empty for the initial states.
    parents: Vec<u64>,
    orbit_sizes: Vec<u32>,
}

/// A serialised segment, with its number of stored states, and that of the states in their orbits.
#[derive(Default, Serialize, Deserialize)]
pub struct EncodedSegment {
    states: u64,
    represented: u64,
    bytes: Message,
}

impl EncodedSegment {
    /// Encodes states, given the number of the parent of each (none for initial states) and its orbit size.
    pub fn new(
        states: PackedStates,
        parents: impl IntoIterator<Item = u64>,
        orbit_sizes: Vec<u32>,
    ) -> EncodedSegment {
        let parents = parents
            .into_iter()
            .scan(0, |last, parent| Some(parent - std::mem::replace(last, parent)))
            .collect();
        EncodedSegment {
            states: states.len() as u64,
            represented: total_size(&orbit_sizes),
            bytes: encode(&Segment { states, parents, orbit_sizes }),
        }
    }

    pub fn serialize(&mut self, record: &mut Record) {
        record.serialize_number(&mut self.states);
        record.serialize_number(&mut self.represented);
        record.serialize_bytes(&mut self.bytes);
    }
}

/// Consecutive states, as encoded segments and an index range in each.
#[derive(Serialize, Deserialize)]
pub struct SegmentRange {
    /// The number of the first state.
    pub first: u64,
    parts: Vec<(Message, Range<usize>)>,
}

impl SegmentRange {
    /// Rebuilds the states in the local store of `space`. Returns their roots and their orbit sizes.
    pub fn unpack(&self, space: &mut StateSpace) -> Result<(Vec<u64>, Vec<u32>), SearchError> {
        let (mut roots, mut orbit_sizes) = (Vec::new(), Vec::new());
        for (segment, part) in &self.parts {
            let segment: Segment = decode(segment)?;
            roots.extend(space.unpack(&segment.states, part.clone()));
            orbit_sizes.extend(&segment.orbit_sizes[part.clone()]);
        }
        Ok((roots, orbit_sizes))
    }
}

/// The totals of all segments before a given one.
#[derive(Default, Clone, Copy)]
struct SegmentOffset {
    states: u64,
    represented: u64,
    bytes: u64,
}

pub struct StateArchive {
    file: File,
    /// The offset of each segment, followed by the totals.
    offsets: Vec<SegmentOffset>,
    /// The most recently decoded segment, with its number.
    cached: RefCell<Option<(usize, Segment)>>,
}

impl StateArchive {
    pub fn new(folder: &Path) -> io::Result<StateArchive> {
        Ok(StateArchive {
            file: create_temp_file(folder)?,
            offsets: vec![SegmentOffset::default()],
            cached: RefCell::default(),
        })
    }

    pub fn len(&self) -> u64 {
        self.offsets[self.offsets.len() - 1].states
    }

    pub fn add(&mut self, encoded: &EncodedSegment) -> io::Result<()> {
        let SegmentOffset { states, represented, bytes } = self.offsets[self.offsets.len() - 1];
        self.file.seek(SeekFrom::Start(bytes))?;
        self.file.write_all(&encoded.bytes)?;
        let bytes = bytes + encoded.bytes.len() as u64;
        self.offsets.push(SegmentOffset {
            states: states + encoded.states,
            represented: represented + encoded.represented,
            bytes,
        });
        Ok(())
    }

    /// Returns the encoded segments that hold a range of states.
    pub fn read_range(&self, mut states: Range<u64>) -> SegmentRange {
        let mut range = SegmentRange { first: states.start, parts: Vec::new() };
        while !states.is_empty() {
            let (segment, index) = self.locate(states.start);
            let count = states.end.min(self.offsets[segment + 1].states) - states.start;
            range.parts.push((self.read_segment(segment), index..index + count as usize));
            states.start += count;
        }
        range
    }

    /// Returns the number of states represented by the stored states before `state`.
    pub fn represented_before(&self, state: u64) -> u64 {
        let (segment, index) = self.locate(state);
        self.offsets[segment].represented
            + if index == 0 { 0 } else { total_size(&self.decode_segment(segment).orbit_sizes[..index]) }
    }

    pub fn values(&self, state: u64) -> Vec<u32> {
        let (segment, index) = self.locate(state);
        self.decode_segment(segment).states.values(index)
    }

    pub fn parent(&self, state: u64) -> Option<u64> {
        let (segment, index) = self.locate(state);
        // The differences add up to the parent. `get` fails for the initial states, which have none.
        self.decode_segment(segment).parents.get(..=index).map(|deltas| deltas.iter().sum())
    }

    /// Returns the segment of a state, and its index there.
    fn locate(&self, state: u64) -> (usize, usize) {
        let segment = self.offsets.partition_point(|offset| offset.states <= state) - 1;
        (segment, (state - self.offsets[segment].states) as usize)
    }

    fn read_segment(&self, segment: usize) -> Message {
        let (start, end) = (self.offsets[segment].bytes, self.offsets[segment + 1].bytes);
        let mut bytes = vec![0; (end - start) as usize];
        read_at(&self.file, &mut bytes, start).expect(DISK_ACCESSIBLE);
        bytes
    }

    fn decode_segment(&self, number: usize) -> Ref<'_, Segment> {
        if self.cached.borrow().as_ref().is_none_or(|(cached_number, _)| *cached_number != number) {
            self.cached.replace(decode(&self.read_segment(number)).ok().map(|segment| (number, segment)));
        }
        Ref::map(self.cached.borrow(), |cached| &cached.as_ref().expect(DISK_ACCESSIBLE).1)
    }
}
