//! Validates the recorded calls on a key-value store, and compiles them to operations: lists of steps that
//! check or change the store.
//!
//! ```text
//! call:    put, key x, argument {"value": 2, "if_absent": true}, result {"version": "e1"}
//! steps:   Guard([x is absent], true), Put(x, value 2, tag "e1")
//! ```
//!
//! `compile` makes two passes over the calls:
//!
//! * `survey`: the first pass. It collects all keys, which `keys` numbers in their order, and finds out what
//!   kind of versions the store has.
//! * `reads`, `writes`, `watches`, `expiry`: the second, which compiles each call.
//! * `values`: decodes arguments and results. To *take* a field is to read it and remove it, and a field that
//!   is left over is an error.
//!
//! A malformed call is `Invalid`. A well-formed result that no store could return, such as a range with one
//! key twice, is a violation instead, which `report` keeps as a `Conflict`.
//! `docs/reference/versioned-kv.md` defines all functions and fields.

mod expiry;
mod keys;
mod reads;
mod survey;
pub mod values;
mod watches;
mod writes;

use std::ops::Range;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::FastMap;

use self::expiry::Timer;
use self::keys::Keys;
use self::survey::Survey;
use self::values::{Fields, Invalid, Parsed, Scalar, Values, expected, invalid};
use self::watches::Stream;
use super::conflict::{Conflict, Kind};
use super::operation::{
    ANONYMOUS, Entry, Field, Key, Moment, Operation, Origin, Schema, Span, Step, Versions, visit_steps,
};
use super::partition::split_by_key;
use crate::reading::pool::{self, NIL};

/// A recorded call that did not fail. `result` and `returned` are `None` if its outcome is unknown.
pub struct Row<'a> {
    /// Its history row.
    pub number: u32,
    pub process: i64,
    pub function: &'a str,
    pub key: i64,
    pub argument: i64,
    pub result: Option<i64>,
    pub invoked: Moment,
    pub returned: Option<Moment>,
}

impl Row<'_> {
    fn to_operation(&self, revision: Option<i64>, steps: Vec<Step>) -> Operation {
        let Row { number, process, invoked, returned, .. } = *self;
        Operation { origin: Origin::Call(number), process, invoked, returned, revision, steps }
    }
}

pub struct Options {
    /// `None` to guess it from the history.
    pub versions: Option<Versions>,
    /// Whether all keys are absent at first. If not, each key may have any entry.
    pub starts_empty: bool,
    /// Whether the history has times, and not only an order of events.
    pub has_times: bool,
    /// The nanoseconds by which an expiry may be early.
    pub early: i64,
    /// The nanoseconds by which it may be late.
    pub late: i64,
}

pub struct Compiled {
    pub schema: Schema,
    pub versions: Versions,
    /// In the order of their invocations.
    pub operations: Vec<Operation>,
    /// The first result that is impossible in any state.
    pub conflict: Option<Conflict>,
    /// Whether any call mentions a version or a revision.
    pub has_versions: bool,
    /// Whether a call deletes by a prefix or by bounds.
    pub deletes_ranges: bool,
    /// Whether the `ttl` of a renewal is unknown, because it may belong to grants with different ones.
    pub has_uncertain_ttl: bool,
    /// The longest `ttl` of any call, in nanoseconds.
    pub longest_ttl: Option<i64>,
}

pub enum Failure {
    /// The call in this row is malformed.
    Invalid(u32, Invalid),
    Stopped(StopReason),
}

