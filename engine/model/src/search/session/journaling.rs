//! Records a search's queries to Python in the journal, and repeats them on a resume.
//!
//! The journal does not hold the rules that the queries gave, but only a digest of each:
//!
//! ```text
//! first process   answers the queries, and writes them with the digests of the rules that they gave
//! resumed one     reads the queries, has Python answer them again, and compares the digests
//! ```
//!
//! If the digests differ, the model has changed.

use std::hash::Hasher;
use std::io;

use dscheck_util::records::Record;

use super::{SearchError, Session};
use crate::rules::{NO_TREE, RuleDigest};
use crate::search::direct::DirectQueries;
use crate::search::journal::{Journal, ModelChanged, RecordKind, serialize_digests};
use crate::search::space::StateSpace;
use crate::search::task::Queries;

impl Session<'_> {
    /// Answers the queries and journals them. Returns whether the layout changed, so that the tasks must
    /// restart.
    pub(crate) fn answer_and_journal(&mut self, mut queries: Queries) -> Result<bool, SearchError> {
        self.plan(&mut queries)?;
        let mut direct = std::mem::take(&mut queries.direct);
        self.query_rounds += 1;
        self.tracked_queries += (queries.misses.len() + queries.abstract_states.len()) as u64;
        self.direct_queries += (direct.run_count + queries.updates.len()) as u64;
        // The record is built first, because answering consumes the queries. It is written afterwards, with
        // the digests of the answers.
        let queries_record = self
            .journal
            .as_ref()
            .map(|_| RecordKind::Queries.build_record(|record| queries.serialize(record)));
        let layout_changed = self.answer_queries(queries, &mut direct)?;
        if let Some(record) = queries_record {
            let digests = self.take_digests();
            self.write_journal(|journal, space| journal.write_queries(record, digests, &mut direct, space));
        }
        Ok(layout_changed)
    }

    /// Repeats the queries of a journal record, and fails if the replies differ.
    pub(crate) fn replay_queries(&mut self, record: &mut Record) -> Result<(), SearchError> {
        let (mut queries, mut expected) = (Queries::default(), Vec::new());
        queries.serialize(record);
        serialize_digests(&mut expected, record);
        let mut direct = DirectQueries::default();
        if record.has_more() {
            direct.serialize(record);
        }
        let first_tree = queries.misses.first().map(|miss| miss.tree);
        self.answer_queries(queries, &mut direct).map_err(|error| match error {
            // The same queries succeeded in the earlier process, so a failure means that the model has
            // changed.
            SearchError::Failure(error) => {
                ModelChanged { tree: first_tree, error_text: error.to_string() }.into()
            }
            stop => stop,
        })?;
        let digests = self.take_digests();
        let differs = |index: &usize| digests.get(*index) != expected.get(*index);
        match (0..expected.len().max(digests.len())).find(differs) {
            None => Ok(()),
            Some(index) => {
                let (tree, _) = *expected.get(index).unwrap_or_else(|| &digests[index]);
                Err(ModelChanged { tree: (tree != NO_TREE).then_some(tree), error_text: String::new() }
                    .into())
            }
        }
    }

    /// Writes to the journal, if there is one. After an I/O error, the search continues without it.
    pub(crate) fn write_journal(
        &mut self,
        write: impl FnOnce(&mut Journal, &mut StateSpace) -> io::Result<()>,
    ) {
        if let Some(journal) = &mut self.journal
            && let Err(error) = write(journal, &mut self.space)
        {
            self.unreported_error = Some(error.to_string());
            (self.journal, self.journal_error) = (None, Some(error));
        }
    }

    /// Returns the digests of the rules learned since the last call. The first call starts recording them.
    ///
    /// Each is a pair of a tree and the hash of one run, so that an error can name the changed method.
    /// The digests of the abstract model and those of the structure have `NO_TREE` instead.
    pub(crate) fn take_digests(&mut self) -> Vec<RuleDigest> {
        let take = |space: &StateSpace| {
            let mut rules = space.rules.write().expect("rules are not poisoned");
            rules.digests.replace(Vec::new()).unwrap_or_default()
        };
        let mut digests = take(&self.space);
        let abstract_digests = self.refinement.iter().flat_map(|refinement| take(&refinement.space));
        digests.extend(abstract_digests.map(|(_, digest)| (NO_TREE, digest)));
        digests.extend(self.structure_digests().map(|digest| (NO_TREE, digest)));
        digests
    }

    /// Returns a digest of the structure (the slots, trees and values) of the model, and of the abstract
    /// model if there is one.
    pub(crate) fn structure_digests(&self) -> impl Iterator<Item = u64> {
        let abstract_space = self.refinement.iter().map(|refinement| &refinement.space);
        [&self.space]
            .into_iter()
            .chain(abstract_space)
            .map(|space| space.read_rules().structure_digest.finish())
    }
}
