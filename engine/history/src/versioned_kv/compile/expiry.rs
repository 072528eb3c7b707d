//! Compiles `expire` and the calls on leases (`grant`, `renew`, `revoke`), and adds an operation for each
//! expiry.
//!
//! Suppose that a put with a `ttl` of 30 s runs from second 100 to 102, and that an expiry may be 1 s early
//! or late. This becomes two operations:
//!
//! ```text
//! from 100 to 102   Put(x, lifetime: Timer(row of the put))
//! from 129 to 133   Expire(x, Timer(row of the put))
//! ```
//!
//! The expiry takes effect at some point of its interval, like any other operation, so the search needs no
//! clock. It deletes x only if x still has that lifetime, and so does nothing if x has been written again.
//!
//! A lease is stored like a key: it exists from its grant until it expires or is revoked.
//!
//! The compiler first compiles all calls, which collects the `timers`. It then calls `add_unnamed_grants`,
//! and last `add_expiries`.

use dscheck_util::hashing::{FastMap, FastSet};

use super::values::{Fields, Parsed, invalid};
use super::{Call, Compiler, Row};
use crate::reading::pool::NIL;
use crate::versioned_kv::operation::{Entry, Key, Lifetime, Moment, Operation, Origin, Step, span_of};

pub struct Timer {
    row: u32,
    process: i64,
    /// The number of the key or lease.
    key: Key,
    invoked: Moment,
    returned: Option<Moment>,
    is_grant: bool,
    /// Nanoseconds. Without it, a grant is forever, and a renewal is for the granted time.
    pub ttl: Option<i64>,
}

impl Timer {
    /// Returns whether this call certainly took effect before the other, by real time or by the order of
    /// their process.
    ///
    /// The second case is for a process that makes a call at the very time at which its previous one returns.
    /// The positions may then show the two calls as overlapping, although they cannot have been.
    fn precedes(&self, other: &Timer) -> bool {
        let is_in_process_order = self.process == other.process && self.invoked < other.invoked;
        self.returned
            .is_some_and(|end| end < other.invoked || (is_in_process_order && end.time == other.invoked.time))
    }
}

impl<'a> Compiler<'a> {
    /// Removes the field `ttl` from a call's argument or result, and returns it in nanoseconds.
    pub(super) fn take_ttl(&mut self, fields: &mut Fields) -> Parsed<Option<i64>> {
        let ttl = fields.duration("ttl")?;
        if ttl.is_some() && !self.options.has_times {
            return invalid("ttl needs a history with times");
        }
        self.has_ttl |= ttl.is_some();
        Ok(ttl)
    }

    /// Returns the cell of a lease, given the value code of its id. A new lease gets the next cell.
    pub(super) fn number_lease(&mut self, code: i64) -> Key {
        *self.leases.entry(code).or_insert_with(|| {
            self.schema.leased.push(Vec::new());
            self.schema.names.push(code);
            self.schema.names.len() as Key - 1
        })
    }

    /// Returns the lifetime that a call gives a key or lease, and notes it for `add_expiries`.
    ///
    /// A lease gets a timer even without a `ttl`, since the `ttl` of a renewal may come from its grant.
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

    /// Compiles `expire`, which gives an existing key a new `ttl`. If it did not succeed, the key was absent.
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
        // The store may choose another `ttl` or id than the call requested, so the result takes precedence.
        let ttl = if is_revoke {
            None
        } else {
            self.take_ttl(&mut call.result)?.or(self.take_ttl(&mut call.argument)?)
        };
        let chosen_by_store = if is_grant { call.result.take("lease") } else { None };
        let lease = match chosen_by_store.or(call.argument.take("lease")) {
            Some(code) => self.number_lease(code),
            // The grant is pending, and the store was to choose the id. See `add_unnamed_grants`.
            None if is_grant && !call.has_result => {
                self.unnamed_grants.push((call.row, ttl));
                return Ok(());
            }
            None => return invalid("lease is missing"),
        };
        let succeeded = call.result.boolean("succeeded")? != Some(false);
        // A grant succeeds if the lease does not exist, and the other two if it does.
        call.steps
            .push(Step::Read(lease, if succeeded == is_grant { Entry::ABSENT } else { Entry::PRESENT }));
        if succeeded && is_revoke {
            call.steps.push(Step::Delete(span_of(lease)));
        } else if succeeded {
            call.steps.push(Step::Schedule(lease, self.start_timer(call.row, lease, ttl)));
        }
        Ok(())
    }

    pub(super) fn has_expiry(&self) -> bool {
        self.has_ttl || !self.leases.is_empty()
    }

    /// Lets each pending grant without an id create any one of the leases that no completed grant has.
    ///
    /// Such a grant timed out before it returned its id, but another call may use that lease. So it gets one
    /// operation for each candidate. They have the same row, and the search lets at most one take effect.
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

    /// Adds an operation for the expiry of each timer.
    ///
    /// The timer started at some point during its call. So the expiry lies between the invocation plus the
    /// `ttl` and the return plus the `ttl`, widened by the tolerances `early` and `late`. The extreme
    /// positions include all events at those two times. The expiry of a pending call is pending too, with no
    /// deadline.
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
            // The lease never expires.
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
        // Keys and leases from before the history may have a `ttl` too.
        if !self.schema.starts_empty && self.has_expiry() {
            let cells = (0..self.schema.names.len() as Key).filter(|&cell| cell != self.schema.compaction());
            self.operations.extend(cells.map(|cell| expiry_at_any_time(cell, Lifetime::Initial)));
        }
    }

    /// Returns the least and the greatest `ttl` that a renewal without its own may have. `i64::MAX` means
    /// forever.
    ///
    /// It renews the lease for the granted time. If the id was granted several times, any of these `grants`
    /// counts that may have been the last before the renewal. For a renewal from second 60 to 61:
    ///
    /// ```text
    /// grant       ttl   counts?
    /// 0 to 1      10    no: it precedes `last`
    /// 50 to 51    20    yes: it is `last`, the latest that certainly precedes the renewal
    /// 59 to 62    30    yes: it overlaps the renewal
    /// 70 to 71    40    no: the renewal precedes it
    /// ```
    ///
    /// The result is (20, 30). If no grant counts, the least is `i64::MAX`, so no expiry is added.
    fn bound_renewal(&self, renewal: &Timer, grants: &[&Timer]) -> (i64, i64) {
        let last = grants.iter().rfind(|grant| grant.precedes(renewal));
        // The lease may be from before the history, with any `ttl`.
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

/// Returns an expiry that may take effect at any time, or never.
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
