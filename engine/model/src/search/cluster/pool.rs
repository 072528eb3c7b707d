//! The coordinator's connection to the workers of a distributed search.
//!
//! Python implements `Transport`, which moves bytes. `WorkerPool` adds three things: it encodes commands and
//! decodes replies, it sends the `WorkerSetup` whenever the workers' copy is outdated, and it replaces lost
//! workers. A caller repeats its work in this form until there is a result:
//!
//! ```text
//! pool.ensure_started()       starts workers, at first and after a loss
//! pool.send(...)              fails with WorkerLost if one of them dies
//! pool.handle_loss(result)    returns None if the work must be repeated
//! ```

use std::error::Error;
use std::fmt;
use std::ops::Range;

use serde::de::DeserializeOwned;

use super::messages::{Command, Message, WorkerOutput, decode, encode, encode_setup};
use crate::search::{SearchError, Session, Termination};

/// Carries messages to the workers. Every method may fail with [`WorkerLost`].
pub trait Transport: Send {
    /// Replaces all workers by new ones. Returns their number, and how many states each expands in a round.
    fn start_workers(&self) -> Result<(usize, u64), SearchError>;
    /// Sends each worker the setup, if any, and then its command. Returns the replies.
    fn send(&self, setup: Option<Message>, commands: Vec<Message>) -> Result<Vec<Message>, SearchError>;
    /// Runs the all-to-all exchange: `Worker::partition`, `insert_owned` and `collect_output` on every
    /// worker.
    fn exchange(&self) -> Result<Vec<Message>, SearchError>;
}

/// A worker has died, and its state is lost.
#[derive(Debug)]
pub struct WorkerLost;

impl fmt::Display for WorkerLost {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        write!(out, "a worker is lost")
    }
}

impl Error for WorkerLost {}

/// After this many losses in a row, the cause is probably the work itself, and new workers would die too. One
/// dead machine may cause two or three losses before it is recognised as dead.
const MAX_CONSECUTIVE_LOSSES: u32 = 6;

pub struct WorkerPool {
    transport: Box<dyn Transport>,
    /// The number of workers; 0 until they are started, and after a loss.
    pub size: usize,
    /// The number of states for one worker in one round.
    pub states_per_worker: u64,
    /// Whether the workers have the coordinator's current rules. The caller clears this when the rules have
    /// changed. The next `send` then includes the setup, and sets it again.
    pub is_up_to_date: bool,
    /// The number of attempts in a row that have lost a worker.
    losses: u32,
}

impl WorkerPool {
    pub fn new(transport: Box<dyn Transport>) -> WorkerPool {
        WorkerPool { transport, size: 0, states_per_worker: 0, is_up_to_date: false, losses: 0 }
    }

    /// Starts the workers if there are none. Returns whether it did.
    pub fn ensure_started(&mut self) -> Result<bool, SearchError> {
        let is_missing = self.size == 0;
        if is_missing {
            ((self.size, self.states_per_worker), self.is_up_to_date) =
                (self.transport.start_workers()?, false);
        }
        Ok(is_missing)
    }

    /// Returns the result of an attempt, or `None` if a worker was lost and the attempt must be retried with
    /// new workers.
    pub fn handle_loss<T>(&mut self, attempt: Result<T, SearchError>) -> Result<Option<T>, SearchError> {
        match attempt {
            Err(SearchError::Failure(error)) if error.is::<WorkerLost>() => {
                (self.size, self.losses) = (0, self.losses + 1);
                if self.losses < MAX_CONSECUTIVE_LOSSES {
                    Ok(None)
                } else {
                    Err(SearchError::Stop(Termination::Workers))
                }
            }
            other => {
                self.losses = 0;
                other.map(Some)
            }
        }
    }

    /// Sends each worker the command for its number, and returns the replies.
    pub fn send<T: DeserializeOwned>(
        &mut self,
        session: &Session,
        command: impl Fn(u64) -> Command,
    ) -> Result<Vec<T>, SearchError> {
        let setup = (!std::mem::replace(&mut self.is_up_to_date, true)).then(|| encode_setup(session));
        let commands = (0..self.size as u64).map(|worker| encode(&command(worker))).collect();
        self.transport.send(setup, commands)?.iter().map(|reply| decode(reply)).collect()
    }

    /// Has the workers find out which of their successors are new, and returns those.
    pub fn exchange(&self) -> Result<Vec<WorkerOutput>, SearchError> {
        self.transport.exchange()?.iter().map(|reply| decode(reply)).collect()
    }

    /// Splits a range evenly. Returns a function from a worker's number to its part: for three workers,
    /// `0..10` gives `0..3`, `3..6` and `6..10`.
    pub fn split(&self, range: Range<u64>) -> impl Fn(u64) -> Range<u64> + use<> {
        let size = self.size as u64;
        let start = move |worker: u64| range.start + (range.end - range.start) * worker / size;
        move |worker| start(worker)..start(worker + 1)
    }
}
