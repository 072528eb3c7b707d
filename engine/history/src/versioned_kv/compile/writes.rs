//! Compiles `put`, `delete` and `txn` on a key-value store to steps that check their results and make their
//! changes.
//!
//! ```text
//! put(x, 2, if_value: 1) -> succeeded   Guard([x has value 1], true), Put(x, 2)
//! put(x, 2, if_value: 1) -> refused     Guard([x has value 1], false)
//! delete(x) -> count 1                  Read(x, present), Delete(x)
//! txn(if C, then A, else B), pending    Either([Guard(C, true), A], [Guard(C, false), B])
//! ```
//!
//! A pending write has an empty result, and is compiled as if it had succeeded, since a refused one equals
//! one that never ran. Only a transaction whose `else` writes needs both branches.

use super::values::{Parsed, invalid};
use super::{Call, Compiler};
use crate::versioned_kv::conflict::Kind;
use crate::versioned_kv::operation::{
    Comparison, Entry, Field, Key, Lifetime, Relation, Step, UNKNOWN, span_of,
};

impl<'a> Compiler<'a> {
    /// Compiles `put`, or with `needs_condition`, `cas`.
    pub(super) fn put(&mut self, call: &mut Call, needs_condition: bool) -> Parsed<()> {
        let key = self.keys.number(call.key.take())?;
        let value = call.argument.take("value").unwrap_or(UNKNOWN);
        let conditions = self.take_conditions(call, key)?;
        if needs_condition && conditions.is_empty() {
            return invalid("a condition is missing");
        }
        let lease = call.argument.take("lease").map(|code| self.number_lease(code));
        // A `ttl` is not allowed in a transaction or beside a lease. It is then not taken, and so is
        // reported.
        let ttl = if call.is_nested || lease.is_some() { None } else { self.take_ttl(&mut call.argument)? };
        let succeeded = call.result.boolean("succeeded")? != Some(false);
        // The error `no-lease` says that the lease did not exist, and that nothing was written.
        if let Some(lease) = lease.filter(|_| !call.is_nested)
            && call.result.word("error", &["no-lease"])?.is_some()
        {
            call.steps.push(Step::Read(lease, Entry::ABSENT));
            return Ok(());
        }
        if !succeeded && conditions.is_empty() {
            return invalid(
                "it has no condition, so it cannot be refused; if it had no effect, its outcome is fail",
            );
        }
        self.check_old_entry(call, key, conditions, succeeded)?;
        if !succeeded {
            return Ok(());
        }
        let mut tag = self.take_version(&mut call.result, "version")?;
        // If versions are revisions, the version of a write is the store's revision after it. So it joins the
        // call's other mentions of that revision, which must all be equal, and the write has no tag.
        if self.versions.are_revisions() {
            call.revisions.extend(tag.take());
        }
        let lifetime = match lease {
            Some(lease) => {
                // Note that the key may be deleted with this lease.
                self.schema.leased[(lease - self.schema.key_count - 1) as usize].push(key);
                call.steps.push(Step::Read(lease, Entry::PRESENT));
                Lifetime::Lease(lease)
            }
            None => self.start_timer(call.row, key, ttl),
        };
        call.steps.push(Step::Put { key, value, tag: tag.unwrap_or(UNKNOWN), lifetime });
        Ok(())
    }

    /// Compiles `delete`, of one key or of several.
    ///
    /// For one key x with the conditions C, the steps depend on the result as follows. If there are no
    /// conditions, the guards are left out.
    ///
    /// ```text
    /// succeeded         count     steps
    /// false, with C     0, none   Guard(C, false)
    /// false, without C  0, none   Read(x, ABSENT)
    /// missing, with C   0         Either([Guard(C, false)], [Absent(x)])
    /// otherwise         none      Guard(C, true), Delete(x)
    ///                   0         Guard(C, true), Read(x, ABSENT)
    ///                   1         Guard(C, true), Read(x, PRESENT), Delete(x)
    ///                   above 1   inconsistent
    /// ```
    pub(super) fn delete(&mut self, call: &mut Call) -> Parsed<()> {
        let recorded_success = call.result.boolean("succeeded")?;
        let succeeded = recorded_success != Some(false);
        let mut count = call.result.natural("count")?;
        // A refused call has deleted nothing. So its count becomes 0, and a recorded larger one is a
        // violation.
        if !succeeded && count.replace(0).is_some_and(|count| count > 0) {
            self.report(call.conflict(Kind::Inconsistent));
        }
        // A prefix or bounds may also delete keys that the history never names, which `deletes_ranges` notes.
        // The count is that of the selected keys before the deletion.
        if let Some(spans) = self.keys.take_selection(&mut call.argument)? {
            self.deletes_ranges |= !call.names_its_keys;
            if let Some(count) = count {
                call.check_count(&spans, count..count + 1);
            }
            if count != Some(0) {
                call.steps.extend(spans.into_iter().map(Step::Delete));
            }
            return Ok(());
        }
        let key = self.keys.number(call.key.take())?;
        let conditions = self.take_conditions(call, key)?;
        // A bare count of 0 has two explanations: a condition was false, or the key was absent.
        if recorded_success.is_none() && count == Some(0) && !conditions.is_empty() {
            call.steps
                .push(Step::Either(vec![Step::Guard(conditions, false)], vec![Step::Absent(span_of(key))]));
            return self.check_old_entry(call, key, Vec::new(), false);
        }
        let is_refused = !succeeded && !conditions.is_empty();
        self.check_old_entry(call, key, conditions, succeeded)?;
        match count {
            _ if is_refused => {}
            None => call.steps.push(Step::Delete(span_of(key))),
            Some(0) => call.steps.push(Step::Read(key, Entry::ABSENT)),
            Some(1) => call.steps.extend([Step::Read(key, Entry::PRESENT), Step::Delete(span_of(key))]),
            Some(_) => self.report(call.conflict(Kind::Inconsistent)),
        }
        Ok(())
    }

