//! Compiles the responses of watches on a key-value store, and checks the order of their events.
//!
//! A watch must deliver every change of its keys, in the order of their store revisions. Each response is
//! recorded as a call of its own, and *covers* the revisions since the previous one. For a watch from
//! revision 3:
//!
//! ```text
//! response                 covers
//! events at 4 and 6        3 to 6
//! no events, progress 9    7 to 9
//! an event at 8            nothing: a violation, since 9 has been delivered
//! ```
//!
//! The order is checked here, because it does not depend on any other call. Whether the events are exactly
//! the changes at the covered revisions is checked by the search, through `Step::Watch`.

use super::values::{Parsed, invalid};
use super::{Call, Compiler};
use crate::versioned_kv::conflict::Kind;
use crate::versioned_kv::operation::{Entry, Event, Field, Origin, Step, WatchResponse, contains};

/// The position of a watch after its responses so far.
#[derive(Clone, Copy)]
pub struct Stream {
    /// The greatest revision of an event or a progress notification; -1 before the first.
    delivered: i64,
    /// The response that had it.
    delivered_by: Origin,
    /// The first revision that the next response must cover; `None` if it is unknown.
    next: Option<i64>,
}

impl Compiler<'_> {
    pub(super) fn watch(&mut self, call: &mut Call) -> Parsed<()> {
        self.require_revisions("a watch")?;
        let keys = self.take_keys(call)?;
        // The revision at which the client started the watch, if it named one.
        let from = call.argument.positive("from")?;
        let progress = call.result.natural("progress")?;
        let codes = call.result.list("events")?.unwrap_or_default();
        let mut events = codes.iter().map(|&code| self.event(code)).collect::<Parsed<Vec<_>>>()?;
        let origin = Origin::Call(call.row.number);
        // The responses of one watch have the same process, key and argument.
        let id = [call.row.process, call.row.key, call.row.argument];
        let mut stream = self.streams.remove(&id).unwrap_or(Stream {
            delivered: -1,
            delivered_by: Origin::Initial,
            next: from,
        });

        // Events of one response may share a revision, but a revision must not be split between responses. So
        // an event must be later than all earlier responses, and not earlier than the previous event.
        let delivered_before = stream.delivered;
        for &Event { revision, key, .. } in &events {
            let conflict = |kind| call.conflict(kind).on(key).against(stream.delivered_by, revision);
            if !contains(&keys, key) {
                self.report(call.conflict(Kind::UnselectedKey).on(key));
            } else if revision <= delivered_before || revision < stream.delivered {
                self.report(conflict(Kind::OldEvent));
            } else if from.is_some_and(|from| revision < from) {
                self.report(conflict(Kind::EarlyEvent));
            }
            (stream.delivered, stream.delivered_by) = (revision, origin);
        }
        if let Some(progress) = progress {
            if progress < stream.delivered {
                self.report(call.conflict(Kind::OldProgress).against(stream.delivered_by, progress));
            }
            (stream.delivered, stream.delivered_by) = (progress, origin);
        }
        // Sorting by revision and key finds a key that changes twice at one revision, which is impossible.
        events.sort();
        if let Some(pair) =
            events.windows(2).find(|pair| pair[0].revision == pair[1].revision && pair[0].key == pair[1].key)
        {
            self.report(call.conflict(Kind::RepeatedKey).on(pair[0].key));
        }

        if !call.has_result {
            stream.next = None; // the lost response may have had events
        } else if stream.delivered_by == origin {
            // This response had an event or progress; one without either covers nothing. If it is unknown
            // where its coverage starts, only the revisions from its first event on are certain, or none if
            // it has no event.
            let end = stream.delivered + 1;
            let start = stream.next.or(events.first().map(|event| event.revision)).unwrap_or(end);
            // Progress may be less than `from`, but the watch need not deliver anything before `from`.
            stream.next = Some(end.max(from.unwrap_or(0)));
            let response = WatchResponse { keys, revisions: start..end, events };
            call.steps = vec![Step::Reached(stream.delivered), Step::Watch(Box::new(response))];
        }
        // The argument's field `stream` names the watch. Without it, each response is a watch of its own.
        if call.argument.take("stream").is_some() {
            self.streams.insert(id, stream);
        }
        Ok(())
    }

    /// Parses one event. Its `version` is the revision of the change, also for a deletion.
    fn event(&self, code: i64) -> Parsed<Event> {
        let mut fields = self.values.fields("an event", code)?;
        let key = self.keys.number(fields.take("key"))?;
        let Some(revision) = fields.natural("version")? else { return invalid("an event lacks its version") };
        let previous = self.take_previous(&mut fields)?;
        let mut entry = self.take_entry(&mut fields)?;
        if entry != Entry::ABSENT {
            entry = entry.with(Field::Exists, 1).with(Field::Version, revision);
        }
        fields.finish().map(|()| Event { revision, key, entry, previous })
    }
}