/// The rows must be in the order of their invocations.
pub fn compile<'a>(
    values: &'a Values<'a>,
    rows: &[Row],
    options: &'a Options,
    budget: &Budget,
) -> Result<Compiled, Failure> {
    let mut survey = Survey::default();
    for row in rows {
        budget.check().map_err(Failure::Stopped)?;
        survey.add(values, row);
    }
    let mut compiler = Compiler::new(values, &survey, options);
    for row in rows {
        budget.check().map_err(Failure::Stopped)?;
        compiler.add(row).map_err(|error| Failure::Invalid(row.number, error))?;
    }
    compiler.add_unnamed_grants();
    compiler.add_expiries();
    let longest_ttl = compiler.timers.iter().filter_map(|timer| timer.ttl).max();
    // A store that does not start empty may have keys that the history never names. A deletion by range or an
    // expiry may remove those. That makes revisions which no operation explains, so the recorded ones need
    // not be consecutive.
    let may_skip_revisions =
        !compiler.schema.starts_empty && (compiler.deletes_ranges || compiler.has_expiry());
    let Compiler {
        mut schema,
        mut versions,
        mut operations,
        conflict,
        deletes_ranges,
        has_uncertain_ttl,
        ..
    } = compiler;
    if may_skip_revisions && versions == Versions::Consecutive {
        versions = Versions::Revisions;
    }
    for keys in &mut schema.leased {
        keys.sort_unstable();
        keys.dedup();
    }
    operations.sort_by_key(|operation| operation.invoked);
    anonymize_unread_values(&mut operations);
    let has_versions = survey.has_versions || survey.has_revisions;
    Ok(Compiled {
        schema,
        versions,
        operations,
        conflict,
        has_versions,
        deletes_ranges,
        has_uncertain_ttl,
        longest_ttl,
    })
}

/// A call, or one request within a transaction, while it is compiled to `steps`.
struct Call<'a> {
    row: &'a Row<'a>,
    /// Its key, until the function's compiler takes it. A key that is left over is an error.
    key: Option<i64>,
    argument: Fields<'a>,
    /// Empty unless `has_result`, which is false if the call is pending.
    result: Fields<'a>,
    has_result: bool,
    /// Whether it has a key or a list of keys, and not a prefix or bounds.
    names_its_keys: bool,
    /// Whether it is part of a transaction.
    is_nested: bool,
    /// False for a range whose keys may be read at different moments.
    is_atomic: bool,
    /// Each mention of the store's revision after the call. They must all be equal.
    revisions: Vec<i64>,
    steps: Vec<Step>,
}

impl Call<'_> {
    fn conflict(&self, kind: Kind) -> Conflict {
        Conflict::new(kind, Origin::Call(self.row.number))
    }

    /// Adds the steps which check that the number of existing keys in `spans` is in `allowed`.
    fn check_count(&mut self, spans: &[Span], allowed: Range<i64>) {
        // The range is 0..1, so none of the keys exists.
        if allowed.end == 1 {
            self.steps.extend(spans.iter().cloned().map(Step::Absent));
        } else {
            self.steps.push(Step::Count {
                spans: spans.to_vec(),
                allowed,
                only_named_keys: self.names_its_keys,
            });
        }
    }

    fn finish(&self) -> Parsed<()> {
        self.argument.finish()?;
        self.result.finish()?;
        self.key.map_or(Ok(()), |key| expected("the key", "left out", key))
    }
}

struct Compiler<'a> {
    values: &'a Values<'a>,
    options: &'a Options,
    versions: Versions,
    keys: Keys<'a>,
    /// Maps the code of a lease's id to its number. Leases are numbered after the keys.
    leases: FastMap<i64, Key>,
    schema: Schema,
    /// How far each watch has reported changes, by the codes of its process, key and argument.
    streams: FastMap<[i64; 3], Stream>,
    /// The calls that set the lifetime of a key or a lease. `add_expiries` adds operations for their ends.
    timers: Vec<Timer>,
    /// The pending grants whose id the store was to choose, with their `ttl`. Each may have created one of
    /// several leases, so `add_unnamed_grants` compiles them once all leases are known.
    unnamed_grants: Vec<(&'a Row<'a>, Option<i64>)>,
    has_ttl: bool,
    has_uncertain_ttl: bool,
    deletes_ranges: bool,
    operations: Vec<Operation>,
    conflict: Option<Conflict>,
}

impl<'a> Compiler<'a> {
    fn new(values: &'a Values<'a>, survey: &Survey, options: &'a Options) -> Self {
        let keys = Keys::new(values, &survey.keys);
        let schema = Schema {
            // The cell of the compacted revision has no name.
            names: keys.sorted.iter().map(|&(_, code)| code).chain([NIL]).collect(),
            key_count: keys.all().end,
            leased: Vec::new(),
            starts_empty: options.starts_empty,
            has_created: survey.has_created,
            has_writes: survey.has_writes,
        };
        Compiler {
            values,
            options,
            versions: options.versions.unwrap_or(survey.guess_versions()),
            keys,
            leases: FastMap::default(),
            schema,
            streams: FastMap::default(),
            timers: Vec::new(),
            unnamed_grants: Vec::new(),
            has_ttl: false,
            has_uncertain_ttl: false,
            deletes_ranges: false,
            operations: Vec::new(),
            conflict: None,
        }
    }

