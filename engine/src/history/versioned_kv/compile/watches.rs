//! Compiles the responses of watches, and checks the order of their events.

use super::values::{Parsed, invalid};
use super::{Call, Compiler};
use crate::history::versioned_kv::conflict::Kind;
use crate::history::versioned_kv::operation::{Entry, Event, Field, Origin, Response, Step, contains};

/// The position of a watch after its responses so far.
#[derive(Clone, Copy)]
pub struct Stream {
    /// The greatest revision of an event or a progress notification.
    delivered: i64,
    delivered_by: Origin,
    /// The first revision that the next response must cover; `None` if it is unknown.
    next: Option<i64>,
}

impl Compiler<'_> {
    pub(super) fn watch(&mut self, call: &mut Call) -> Parsed<()> {
        self.require_revisions("a watch")?;
        let keys = self.take_keys(call)?;
        let from = call.argument.positive("from")?;
        let progress = call.result.natural("progress")?;
        let codes = call.result.list("events")?.unwrap_or_default();
        let mut events = codes.iter().map(|&code| self.event(code)).collect::<Parsed<Vec<_>>>()?;
        let (origin, id) =
            (Origin::Call(call.row.number), [call.row.process, call.row.key, call.row.argument]);
        let mut stream = self.streams.remove(&id).unwrap_or(Stream {
            delivered: -1,
            delivered_by: Origin::Initial,
            next: from,
        });

        let before = stream.delivered;
        for &Event { revision, key, .. } in &events {
            let conflict = |kind| call.conflict(kind).on(key).against(stream.delivered_by, revision);
            if !contains(&keys, key) {
                self.report(call.conflict(Kind::UnselectedKey).on(key));
            } else if revision <= before || revision < stream.delivered {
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
        events.sort_unstable();
        if let Some(pair) =
            events.windows(2).find(|pair| pair[0].revision == pair[1].revision && pair[0].key == pair[1].key)
        {
            self.report(call.conflict(Kind::RepeatedKey).on(pair[0].key));
        }

        if !call.has_result {
            stream.next = None; // the lost response may have had events
        } else if stream.delivered_by == origin {
            let end = stream.delivered + 1;
            let start = stream.next.or(events.first().map(|event| event.revision)).unwrap_or(end);
            stream.next = Some(end.max(from.unwrap_or(0)));
            let response = Response { keys, revisions: start..end, events };
            call.steps = vec![Step::Reached(stream.delivered), Step::Watch(Box::new(response))];
        }
        if call.argument.take("stream").is_some() {
            self.streams.insert(id, stream);
        }
        Ok(())
    }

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
