//! The messages between the coordinator of a distributed search and its workers.
//!
//! One round of the search is this conversation with each worker:
//!
//! ```text
//! coordinator                          worker
//! WorkerSetup, if it is outdated
//! Command::Begin (a slice of states)   SliceResult, with the states deferred to the coordinator
//! WorkerSetup, Command::Continue       SliceResult; repeated until no state is deferred
//! Transport::exchange                  WorkerOutput, with the successors that are new
//! ```

use std::sync::{Arc, RwLock};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::archive::{EncodedSegment, SegmentRange};
use super::walks::WalkCommand;
use crate::expand::TreeSet;
use crate::layout::Layout;
use crate::rules::RuleSet;
use crate::search::block::BlockMode;
use crate::search::refinement::PackedRefinement;
use crate::search::report::Tally;
use crate::search::{SearchError, Session};
use crate::store::PackedStates;

/// A message serialised with postcard.
pub type Message = Vec<u8>;

pub fn encode(value: &impl Serialize) -> Message {
    postcard::to_vec(value).expect("messages contain only numbers and lists")
}

pub fn decode<T: DeserializeOwned>(message: &[u8]) -> Result<T, SearchError> {
    postcard::from_bytes_exact(message).map_err(|error| SearchError::Failure(Box::new(error)))
}

/// The rules and options that a worker needs. `L` is a `Layout`, or a reference to one while it is encoded.
#[derive(Serialize, Deserialize)]
pub struct WorkerSetup<L = Layout> {
    pub rules: Arc<RwLock<RuleSet>>,
    pub layout: L,
    pub refinement: Option<PackedRefinement>,
    pub reached_goals: TreeSet,
    pub check_deadlock: bool,
}

pub fn encode_setup(session: &Session) -> Message {
    encode(&WorkerSetup {
        rules: Arc::clone(&session.space.rules),
        layout: &session.space.layout,
        refinement: session.refinement.as_ref().map(|refinement| refinement.pack()),
        reached_goals: session.reached_goals.clone(),
        check_deadlock: session.options.check_deadlock,
    })
}

#[derive(Serialize, Deserialize)]
pub enum Command {
    /// Start on a slice of the frontier, and reply with a `SliceResult`.
    Begin { states: SegmentRange, mode: BlockMode, is_initial: bool },
    /// Retry the deferred states of the slice, and reply with a `SliceResult`.
    Continue,
    /// After the set of workers has changed: load these archived states, so that the next exchange sends each
    /// to its new owner.
    Redistribute(SegmentRange),
    /// Run some batches of random walks, and reply with a `BatchResult` for each.
    Walk(Box<WalkCommand>),
}

/// The progress on a frontier slice.
#[derive(Serialize, Deserialize)]
pub struct SliceResult {
    /// The counts of all states that are not deferred.
    pub tally: Tally,
    pub deferred: PackedStates,
    pub deferred_numbers: Vec<u64>,
}

/// The new successors of a frontier slice.
#[derive(Serialize, Deserialize)]
pub struct WorkerOutput {
    pub segments: Vec<EncodedSegment>,
    /// The memory that the worker's store uses.
    pub bytes: u64,
}