    fn add(&mut self, row: &'a Row<'a>) -> Parsed<()> {
        let mut call = self.begin(row, row.function, self.expand_argument(row)?, row.result)?;
        if row.key != NIL && call.key.replace(row.key).is_some_and(|key| key != row.key) {
            return invalid("the argument has another key than the operation");
        }
        // The result `{"succeeded": "unknown"}` does not say whether the call was refused.
        let may_be_refused = matches!(row.function, "put" | "cas" | "delete" | "expire" | "renew" | "revoke")
            && call.result.take_only("succeeded", "unknown");
        // Every result but that of a watch may have `revision`: the store's revision after the call.
        if row.function != "watch" {
            call.revisions.extend(self.take_revision(&mut call.result, "revision")?);
        }
        self.dispatch(row.function, &mut call)?;
        if may_be_refused {
            call.steps = allow_refusal(call.steps);
        }
        let revision = call.revisions.first().copied();
        if call.revisions.iter().any(|&other| Some(other) != revision) {
            self.report(call.conflict(Kind::Inconsistent));
        }
        call.steps.shrink_to_fit();
        let operation = row.to_operation(revision, call.steps);
        // A range that is not atomic becomes one read for each key. A pending read is dropped, since it has
        // neither an effect nor a result.
        if !call.is_atomic {
            self.operations.extend(split_by_key(&operation));
        } else if row.returned.is_some() || !operation.is_read_only() {
            self.operations.push(operation);
        }
        Ok(())
    }

    fn begin(
        &self,
        row: &'a Row<'a>,
        function: &str,
        mut argument: Fields<'a>,
        result: Option<i64>,
    ) -> Parsed<Call<'a>> {
        Ok(Call {
            row,
            names_its_keys: row.key != NIL || argument.has("key") || argument.has("keys"),
            key: argument.take("key"),
            argument,
            result: self.expand_result(function, result)?,
            has_result: result.is_some(),
            is_nested: false,
            is_atomic: true,
            revisions: Vec::new(),
            steps: Vec::new(),
        })
    }

    fn dispatch(&mut self, function: &str, call: &mut Call<'a>) -> Parsed<()> {
        match function {
            "get" => self.read_at_revision(call, Self::get),
            "range" => self.read_at_revision(call, Self::range),
            "put" | "cas" => self.put(call, function == "cas"),
            "delete" => self.delete(call),
            "txn" => self.transaction(call),
            "compact" => self.compact(call),
            "expire" => self.expire(call),
            "grant" | "renew" | "revoke" => self.change_lease(call),
            "watch" => self.watch(call),
            _ => invalid("versioned-kv has no such function"),
        }?;
        call.finish()
    }

    /// Returns the fields of an argument. It may be in a short form, such as `5` for `{"value": 5}`.
    fn expand_argument(&self, row: &Row) -> Parsed<Fields<'a>> {
        let (values, name) = (self.values, "the argument");
        match (row.function, values.items(row.argument, pool::Kind::List)) {
            ("cas", Some(&[old, new])) => {
                Ok(values.fields(name, NIL)?.with("if_value", old).with("value", new))
            }
            ("cas", _) => values
                .fields(name, row.argument)
                .or_else(|_| expected(name, "[old, new] or a map", row.argument)),
            ("put", _) => values.fields_or(name, row.argument, "value"),
            _ => values.fields(name, row.argument),
        }
    }

    /// Returns the fields of a result. It may be in a short form, such as `false` for `{"succeeded": false}`.
    fn expand_result(&self, function: &str, result: Option<i64>) -> Parsed<Fields<'a>> {
        let (values, name) = (self.values, "the result");
        let Some(code) = result else { return values.fields(name, NIL) };
        match function {
            "get" => values.fields_or(name, code, "value"),
            "range" => values.fields_or(name, code, "entries"),
            "watch" => values.fields_or(name, code, "events"),
            _ => match values.scalar(code) {
                Scalar::Boolean(_) => values.fields_or(name, code, "succeeded"),
                Scalar::Integer(_) if function == "delete" => values.fields_or(name, code, "count"),
                Scalar::Text(text) if text.eq_ignore_ascii_case(b"ok") => values.fields(name, NIL),
                _ => values.fields(name, code).or_else(|_| expected(name, "a map, true, false or nil", code)),
            },
        }
    }

    /// Fails unless the store's versions are revisions, which the feature `name` needs.
    fn require_revisions(&self, name: &str) -> Parsed<()> {
        if self.versions.are_revisions() {
            return Ok(());
        }
        invalid(&format!("{name} needs versions=revisions or consecutive, not {}", self.versions.name()))
    }

    fn take_revision(&self, fields: &mut Fields, name: &str) -> Parsed<Option<i64>> {
        let revision = fields.natural(name)?;
        if revision.is_some() {
            self.require_revisions(name)?;
        }
        Ok(revision)
    }

    /// Takes a version: a number if versions are revisions, and otherwise the code of any value.
    fn take_version(&self, fields: &mut Fields, name: &str) -> Parsed<Option<i64>> {
        if self.versions.are_revisions() { fields.natural(name) } else { Ok(fields.take(name)) }
    }

    /// Records a result that is impossible in any state. Only the first is kept.
    fn report(&mut self, conflict: Conflict) {
        self.conflict.get_or_insert(conflict);
    }
}

