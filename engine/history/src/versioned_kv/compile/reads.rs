//! Compiles `get`, `range` and `compact` on a key-value store to steps that check their results.
//!
//! A range also shows which keys do not exist. If the history has the keys a, b, c and d:
//!
//! ```text
//! range() -> [b]                  Read(b), Absent(a), Absent(c and d)
//! range(limit: 1) -> [b]          Read(b), Absent(a)
//! get(b, at: 7) -> 1              Reached(7), Guard([7 is not compacted], true), Past(7, [Read(b)])
//! ```
//!
//! The second result may have been cut off by its limit, so it says nothing of the keys after b. The third
//! reads an old store revision. `compact` discards the revisions before a given one.

use super::values::{Fields, Parsed, invalid};
use super::{Call, Compiler};
use crate::reading::pool::NIL;
use crate::versioned_kv::conflict::Kind;
use crate::versioned_kv::operation::{
    Comparison, Entry, Field, Key, Relation, Span, Step, UNKNOWN, contains, span_of,
};

/// The errors of a call whose revision `at` has been discarded, or does not exist yet.
const REVISION_ERRORS: [&str; 2] = ["compacted", "future"];

impl<'a> Compiler<'a> {
    /// Takes one field of an entry; `None` if it is missing. A nil `value` is returned as `NIL`, whereas any
    /// other field that is nil counts as missing.
    pub(super) fn take_field(&self, fields: &mut Fields, field: Field) -> Parsed<Option<i64>> {
        let name = field.name();
        match field {
            Field::Exists => Ok(fields.boolean(name)?.map(i64::from)),
            Field::Value => Ok(fields.nullable(name)),
            Field::Version => self.take_version(fields, name),
            Field::Created => self.take_revision(fields, name),
            Field::Writes => fields.natural(name),
        }
    }

    /// Takes all fields of an entry. Fields that are missing stay unknown.
    ///
    /// The key is absent if `exists` is false, if the value is nil or, as in etcd, if there are only numbers
    /// that are 0. Any other field implies that it exists.
    pub(super) fn take_entry(&self, fields: &mut Fields) -> Parsed<Entry> {
        let mut entry = Entry::ANY;
        for field in Field::ALL {
            entry[field] = self.take_field(fields, field)?.unwrap_or(UNKNOWN);
        }
        // `numbers` are `version`, `created` and `writes`. A tag of 0 does not mean "absent".
        let Entry([exists, value, numbers @ ..]) = entry;
        let has_zero =
            (self.versions.are_revisions() && entry[Field::Version] == 0) || numbers[1..].contains(&0);
        let has_value = exists == 1 || !matches!(value, NIL | UNKNOWN);
        let has_numbers = numbers.iter().any(|&number| !matches!(number, 0 | UNKNOWN));
        let (says_absent, says_present) = (exists == 0 || value == NIL, has_value || has_numbers);
        match (says_absent, says_present) {
            (true, true) => {
                invalid("an entry says that its key is absent, but has the fields of one that exists")
            }
            (true, false) => Ok(Entry::ABSENT),
            (false, false) if has_zero => Ok(Entry::ABSENT),
            _ if entry == Entry::ANY => Ok(entry),
            _ => Ok(entry.with(Field::Exists, 1)),
        }
    }

    /// Takes the field `previous`: the key's entry before a write. `5` is short for `{"value": 5}`.
    pub(super) fn take_previous(&self, fields: &mut Fields) -> Parsed<Entry> {
        let Some(code) = fields.nullable("previous") else { return Ok(Entry::ANY) };
        let mut previous = self.values.fields_or("previous", code, "value")?;
        let entry = self.take_entry(&mut previous)?;
        previous.finish().map(|()| entry)
    }

    /// Takes the keys of a range or a watch. Without any, it is about all keys.
    pub(super) fn take_keys(&self, call: &mut Call) -> Parsed<Vec<Span>> {
        if let Some(spans) = self.keys.take_selection(&mut call.argument)? {
            return Ok(spans);
        }
        let span =
            if call.key.is_some() { span_of(self.keys.number(call.key.take())?) } else { self.keys.all() };
        Ok(vec![span])
    }

