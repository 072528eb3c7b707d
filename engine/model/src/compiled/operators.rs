//! Arithmetic, and the operators of sequences, sets and dicts.

use super::code::Op;
use super::machine::{Machine, Step};
use super::value::{Kind, Value};

/// Returns `None` if the result is an error, a float or a large integer.
#[inline]
fn calculate(op: Op, left: i32, right: i32) -> Option<i32> {
    match op {
        Op::Add => left.checked_add(right),
        Op::Sub => left.checked_sub(right),
        Op::Mult => left.checked_mul(right),
        // Python rounds down, and Rust towards zero.
        Op::FloorDiv | Op::Mod => {
            let (quotient, remainder) = (left.checked_div(right)?, left.checked_rem(right)?);
            let is_too_high = remainder != 0 && (remainder < 0) != (right < 0);
            Some(match (op, is_too_high) {
                (Op::FloorDiv, _) => quotient - i32::from(is_too_high),
                (_, true) => remainder + right,
                (_, false) => remainder,
            })
        }
        Op::Pow => left.checked_pow(u32::try_from(right).ok()?),
        Op::LShift => left.checked_mul(2_i32.checked_pow(u32::try_from(right).ok()?)?),
        Op::RShift => Some(left >> u32::try_from(right).ok()?.min(31)),
        Op::BitOr => Some(left | right),
        Op::BitXor => Some(left ^ right),
        Op::BitAnd => Some(left & right),
        _ => None,
    }
}

fn is_set_operator(op: Op) -> bool {
    matches!(op, Op::BitOr | Op::BitAnd | Op::Sub | Op::BitXor)
}

impl Machine<'_> {
    pub fn apply_unary(&mut self, op: Op, operand: Value) -> Step {
        let result = match (op, operand) {
            (Op::USub, _) => operand.as_int().and_then(i32::checked_neg),
            (Op::UAdd, _) => operand.as_int(),
            (_, Value::Int(number)) => Some(!number),
            _ => None,
        };
        result.map_or_else(|| self.operate(op, &[operand]), |number| Ok(Value::Int(number)))
    }

    #[inline]
    pub fn apply(&mut self, op: Op, left: Value, right: Value) -> Step {
        if let (Value::Int(left), Value::Int(right)) = (left, right)
            && let Some(number) = calculate(op, left, right)
        {
            return Ok(Value::Int(number));
        }
        self.apply_to_objects(op, left, right)
    }

    fn apply_to_objects(&mut self, op: Op, left: Value, right: Value) -> Step {
        if let Some(number) = left.as_int().zip(right.as_int()).and_then(|(a, b)| calculate(op, a, b)) {
            let are_bools = left.as_bool().is_some() && right.as_bool().is_some();
            let is_logical = matches!(op, Op::BitOr | Op::BitXor | Op::BitAnd);
            return Ok(if are_bools && is_logical { Value::from(number != 0) } else { Value::Int(number) });
        }
        let plain = |kind: Kind| if kind.is_tuple() { Kind::Tuple } else { kind };
        let (kind, other) = (plain(self.kind(left)), plain(self.kind(right)));
        let is_set = |kind: Kind| kind.is_set() || kind == Kind::Keys;
        let mut items = match op {
            _ if is_set_operator(op) && is_set(kind) && is_set(other) => {
                // With a view on the right, it is the view's method that creates the result.
                let kind = if kind == Kind::Keys || other == Kind::Keys { Kind::Set } else { kind };
                let (left, right) = (self.keys_as_set(left), self.keys_as_set(right));
                let members = self.combine_sets(op, left, right)?;
                return Ok(self.heap.add(kind, members));
            }
            Op::Add | Op::Sub if self.is_counter(left) && self.is_counter(right) => {
                let copy = self.copy_counts(left)?;
                return self.combine_counts(op, copy, right);
            }
            Op::Add if kind == other && kind.is_sequence() => self.copy_items(left),
            Op::Add if kind.is_unordered_sequence() || other.is_unordered_sequence() => {
                return self.join_unordered(left, right);
            }
            Op::BitOr if kind == other && kind == Kind::Dict => {
                self.expect_plain(left)?;
                self.expect_plain(right)?;
                self.copy_items(left)
            }
            Op::Mult if kind.is_sequence() => return self.repeat(kind, left, right),
            Op::Mult if other.is_sequence() => return self.repeat(other, right, left),
            _ if kind == Kind::Scalar => return self.operate(op, &[left, right]),
            _ => return self.raise(),
        };
        items.extend_from_slice(self.items(right));
        self.check_length(items.len())?;
        if kind == Kind::Dict { self.create_dict(items) } else { Ok(self.heap.add(kind, items)) }
    }

    fn join_unordered(&mut self, left: Value, right: Value) -> Step {
        use Kind::{List, Tuple, UnorderedList, UnorderedTuple};
        let kind = match (self.kind(left), self.kind(right)) {
            (List | UnorderedList, List | UnorderedList) => UnorderedList,
            (Tuple | UnorderedTuple, Tuple | UnorderedTuple) => UnorderedTuple,
            _ => return self.raise(),
        };
        let mut items = self.copy_items(left);
        items.extend_from_slice(self.items(right));
        self.check_length(items.len())?;
        Ok(self.heap.add(kind, items))
    }

    fn repeat(&mut self, kind: Kind, sequence: Value, count: Value) -> Step {
        let count = self.expect_int(count)?.max(0) as usize;
        self.check_length(count.max(count.saturating_mul(self.items(sequence).len())))?;
        Ok(self.heap.add(kind, self.items(sequence).repeat(count)))
    }

    /// Returns the value that an augmented assignment assigns.
    #[inline]
    pub fn apply_in_place(&mut self, op: Op, left: Value, right: Value) -> Step {
        match (self.kind(left), op) {
            (Kind::List | Kind::Deque, Op::Add) => self.extend(left, right)?,
            (Kind::Set, _) if is_set_operator(op) && self.kind(right).is_set() => {
                self.update_set(op, left, right)?
            }
            (Kind::List, Op::Mult) => {
                let repeated = self.repeat(Kind::List, left, right)?;
                self.change(left)?.items = self.copy_items(repeated);
            }
            (_, Op::Add | Op::Sub) if self.is_counter(left) && self.is_counter(right) => {
                return self.combine_counts(op, left, right);
            }
            (Kind::Dict, Op::BitOr) => self.update_dict(left, right)?,
            (kind, _) if kind.is_container() || kind == Kind::UnorderedList => return self.raise(),
            _ => return self.apply(op, left, right),
        }
        Ok(left)
    }
}
