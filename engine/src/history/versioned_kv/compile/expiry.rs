//! Compiles `expire` and the calls on leases.
//!
//! An expiry is an operation of its own, whose interval is the period in which it is allowed. It does nothing
//! if the key or lease has been given another lifetime. So the search needs no clock.

use super::values::{Fields, Parsed, invalid};
use super::{Call, Compiler, Row};
use crate::history::reading::pool::NIL;
use crate::history::versioned_kv::operation::{Entry, Key, Lifetime, Moment, Operation, Origin, Step, only};
use crate::util::hashing::{FastMap, FastSet};

/// A call that set the lifetime of a key or a lease.
pub struct Timer {
    row: u32,
    process: i64,
    key: Key,
    invoked: Moment,
    returned: Option<Moment>,
    is_grant: bool,
    /// Nanoseconds. Without it, a grant is forever, and a renewal is for the granted time.
    pub ttl: Option<i64>,
}

impl Timer {
    fn precedes(&self, other: &Timer) -> bool {
        let is_in_process_order = self.process == other.process && self.invoked < other.invoked;
        self.returned
            .is_some_and(|end| end < other.invoked || (is_in_process_order && end.time == other.invoked.time))
    }
}

impl<'a> Compiler<'a> {
    pub(super) fn take_ttl(&mut self, fields: &mut Fields) -> Parsed<Option<i64>> {
        let ttl = fields.duration("ttl")?;
        if ttl.is_some() && !self.options.has_times {
            return invalid("ttl needs a history with times");
        }
        self.has_ttl |= ttl.is_some();
        Ok(ttl)
    }

    pub(super) fn number_lease(&mut self, code: i64) -> Key {
        *self.leases.entry(code).or_insert_with(|| {
            self.schema.leased.push(Vec::new());
            self.schema.names.push(code);
            self.schema.names.len() as Key - 1
        })
    }

    pub(super) fn start_timer(&mut self, row: &Row, key: Key, ttl: Option<i64>) -> Lifetime {
        if ttl.is_none() && !self.schema.is_lease(key) {
            return Lifetime::Forever;
        }
        let Row { number, process, invoked, returned, .. } = *row;
        self.timers.push(Timer {
            row: number,
            process,
            key,
            invoked,
            returned,
            is_grant: row.function == "grant",
            ttl,
        });
        Lifetime::Timer(number)
    }

    pub(super) fn expire(&mut self, call: &mut Call) -> Parsed<()> {
        let key = self.keys.number(call.key.take())?;
        let ttl = self.take_ttl(&mut call.argument)?;
        call.steps = match call.result.boolean("succeeded")? {
            Some(false) => vec![Step::Read(key, Entry::ABSENT)],
            _ => vec![
                Step::Read(key, Entry::PRESENT),
                Step::Schedule(key, self.start_timer(call.row, key, ttl)),
            ],
        };
        Ok(())
    }

    pub(super) fn change_lease(&mut self, call: &mut Call<'a>) -> Parsed<()> {
        let (is_grant, is_revoke) = (call.row.function == "grant", call.row.function == "revoke");
        let ttl = if is_revoke {
            None
        } else {
            self.take_ttl(&mut call.result)?.or(self.take_ttl(&mut call.argument)?)
        };
        let chosen = if is_grant { call.result.take("lease") } else { None };
        let lease = match chosen.or(call.argument.take("lease")) {
            Some(code) => self.number_lease(code),
            None if is_grant && !call.has_result => {
                self.unnamed_grants.push((call.row, ttl));
                return Ok(());
            }
            None => return invalid("lease is missing"),
        };
        let succeeded = call.result.boolean("succeeded")? != Some(false);
        call.steps
            .push(Step::Read(lease, if succeeded == is_grant { Entry::ABSENT } else { Entry::PRESENT }));
        if succeeded && is_revoke {
            call.steps.push(Step::Delete(only(lease)));
        } else if succeeded {
            call.steps.push(Step::Schedule(lease, self.start_timer(call.row, lease, ttl)));
        }
        Ok(())
    }

    pub(super) fn has_expiry(&self) -> bool {
        self.has_ttl || !self.leases.is_empty()
    }

    /// Lets each unanswered grant without an id create one of the leases that no completed grant has.
    pub(super) fn add_unnamed_grants(&mut self) {
        let granted: FastSet<Key> = self
            .timers
            .iter()
            .filter(|timer| timer.is_grant && timer.returned.is_some())
            .map(|timer| timer.key)
            .collect();
        let grants = std::mem::take(&mut self.unnamed_grants);
        for lease in (self.schema.compaction() + 1..self.schema.names.len() as Key)
            .filter(|lease| !granted.contains(lease))
        {
            for &(row, ttl) in &grants {
                let steps = vec![
                    Step::Read(lease, Entry::ABSENT),
                    Step::Schedule(lease, self.start_timer(row, lease, ttl)),
                ];
                self.operations.push(row.to_operation(None, steps));
            }
        }
    }

    pub(super) fn add_expiries(&mut self) {
        let mut grants: FastMap<Key, Vec<&Timer>> = FastMap::default();
        for timer in self.timers.iter().filter(|timer| timer.is_grant) {
            grants.entry(timer.key).or_default().push(timer);
        }
        for timer in &self.timers {
            let (shortest, longest) = match timer.ttl {
                Some(ttl) => (ttl, ttl),
                None if timer.is_grant => continue,
                None => self.bound_renewal(timer, grants.get(&timer.key).map_or(&[], Vec::as_slice)),
            };
            if shortest == i64::MAX {
                continue;
            }
            self.has_uncertain_ttl |= shortest < longest;
            let earliest = timer.invoked.time.saturating_add(shortest - self.options.early);
            let latest = |end: Moment| end.time.saturating_add(longest).saturating_add(self.options.late);
            self.operations.push(Operation {
                origin: Origin::Expiry(timer.row),
                invoked: timer.invoked.max(Moment { time: earliest, position: i64::MIN }),
                returned: timer.returned.map(|end| Moment { time: latest(end), position: i64::MAX }),
                ..expiry_at_any_time(timer.key, Lifetime::Timer(timer.row))
            });
        }
        if !self.schema.starts_empty && self.has_expiry() {
            let cells = (0..self.schema.names.len() as Key).filter(|&cell| cell != self.schema.compaction());
            self.operations.extend(cells.map(|cell| expiry_at_any_time(cell, Lifetime::Initial)));
        }
    }

    /// Returns the least and the greatest time for which a renewed lease may have been granted.
    fn bound_renewal(&self, renewal: &Timer, grants: &[&Timer]) -> (i64, i64) {
        let last = grants.iter().rfind(|grant| grant.precedes(renewal));
        if last.is_none() && !self.schema.starts_empty {
            return (0, i64::MAX);
        }
        let ttls = grants
            .iter()
            .filter(|grant| !renewal.precedes(grant))
            .filter(|grant| last.is_none_or(|last| !grant.precedes(last)))
            .map(|grant| grant.ttl.unwrap_or(i64::MAX));
        ttls.fold((i64::MAX, 0), |(least, greatest), ttl| (least.min(ttl), greatest.max(ttl)))
    }
}

fn expiry_at_any_time(key: Key, lifetime: Lifetime) -> Operation {
    Operation {
        origin: Origin::Initial,
        process: NIL,
        invoked: Moment { time: i64::MIN, position: i64::MIN },
        returned: None,
        revision: None,
        steps: vec![Step::Expire(key, lifetime)],
    }
}