    /// Takes the conditions of a write, such as `if_version`. A write in a transaction has none.
    fn take_conditions(&self, call: &mut Call, key: Key) -> Parsed<Vec<Comparison>> {
        if call.is_nested {
            return Ok(Vec::new());
        }
        let argument = &mut call.argument;
        let operands = [
            (Field::Exists, (argument.boolean("if_absent")? == Some(true)).then_some(0)),
            (Field::Exists, (argument.boolean("if_present")? == Some(true)).then_some(1)),
            (Field::Value, argument.nullable("if_value")),
            (Field::Version, self.take_version(argument, "if_version")?),
        ];
        Ok(operands
            .into_iter()
            .filter_map(|(field, operand)| Some(Comparison::equal(key, field, operand?)))
            .collect())
    }

    /// Adds the steps that check a key before a write: the `previous` entry that the call returned, and that
    /// its conditions were true exactly if it `succeeded`.
    fn check_old_entry(
        &self,
        call: &mut Call,
        key: Key,
        conditions: Vec<Comparison>,
        succeeded: bool,
    ) -> Parsed<()> {
        let previous = self.take_previous(&mut call.result)?;
        if previous != Entry::ANY {
            call.steps.push(Step::Read(key, previous));
        }
        if !conditions.is_empty() {
            call.steps.push(Step::Guard(conditions, succeeded));
        }
        Ok(())
    }

    pub(super) fn transaction(&mut self, call: &mut Call<'a>) -> Parsed<()> {
        let codes = call.argument.list("if")?.unwrap_or_default();
        let comparisons = codes.iter().map(|&code| self.comparison(code)).collect::<Parsed<Vec<_>>>()?;
        let succeeded = call.result.boolean("succeeded")?;
        if call.has_result && succeeded.is_none() && !comparisons.is_empty() {
            return invalid("the result lacks succeeded, which says whether the comparisons were true");
        }
        let (succeeded, results) = (succeeded != Some(false), call.result.list("results")?);
        let mut then = self.branch(call, "then", results.filter(|_| succeeded))?;
        let mut otherwise = self.branch(call, "else", results.filter(|_| !succeeded))?;
        if !comparisons.is_empty() {
            then.insert(0, Step::Guard(comparisons.clone(), true));
        }
        otherwise.insert(0, Step::Guard(comparisons, false));
        // A pending transaction may have run either branch. If `else` only reads, running it equals not
        // running at all, so `then` suffices. Otherwise the result says which branch ran.
        call.steps = if !call.has_result && !otherwise.iter().all(Step::is_read_only) {
            vec![Step::Either(then, otherwise)]
        } else if succeeded {
            then
        } else {
            otherwise
        };
        Ok(())
    }

    /// Compiles the branch `name` of a transaction, which is "then" or "else". `results` is `None` unless it
    /// ran and its results were recorded.
    fn branch(&mut self, call: &mut Call<'a>, name: &str, results: Option<&[i64]>) -> Parsed<Vec<Step>> {
        let codes = call.argument.list(name)?.unwrap_or_default();
        if results.is_some_and(|results| results.len() != codes.len()) {
            return invalid(&format!(
                "results must have one item for each of the {} steps in {name}",
                codes.len()
            ));
        }
        let mut steps = Vec::new();
        for (index, &code) in codes.iter().enumerate() {
            let mut argument = self.values.fields("a step", code)?;
            let Some(function) = argument.word("f", &["get", "range", "put", "delete"])? else {
                return invalid("a step lacks f, its function");
            };
            let mut nested =
                self.begin(call.row, function, argument, results.map(|results| results[index]))?;
            nested.is_nested = true;
            self.dispatch(function, &mut nested)?;
            call.revisions.append(&mut nested.revisions);
            for step in nested.steps {
                // A read at the past revision r has the step `Reached(r)`. That step goes first, so that a
                // revision which the transaction's own writes make cannot satisfy it.
                let at = if matches!(step, Step::Reached(_)) { 0 } else { steps.len() };
                steps.insert(at, step);
            }
        }
        Ok(steps)
    }

    /// Parses one item of a transaction's `if`, such as `{"key": "a", "version": 7, "is": "<"}`.
    fn comparison(&self, code: i64) -> Parsed<Comparison> {
        let mut fields = self.values.fields("a comparison", code)?;
        let key = self.keys.number(fields.take("key"))?;
        let relation = match fields.word("is", &["=", "!=", "<", ">"])? {
            Some("!=") => Relation::Unequal,
            Some("<") => Relation::Less,
            Some(">") => Relation::Greater,
            _ => Relation::Equal,
        };
        // A comparison is about the first of these fields that it has. Nil counts as missing, except in
        // `value`. So `value` is tried last, and `{"value": nil, "version": 7}` compares the version.
        for field in [Field::Exists, Field::Version, Field::Created, Field::Writes, Field::Value] {
            let Some(operand) = self.take_field(&mut fields, field)? else { continue };
            // The fields after `Version` are numbers.
            let is_number =
                field > Field::Version || (field == Field::Version && self.versions.are_revisions());
            if matches!(relation, Relation::Less | Relation::Greater) && !is_number {
                return invalid("only revisions and writes can be compared with < or >");
            }
            return fields.finish().map(|()| Comparison { key, field, relation, operand });
        }
        invalid("a comparison needs one of exists, value, version, created and writes")
    }
}
