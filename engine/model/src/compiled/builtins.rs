//! The built-in functions, and those of `copy` and dscheck.

use smallvec::SmallVec;

use super::calls::Keyword;
use super::code::{Builtin, Known, Name, Op};
use super::heap::Object;
use super::loops::{Listing, ordered};
use super::machine::{Machine, Step, Stop};
use super::program::Missing;
use super::value::{Kind, Value};

impl Builtin {
    /// Whether it takes all items of its first argument before it returns.
    pub(crate) fn consumes_iterables(self) -> bool {
        use Builtin::*;
        matches!(self, Sum | Min | Max | Sorted | List | Tuple | Set | FrozenSet | Deque | Dict | Counter)
    }
}

impl Machine<'_> {
    /// Returns the values of these keywords, which are unset if they are not given. There must be no others.
    pub fn take_keywords<const N: usize>(
        &mut self,
        keywords: &[Keyword],
        names: [Name; N],
    ) -> Step<[Value; N]> {
        let mut values = [Value::UNSET; N];
        for &(keyword, value) in keywords {
            let position = names.iter().position(|name| name.text() == keyword);
            values[position.map_or_else(|| self.raise(), Ok)?] = value;
        }
        Ok(values)
    }

    pub fn call_builtin(&mut self, builtin: Builtin, arguments: &[Value], keywords: &[Keyword]) -> Step {
        use Builtin::*;
        match (builtin, arguments, keywords) {
            (Len, &[value], []) => {
                let length = self.length(value)?;
                i32::try_from(length).map_or_else(|_| self.raise(), |length| Ok(Value::Int(length)))
            }
            (Require, &[condition], []) => self.require(condition),
            (IsInstance, &[value, classes], []) => self.is_instance(value, classes).map(Value::from),
            (Identity, &[value], []) => Ok(value),
            (Bool, &[value], []) => self.is_true(value).map(Value::from),
            (Type, &[value], []) => self.class_of(value).map(Value::Atom),
            (GetAttr, &[owner, Value::Text(name)], []) => self.get_attribute(owner, name),
            (GetAttr, &[owner, Value::Text(name), default], []) => {
                Ok(self.get_optional_attribute(owner, name)?.unwrap_or(default))
            }
            (HasAttr, &[owner, Value::Text(name)], []) => {
                Ok(Value::from(self.get_optional_attribute(owner, name)?.is_some()))
            }
            (Int, &[value @ (Value::Int(_) | Value::FALSE | Value::TRUE)], []) => {
                self.apply_unary(Op::UAdd, value)
            }
            (Int, ..) => self.call_out(self.program.known(Known::Int), arguments, keywords),
            (Abs, &[value @ Value::Atom(_)], []) => self.call_known(Known::Abs, &[value]),
            (Abs, &[value], []) => {
                let is_negative = self.expect_int(value)? < 0;
                self.apply_unary(if is_negative { Op::USub } else { Op::UAdd }, value)
            }
            (Range, _, []) => self.create_range(arguments),
            (Any | All, &[iterable], []) => {
                let (items, mut is_found) = (self.list_any(iterable)?.items, false);
                for &item in &items {
                    is_found |= self.is_true(item)? == (builtin == Any);
                }
                self.heap.recycle(items);
                Ok(Value::from(is_found == (builtin == Any)))
            }
            (Next, &[iterator, ref default @ ..], [])
                if self.kind(iterator) == Kind::Iterator && default.len() < 2 =>
            {
                let mut cursor = self.open(iterator, None)?;
                self.next(&mut cursor)?.or(default.first().copied()).map_or_else(|| self.raise(), Ok)
            }
            (Choose, &[options], []) => self.list_options(options).and_then(|options| self.choose(options)),
            (Set, &[iterable], []) => self.collect(Kind::Set, iterable),
            (FrozenSet, &[iterable], []) => self.collect(Kind::FrozenSet, iterable),
            (Dict, &[pairs], []) if self.kind(pairs) != Kind::Dict => {
                let listing = self.list_any(pairs)?;
                self.create_from_pairs(listing)
            }
            (DefaultDict, &[Value::Atom(factory)], []) if self.program.atom(factory).is_callable => {
                Ok(self.create_with_default(Missing::Inserts(factory), Vec::new()))
            }
            (Counter, [], []) => Ok(self.create_with_default(Missing::Zero, Vec::new())),
            (Counter, &[counted], []) if self.kind(counted) == Kind::Dict => self.copy_counts(counted),
            (Dict, [] | [_], _) => {
                let dict = self.heap.add_slice(Kind::Dict, &[]);
                self.call_method(dict, Name::Update, arguments, keywords).map(|_| dict)
            }
            (List | Tuple | Set | FrozenSet | Deque, [], []) => {
                let items = self.heap.take_vec();
                self.consume(builtin, ordered(items), &[], &[])
            }
            (Min | Max, [_, _, ..], _) if keywords.iter().all(|(name, _)| *name == Name::Key.text()) => {
                let mut items = self.heap.take_vec();
                items.extend_from_slice(arguments);
                self.consume(builtin, ordered(items), &[], keywords)
            }
            (_, &[iterable, ref others @ ..], _) if builtin.consumes_iterables() => {
                let listing = self.list_any(iterable)?;
                self.consume(builtin, listing, others, keywords)
            }
            (FromKeys, &[keys, ref value @ ..], []) if value.len() < 2 => {
                let value = value.first().copied().unwrap_or(Value::NONE);
                let items = self.list(keys)?.iter().flat_map(|&key| [key, value]).collect();
                self.create_dict(items)
            }
            (Replace, &[record], _) => self.replace(record, keywords),
            (ReplaceInTuple, &[record], _) => {
                let kind @ Kind::NamedTuple(class) = self.kind(record) else { return self.raise() };
                let fields = self.replace_fields(record, class, keywords)?;
                Ok(self.heap.add(kind, fields))
            }
            (Copy, &[value], []) if self.kind(value).is_container() => {
                self.expect_plain(value)?;
                let items = self.copy_items(value);
                Ok(self.heap.add(self.kind(value), items))
            }
            (Deepcopy, &[value], []) => self.copy_deeply(value, false, &mut SmallVec::new(), 0),
            (Each, &[value], []) if self.kind(value) != Kind::Each => {
                Ok(self.heap.add_slice(Kind::Each, &[value]))
            }
            (Before, &[function], []) => self.evaluate_before(function),
            (Send, &[sender, receiver, message], []) => self.send(&[sender, receiver, message]),
            (InFlight, ..) => self.list_in_flight(arguments, keywords),
            _ => self.call_iterator(builtin, arguments, keywords),
        }
    }

    /// Calls a function that `consumes_iterables`, given the items of its first argument.
    pub fn consume(
        &mut self,
        builtin: Builtin,
        listing: Listing,
        others: &[Value],
        keywords: &[Keyword],
    ) -> Step {
        match (builtin, others, keywords) {
            (Builtin::List, [], []) => self.create(Kind::List, listing),
            (Builtin::Tuple, [], []) => self.create(Kind::Tuple, listing),
            (Builtin::Deque, [], []) => self.create(Kind::Deque, listing),
            (Builtin::Set, [], []) => self.create(Kind::Set, listing),
            (Builtin::FrozenSet, [], []) => self.create(Kind::FrozenSet, listing),
            (Builtin::Dict, [], []) => self.create_from_pairs(listing),
            (Builtin::Counter, [], []) => self.count(listing),
            (Builtin::Sum, [], &[(name, start)]) if name == Name::Start.text() => self.sum(listing, start),
            (Builtin::Sum, [] | [_], []) => {
                self.sum(listing, others.first().copied().unwrap_or(Value::Int(0)))
            }
            (Builtin::Sorted, [], _) => {
                let items = self.sort_by_keywords(listing, keywords)?;
                Ok(self.heap.add(Kind::List, items))
            }
            (Builtin::Min | Builtin::Max, [], _) => {
                self.find_extreme(listing, builtin == Builtin::Max, keywords)
            }
            _ => self.raise(),
        }
    }

    pub fn create_from_pairs(&mut self, listing: Listing) -> Step {
        let (pairs, mut items) = (self.arrange(listing)?, self.heap.take_vec());
        for &pair in &pairs {
            if !self.kind(pair).is_tuple() || self.items(pair).len() != 2 {
                return self.raise();
            }
            items.extend_from_slice(self.items(pair));
        }
        self.heap.recycle(pairs);
        self.create_dict(items)
    }

    /// Returns `None` if the owner is a record without this attribute.
    fn get_optional_attribute(&mut self, owner: Value, name: u32) -> Step<Option<Value>> {
        if let Some(class) = self.kind(owner).class()
            && self.call_known(Known::LacksAttribute, &[Value::Atom(class), Value::Text(name)])?
                == Value::TRUE
        {
            return Ok(None);
        }
        self.get_attribute(owner, name).map(Some)
    }

    pub fn create_with_default(&mut self, missing: Missing, items: Vec<Value>) -> Value {
        self.heap.add_object(Object { kind: Kind::Dict, missing, items, ..Object::default() })
    }

    fn count(&mut self, listing: Listing) -> Step {
        let (items, entries) = (self.arrange(listing)?, self.heap.take_vec());
        let counter = self.create_with_default(Missing::Zero, entries);
        items.iter().try_for_each(|&item| self.count_once(counter, item))?;
        self.heap.recycle(items);
        Ok(counter)
    }

    fn create_range(&mut self, arguments: &[Value]) -> Step {
        let mut bounds = match *arguments {
            [stop] => [Value::Int(0), stop, Value::Int(1)],
            [start, stop] => [start, stop, Value::Int(1)],
            [start, stop, step] if step.as_int() != Some(0) => [start, stop, step],
            _ => return self.raise(),
        };
        for bound in &mut bounds {
            *bound = Value::Int(self.expect_int(*bound)? as i32);
        }
        Ok(self.heap.add_slice(Kind::Range, &bounds))
    }

    fn sum(&mut self, listing: Listing, start: Value) -> Step {
        let is_plain = |value: &Value| value.as_int().is_some();
        // CPython refuses strings, and adds floats with more precision than `+` does.
        let is_known = |value: &Value| is_plain(value) || self.kind(*value).is_sequence();
        if !listing.items.iter().chain([&start]).all(is_known) {
            return self.raise();
        }
        let is_numeric = listing.items.iter().all(is_plain);
        let (items, mut total) = (if is_numeric { listing.items } else { self.arrange(listing)? }, start);
        for &item in &items {
            total = self.apply(Op::Add, total, item)?;
        }
        self.heap.recycle(items);
        Ok(total)
    }

    /// Pairs each item with its key.
    fn list_keys(&mut self, items: &[Value], key: Value) -> Step<SmallVec<(Value, Value), 8>> {
        if matches!(key, Value::UNSET | Value::NONE) {
            return Ok(items.iter().map(|&item| (item, item)).collect());
        }
        let pure = self.begin_pure();
        let keyed: Step<_> = items.iter().map(|&item| Ok((self.call(key, &[item], &[])?, item))).collect();
        if !self.end_pure(pure) || self.is_disabled(&keyed) {
            return self.fall_back("a key function has effects");
        }
        keyed
    }

    /// Sorts items by their keys. Of unordered items with equal keys, any may come first.
    fn sort_keyed(&mut self, keyed: &mut [(Value, Value)], is_reversed: bool) -> Step<()> {
        self.sort(keyed, &mut |this, (left, _), (right, _)| {
            if is_reversed { this.compare(right, left, 0) } else { this.compare(left, right, 0) }
        })
    }

    /// Returns whether the order of two items in a sorted list depends on that of the input.
    fn is_tie(&mut self, pair: &[(Value, Value)]) -> Step<bool> {
        let [(first_key, first), (second_key, second)] = *pair else { return Ok(false) };
        let is_scalar = self.kind(first) == Kind::Scalar || self.is_own_stored(first);
        Ok(self.compare(first_key, second_key, 0)?.is_eq() && !(is_scalar && first == second))
    }

    fn is_own_stored(&self, value: Value) -> bool {
        matches!(value, Value::Stored(_)) && self.is_own(value)
    }

    pub fn sort_by_keywords(&mut self, mut listing: Listing, keywords: &[Keyword]) -> Step<Vec<Value>> {
        let [key, reverse] = self.take_keywords(keywords, [Name::Key, Name::Reverse])?;
        let is_reversed = reverse != Value::UNSET && self.expect_int(reverse)? != 0;
        let mut keyed = self.list_keys(&listing.items, key)?;
        self.sort_keyed(&mut keyed, is_reversed)?;
        for pair in keyed.windows(2).filter(|_| listing.is_unordered) {
            if self.is_tie(pair)? {
                return self.stop(Stop::NeedsOrders);
            }
        }
        listing.items.iter_mut().zip(keyed).for_each(|(item, (_, sorted))| *item = sorted);
        Ok(listing.items)
    }

    fn find_extreme(&mut self, listing: Listing, is_max: bool, keywords: &[Keyword]) -> Step {
        let [key, default] = self.take_keywords(keywords, [Name::Key, Name::Default])?;
        let Some(&first) = listing.items.first() else {
            return if default == Value::UNSET { self.raise() } else { Ok(default) };
        };
        if key == Value::UNSET && listing.items.iter().all(|item| matches!(item, Value::Int(_))) {
            let best = listing
                .items
                .iter()
                .fold(first, |best, &item| if is_max { best.max(item) } else { best.min(item) });
            self.heap.recycle(listing.items);
            return Ok(best);
        }
        let mut keyed = self.list_keys(&listing.items, key)?;
        self.heap.recycle(listing.items);
        if listing.is_unordered {
            // Sorting shows that no order of the items would compare two that have no order.
            self.sort_keyed(&mut keyed, is_max)?;
            for &other in &keyed[1..] {
                if self.is_tie(&[keyed[0], other])? {
                    return self.stop(Stop::NeedsOrders);
                }
            }
            return Ok(keyed[0].1);
        }
        let mut best = keyed[0];
        for &next in &keyed[1..] {
            let ordering = self.compare(next.0, best.0, 0)?;
            if if is_max { ordering.is_gt() } else { ordering.is_lt() } {
                best = next;
            }
        }
        Ok(best.1)
    }

    #[inline]
    pub fn is_instance(&mut self, value: Value, classes: Value) -> Step<bool> {
        let class = self.class_of(value)?;
        if classes == Value::Atom(class) {
            return Ok(true);
        }
        let known = self.run.subclasses.get(class as usize);
        match known.and_then(|known| known.iter().find(|(other, _)| *other == classes)) {
            Some(&(_, result)) => Ok(result),
            None => self.is_subclass(class, classes),
        }
    }

    #[inline(never)]
    fn is_subclass(&mut self, class: u32, classes: Value) -> Step<bool> {
        let result = self.call_known(Known::IsSubclass, &[Value::Atom(class), classes])? == Value::TRUE;
        if !matches!(classes, Value::Local(_)) {
            let known = &mut self.run.subclasses;
            known.resize_with(known.len().max(class as usize + 1), Vec::new);
            known[class as usize].push((classes, result));
        }
        Ok(result)
    }

    /// Implements `dataclasses.replace`, which calls the class with all fields.
    fn replace(&mut self, record: Value, changes: &[Keyword]) -> Step {
        let (Kind::Record(class) | Kind::MutableRecord(class)) = self.kind(record) else {
            return self.raise();
        };
        let fields = self.replace_fields(record, class, changes)?;
        let names = self.program.atom(class).fields.iter().copied();
        let keywords: SmallVec<Keyword, 8> = names.zip(fields.iter().copied()).collect();
        self.heap.recycle(fields);
        self.call(Value::Atom(class), &[], &keywords)
    }

    fn replace_fields(&mut self, record: Value, class: u32, changes: &[Keyword]) -> Step<Vec<Value>> {
        let mut fields = self.copy_items(record);
        for &(name, value) in changes {
            let position = self.program.atom(class).fields.iter().position(|&field| field == name);
            fields[position.map_or_else(|| self.raise(), Ok)?] = value;
        }
        Ok(fields)
    }

    /// Returns the dict that the table in a cell holds after `each(value)` is assigned to it.
    pub fn fill_table(&mut self, cell: u32, value: Value) -> Step {
        let mut items = self.heap.take_vec();
        for &(key, _) in &self.program.cells[cell as usize].entries {
            items.extend([key, self.copy_deeply(value, false, &mut SmallVec::new(), 0)?]);
        }
        Ok(self.heap.add(Kind::Dict, items))
    }

    /// `copies` has each container so far with its copy. Without `keeps_nodes`, a node would be copied too.
    fn copy_deeply(
        &mut self,
        value: Value,
        keeps_nodes: bool,
        copies: &mut SmallVec<(Value, Value), 8>,
        depth: u32,
    ) -> Step {
        let kind = self.kind(value);
        if let Value::Atom(id) = value {
            let atom = self.program.atom(id);
            if !atom.is_storable || (atom.is_node && !keeps_nodes) {
                return self.fall_back("it copies a node, or an object that is not compiled");
            }
        }
        if let Some(&(_, copy)) = copies.iter().find(|(original, _)| *original == value) {
            return Ok(copy);
        }
        if kind == Kind::Scalar {
            return Ok(value);
        }
        // The store has merged the equal containers of a constant.
        if !kind.is_data() || !self.is_own(value) {
            return self.fall_back("it copies a constant container, range, function, view or iterator");
        }
        self.expect_plain(value)?;
        self.count_steps(copies.len())?;
        let (depth, mut items) = (self.descend(depth)?, self.copy_items(value));
        for item in &mut items {
            *item = self.copy_deeply(*item, keeps_nodes, copies, depth)?;
        }
        let copy = self.heap.add(kind, items);
        copies.extend(kind.is_container().then_some((value, copy)));
        Ok(copy)
    }

    /// What has read one state of a step lazily must not be used in the other.
    fn switch_state(&mut self) {
        self.run.changes += 1;
        self.outdate_network();
        self.states.switch();
    }

    fn evaluate_before(&mut self, function: Value) -> Step {
        if !self.states.has_other || self.states.is_earlier {
            return self.raise();
        }
        self.switch_state();
        let result = self.call(function, &[], &[])?;
        self.switch_state();
        self.copy_deeply(result, true, &mut SmallVec::new(), 0)
    }
}