    /// Compiles a call with `read`. If it has the field `at`, its steps are checked at that revision instead,
    /// and it may have one of the `REVISION_ERRORS`.
    pub(super) fn read_at_revision(
        &mut self,
        call: &mut Call<'a>,
        read: fn(&mut Self, &mut Call<'a>) -> Parsed<()>,
    ) -> Parsed<()> {
        // As in etcd, `at: 0` means the current state.
        let at = self.take_revision(&mut call.argument, "at")?.filter(|&at| at > 0);
        let Some(at) = at else { return read(self, call) };
        let error = if call.is_nested { None } else { call.result.word("error", &REVISION_ERRORS)? };
        // A call with such an error has read nothing, so it is compiled like one without a result.
        if error.is_some() {
            call.result.finish()?;
            call.has_result = false;
        }
        read(self, call)?;
        if !call.is_atomic {
            return invalid("a range with at must be atomic");
        }
        let reads = std::mem::take(&mut call.steps);
        call.steps = self.check_revision(at, at, error);
        if !reads.is_empty() {
            call.steps.push(Step::Past(at, reads));
        }
        Ok(())
    }

    pub(super) fn compact(&mut self, call: &mut Call) -> Parsed<()> {
        let Some(at) = self.take_revision(&mut call.argument, "at")? else { return invalid("at is missing") };
        let error = call.result.word("error", &REVISION_ERRORS)?;
        if call.result.boolean("succeeded")? == Some(false) && error.is_none() {
            return invalid("a refusal needs an error");
        }
        // Compacting up to the same revision twice is an error. So `compact(at: 7)` succeeds only if revision
        // 6 has not been discarded yet.
        call.steps = self.check_revision(at, at - 1, error);
        if error.is_none() {
            call.steps.push(Step::Compact(self.schema.compaction(), at));
        }
        Ok(())
    }

    /// Returns the steps that check the `error`, or the success, of a call which needs the revisions from
    /// `oldest` to `at`.
    fn check_revision(&self, at: i64, oldest: i64, error: Option<&str>) -> Vec<Step> {
        // `oldest` is still readable if the compacted revision is at most `oldest`.
        let key = self.schema.compaction();
        let is_kept = Comparison { key, field: Field::Value, relation: Relation::Less, operand: oldest + 1 };
        match error {
            None => vec![Step::Reached(at), Step::Guard(vec![is_kept], true)],
            Some("compacted") => vec![Step::Guard(vec![is_kept], false)],
            Some(_) => vec![Step::NotReached(at)],
        }
    }

    pub(super) fn get(&mut self, call: &mut Call<'a>) -> Parsed<()> {
        let key = self.keys.number(call.key.take())?;
        let entry = self.take_entry(&mut call.result)?;
        if entry != Entry::ANY {
            call.steps.push(Step::Read(key, entry));
        }
        Ok(())
    }

    /// Compiles `range`: a read of each listed key, the absence of the other selected ones, and the count.
    ///
    /// The argument selects the keys. `limit` bounds the number of listed entries, and `atomic: false` lets
    /// each key be read at a different moment. The result may have these fields:
    ///
    /// ```text
    /// entries    the first of the selected keys that exist, in key order
    /// count      the number of all selected keys that exist, regardless of the limit
    /// more       whether the limit has cut off further entries
    /// ```
    pub(super) fn range(&mut self, call: &mut Call<'a>) -> Parsed<()> {
        let spans = self.take_keys(call)?;
        let limit = call.argument.positive("limit")?;
        call.is_atomic = call.argument.boolean("atomic")? != Some(false);
        let (count, more) = (call.result.natural("count")?, call.result.boolean("more")?);
        // A transaction, a count and a revision each refer to a single moment.
        if !call.is_atomic && (call.is_nested || count.is_some() || !call.revisions.is_empty()) {
            return invalid("a range in a transaction, or with a count or a revision, must be atomic");
        }
        // Without entries, the result shows at most how many keys there are.
        let Some(codes) = call.result.list("entries")? else {
            if call.has_result && count.is_none() && more.is_none() && call.revisions.is_empty() {
                return invalid("the result has neither entries nor a count; an empty range returns []");
            }
            match (more, limit) {
                (Some(true), _) => call.check_count(&spans, 1..i64::MAX),
                (Some(false), Some(limit)) => call.check_count(&spans, 0..limit + 1),
                _ => {}
            }
            if let Some(count) = count {
                call.check_count(&spans, count..count + 1);
            }
            return Ok(());
        };
        let listed = self.add_entries(call, codes, &spans)?;
        let length = listed.len() as i64;
        // Whether further keys may follow the listed ones. If the result has no `more`, they may when the
        // list is as long as the limit, unless `count` shows that the list is complete.
        let is_cut = more.unwrap_or(limit == Some(length) && count != Some(length));
        let fits_count = count.is_none_or(|count| if is_cut { count > length } else { count == length });
        if !fits_count || limit.is_some_and(|limit| length > limit) {
            self.report(call.conflict(Kind::Inconsistent));
        }
        // Every selected key before `page_end` that is not listed must be absent.
        let page_end = if is_cut { listed.last().map_or(0, |last| last + 1) } else { Key::MAX };
        let mut listed = listed.into_iter().peekable();
        for span in &spans {
            let (mut start, end) = (span.start, span.end.min(page_end));
            while start < end {
                let next = listed.next_if(|&key| key < end).unwrap_or(end);
                if start < next {
                    call.steps.push(Step::Absent(start..next));
                }
                start = next + 1;
            }
        }
        match count {
            // If the list is complete, the reads and absences already imply the count.
            Some(count) if is_cut => call.check_count(&spans, count..count + 1),
            None if more == Some(true) => call.check_count(&spans, length + 1..i64::MAX),
            _ => {}
        }
        Ok(())
    }

    /// Adds a read of each entry, and returns the sorted keys of those that exist. An entry that is not a map
    /// is short for its key. A listed key exists unless its entry says otherwise.
    fn add_entries(&mut self, call: &mut Call, codes: &[i64], spans: &[Span]) -> Parsed<Vec<Key>> {
        let mut listed = Vec::with_capacity(codes.len());
        for &code in codes {
            let mut fields = self.values.fields_or("an entry", code, "key")?;
            let key = self.keys.number(fields.take("key"))?;
            let entry = self.take_entry(&mut fields)?;
            fields.finish()?;
            if !contains(spans, key) {
                self.report(call.conflict(Kind::UnselectedKey).on(key));
            }
            if entry == Entry::ABSENT {
                call.steps.push(Step::Read(key, entry));
            } else {
                call.steps.push(Step::Read(key, entry.with(Field::Exists, 1)));
                listed.push(key);
            }
        }
        listed.sort_unstable();
        if let Some(pair) = listed.windows(2).find(|pair| pair[0] == pair[1]) {
            self.report(call.conflict(Kind::RepeatedKey).on(pair[0]));
        }
        Ok(listed)
    }
}
