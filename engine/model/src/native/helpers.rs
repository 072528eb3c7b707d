//! The functions that generated code calls, and the constants that it needs.
//!
//! A helper takes the machine and some words. After a miss it returns `NONE`, so the code needs no test after
//! each call: it runs to its end, and the miss then discards the run.

use std::mem::offset_of;

use super::machine::{MAX_OPERANDS, Machine};
use super::memory::*;
use super::operators::Operator;
use super::{Miss, Outcome};

impl Machine {
    fn refuse(&mut self, reason: Word) -> Outcome {
        Err(Miss::Refused(reason))
    }

    fn fail_guard(&mut self) -> Outcome {
        Err(Miss::Unknown)
    }

    fn run_out(&mut self) -> Outcome {
        Err(Miss::TooLarge)
    }

    /// Checks that a value is immutable.
    fn expect_value(&mut self, word: Word) -> Outcome {
        if self.memory.is_mutable(word) { Err(Miss::Unknown) } else { Ok(word) }
    }

    fn equal(&mut self, a: Word, b: Word) -> Outcome {
        self.memory.equal(a, b).map(Word::from)
    }

    fn identical(&mut self, a: Word, b: Word) -> Outcome {
        self.memory.identical(a, b).map(Word::from)
    }

    fn less(&mut self, a: Word, b: Word, or_equal: Word) -> Outcome {
        self.memory.less(a, b, or_equal != 0).map(Word::from)
    }

    /// Implements `startswith` and `endswith`.
    fn has_affix(&mut self, text: Word, affix: Word, is_suffix: Word) -> Outcome {
        let head = Kind::Text.head();
        let (text, affix) = (self.expect(text, head)?, self.expect(affix, head)?);
        let (text, affix) = (self.memory.items(text), self.memory.items(affix));
        Ok(from_bool(if is_suffix == 0 { text.starts_with(affix) } else { text.ends_with(affix) }))
    }

    fn contains(&mut self, holder: Word, item: Word) -> Outcome {
        self.memory.contains(holder, item).map(Word::from)
    }
}

macro_rules! helpers {
    ($($name:ident($($argument:ident),*);)*) => {
        $(extern "C" fn $name(machine: &mut Machine, $($argument: Word),*) -> Word {
            machine.$name($($argument),*).unwrap_or_else(|miss| machine.fail(miss))
        })*

        fn list_helpers() -> Vec<(&'static str, usize, usize)> {
            vec![$((stringify!($name), <[&str]>::len(&[$(stringify!($argument)),*]), $name as *const () as usize)),*]
        }
    };
}

helpers! {
    refuse(reason);
    fail_guard();
    run_out();
    check_result(word);
    check_guard(word);
    expect(object, head);
    expect_value(word);
    expect_changeable(holder, is_set);
    thaw_set(set);
    expect_integer(word);

    assign(cell, value);
    choose(options);
    open_loop(source, number, has_carried_locals);
    version(object);
    end_round(source, iterated, version);
    defer_exit(earlier, exit, earlier_value, value);
    list_in_order(source);

    create_empty(head);
    collect(result, item);
    collect_pair(result, key, value);
    add_members(target, source);
    convert(source, head);
    seal(object);
    build(head, count);
    load_operands(record);
    rebuild(record);
    set_field(record, position, value);

    equal(a, b);
    identical(a, b);
    less(a, b, or_equal);
    contains(holder, item);
    operate(a, b, operator);
    operate_in_place(a, b, operator);

    length(object);
    get_item(holder, index);
    set_item(holder, index, value);
    delete_item(holder, index);
    get_slice(sequence, start, end);
    set_slice(list, start, end, source);
    unpack(source, count);
    sum(container, start);
    sort(input, is_reversed);
    select_extreme(input, is_max, default);

    add(set, member);
    append(sequence, item);
    clear(holder);
    copy(object);
    count(sequence, item);
    discard(set, member);
    extend(sequence, source);
    get(dict, key, default);
    index(sequence, item);
    insert(sequence, index, item);
    pop(holder, index, default);
    remove(holder, item);
    replace_items(list, source);
    reverse(sequence);
    update(holder, source);
    has_affix(text, affix, is_suffix);
}

/// Each helper as (name, number of words, address), and each constant as (name, value).
pub type Symbols = (Vec<(&'static str, usize, usize)>, Vec<(String, Word)>);

pub fn list_symbols() -> Symbols {
    macro_rules! named {
        ($($name:ident),*) => { [$((stringify!($name), $name as Word)),*] };
    }
    macro_rules! offsets {
        ($($field:ident),*) => { [$((stringify!($field), offset_of!(Machine, $field) as Word)),*] };
    }
    let words = named!(OBJECTS, ABSENT, NONE, FALSE, TRUE, CONSTANTS, ARENAS, LEN, DATA, MAX_OPERANDS);
    let flags = named!(CLASS_MASK, ITERABLE, PAIRS, UNORDERED, MUTABLE, SORTABLE);
    let fields = offsets!(variable_pointer, reads, floor, site, fuel, operands);
    let constants =
        words.into_iter().chain(flags).chain(fields).map(|(name, value)| (name.to_owned(), value));
    let heads = Kind::ALL.map(|kind| (format!("{kind:?}"), kind.head()));
    let operators = Operator::ALL.map(|operator| (format!("{operator:?}"), operator as Word));
    (list_helpers(), constants.chain(heads).chain(operators).collect())
}