/// Turns the steps of a successful call into those of one that either succeeds, or is refused because one of
/// its checks fails. A refused call has only the negation of that check, and writes nothing:
///
/// ```text
/// before:  Guard([x = 1], true), Put(x, 2)
/// after:   Either([Guard([x = 1], true), Put(x, 2)], [Guard([x = 1], false)])
/// ```
///
/// The other kind of check is that a key or a lease exists. Each further check adds one more `Either`.
fn allow_refusal(success: Vec<Step>) -> Vec<Step> {
    let failed_checks = success.iter().filter_map(|step| match step {
        Step::Guard(conditions, true) => Some(Step::Guard(conditions.clone(), false)),
        Step::Read(cell, Entry::PRESENT) => Some(Step::Read(*cell, Entry::ABSENT)),
        _ => None,
    });
    failed_checks.fold(success.clone(), |others, failed| vec![Step::Either(others, vec![failed])])
}

/// Replaces each value of a pending write that occurs nowhere else by `ANONYMOUS`.
///
/// `ANONYMOUS` differs from every value of the history, as the replaced value did. If `put(x, 1)` and
/// `put(x, 2)` both timed out and neither value was read, they then have equal steps. So where either could
/// take effect, the search tries only one of them.
fn anonymize_unread_values(operations: &mut [Operation]) {
    // Calls `change` on each known value that the steps write. `ANONYMOUS` and the code of an unrecorded
    // value are the two greatest integers, so all known values are less.
    fn replace(steps: &mut [Step], change: &mut dyn FnMut(&mut i64)) {
        for step in steps {
            match step {
                Step::Put { value, .. } if *value < ANONYMOUS => change(value),
                Step::Either(first, second) => {
                    replace(first, change);
                    replace(second, change);
                }
                _ => {}
            }
        }
    }
    // How often each value of a pending write occurs in the whole history. The write itself counts as 1.
    let mut counts: FastMap<i64, usize> = FastMap::default();
    for operation in operations.iter_mut().filter(|operation| operation.returned.is_none()) {
        replace(&mut operation.steps, &mut |value| counts.extend([(*value, 0)]));
    }
    let mut count = |value: i64| {
        if let Some(count) = counts.get_mut(&value) {
            *count += 1;
        }
    };
    for operation in operations.iter() {
        visit_steps(&operation.steps, &mut |step| match step {
            Step::Put { value, .. } => count(*value),
            Step::Read(_, entry) => count(entry[Field::Value]),
            Step::Guard(comparisons, _) => {
                for comparison in comparisons.iter().filter(|comparison| comparison.field == Field::Value) {
                    count(comparison.operand);
                }
            }
            Step::Watch(response) => {
                for event in &response.events {
                    count(event.entry[Field::Value]);
                    count(event.previous[Field::Value]);
                }
            }
            _ => {}
        });
    }
    for operation in operations.iter_mut().filter(|operation| operation.returned.is_none()) {
        replace(&mut operation.steps, &mut |value| {
            if counts[value] == 1 {
                *value = ANONYMOUS;
            }
        });
    }
}
