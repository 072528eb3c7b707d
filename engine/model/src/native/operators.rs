//! Python's arithmetic, and the operators of sequences, sets and dicts.

use super::machine::Machine;
use super::memory::*;
use super::{Miss, Outcome};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operator {
    Add,
    Sub,
    Mult,
    FloorDiv,
    Mod,
    Pow,
    LShift,
    RShift,
    BitAnd,
    BitOr,
    BitXor,
}

impl Operator {
    /// Their names are those of Python's `ast`.
    pub const ALL: [Operator; 11] = {
        use Operator::*;
        [Add, Sub, Mult, FloorDiv, Mod, Pow, LShift, RShift, BitAnd, BitOr, BitXor]
    };
}

fn to_word(number: i64) -> Outcome {
    let limit = i64::from(OBJECTS);
    if (-limit..limit).contains(&number) { Ok(number as Word) } else { Err(Miss::Overflow) }
}

fn calculate(operator: Operator, x: i64, y: i64) -> Outcome {
    let floor = || x.checked_div(y).map(|quotient| quotient - i64::from(x % y != 0 && (x < 0) != (y < 0)));
    let count = || u32::try_from(y).map_err(|_| Miss::Unknown);
    to_word(match operator {
        Operator::Add => x + y,
        Operator::Sub => x - y,
        Operator::Mult => x * y,
        Operator::FloorDiv => floor().ok_or(Miss::Unknown)?,
        Operator::Mod => x - y * floor().ok_or(Miss::Unknown)?,
        Operator::Pow => x.checked_pow(count()?).ok_or(Miss::Overflow)?,
        Operator::LShift => x << count()?.min(32),
        Operator::RShift => x >> count()?.min(32),
        Operator::BitAnd => x & y,
        Operator::BitOr => x | y,
        Operator::BitXor => x ^ y,
    })
}

impl Machine {
    pub fn operate(&mut self, a: Word, b: Word, number: Word) -> Outcome {
        let (memory, operator) = (self.memory, Operator::ALL[number as usize]);
        if let (Some(x), Some(y)) = (to_number(a), to_number(b)) {
            let result = calculate(operator, x.into(), y.into())?;
            let is_logical = matches!(operator, Operator::BitAnd | Operator::BitOr | Operator::BitXor);
            return Ok(if is_logical && a.min(b) >= OBJECTS { from_bool(result != 0) } else { result });
        }
        let (kind, other) = (memory.kind(a), memory.kind(b));
        let result = match (operator, kind) {
            (Operator::Add, Kind::Tuple | Kind::List | Kind::Deque) if kind == other => {
                let result =
                    self.create(kind.head() | memory.order_flag(a), memory.items(a), memory.len(b))?;
                self.add_members(result, b).map(|_| result)?
            }
            (Operator::Mult, Kind::Tuple | Kind::List) => {
                let (result, count) = (self.create_empty(kind.head())?, to_number(b).ok_or(Miss::Unknown)?);
                let count = if memory.len(a) == 0 { 0 } else { count };
                (0..count).try_for_each(|_| self.add_members(result, a).map(drop))?;
                result
            }
            (Operator::BitOr, Kind::Dict) if other == Kind::Dict => {
                let result = self.copy(a)?;
                self.update(result, b).map(|_| result)?
            }
            _ if kind.is_set() && other.is_set() => {
                let result = self.create(Kind::Set.head(), memory.items(a), memory.len(b))?;
                self.combine_sets(result, b, operator)?
            }
            _ => return Err(Miss::Unknown),
        };
        if kind.head() & MUTABLE == 0 { self.finish_object(kind.head(), result) } else { Ok(result) }
    }

    pub fn operate_in_place(&mut self, a: Word, b: Word, number: Word) -> Outcome {
        match (Operator::ALL[number as usize], self.memory.kind(a)) {
            (Operator::Add, Kind::List | Kind::Deque) => self.extend(a, b).map(|_| a),
            (Operator::BitOr, Kind::Dict) => self.update(a, b).map(|_| a),
            (operator, Kind::Set) if self.memory.kind(b).is_set() => {
                self.touch(a)?;
                let b = if a == b { self.copy(b)? } else { b };
                self.combine_sets(a, b, operator)
            }
            (_, Kind::List | Kind::Deque | Kind::Set | Kind::Dict) => Err(Miss::Unknown),
            _ => self.operate(a, b, number),
        }
    }

    /// Applies an operator in place, to a set that is new or touched.
    fn combine_sets(&mut self, set: Word, other: Word, operator: Operator) -> Outcome {
        let memory = self.memory;
        match operator {
            Operator::BitOr => _ = self.add_members(set, other)?,
            Operator::Sub | Operator::BitXor => {
                for &member in memory.items(other) {
                    match memory.find_key(set, member)? {
                        Some(at) => self.remove_entries(set, at, at + 1),
                        None if operator == Operator::BitXor => _ = self.push(set, &[member])?,
                        None => {}
                    }
                }
            }
            Operator::BitAnd => {
                for position in (0..memory.len(set)).rev() {
                    let member = memory.items(set)[position];
                    match memory.find_key(other, member)? {
                        None => self.remove_entries(set, position, position + 1),
                        // Which of two equal members remains depends on the sizes of the sets.
                        Some(at) if memory.items(other)[at] != member => return Err(Miss::Unknown),
                        Some(_) => {}
                    }
                }
            }
            _ => return Err(Miss::Unknown),
        }
        Ok(set)
    }

    pub fn sum(&mut self, container: Word, start: Word) -> Outcome {
        let memory = self.memory;
        if memory.head(container) & ITERABLE == 0 {
            return Err(Miss::Unknown);
        }
        if memory.len(container) == 0 && memory.kind(start) != Kind::Text {
            return Ok(start);
        }
        let numbers = memory.members(container).chain([start]).map(|word| to_number(word).map(i64::from));
        to_word(numbers.sum::<Option<i64>>().ok_or(Miss::Unknown)?)
    }

    /// Returns the integer that a bound of a range stands for.
    pub fn expect_integer(&mut self, word: Word) -> Outcome {
        to_number(word).ok_or(Miss::Unknown)
    }

    /// Checks a result of a property, which must be a truth value.
    pub fn check_result(&mut self, word: Word) -> Outcome {
        if matches!(to_number(word), Some(0 | 1)) { Ok(NONE) } else { Err(Miss::Unknown) }
    }

    /// Checks a true guard, which must not look as if it could never be false; see `is_met` in Python.
    pub fn check_guard(&mut self, word: Word) -> Outcome {
        let memory = self.memory;
        let is_suspect = match memory.kind(word) {
            Kind::Int => word == -1 || word == -2,
            Kind::Tuple | Kind::List | Kind::Set | Kind::FrozenSet => {
                memory.members(word).any(|member| memory.kind(member) == Kind::Bool)
            }
            Kind::Atom => memory.items(word) != [0],
            _ => false,
        };
        if is_suspect { Err(Miss::Unknown) } else { Ok(NONE) }
    }
}
