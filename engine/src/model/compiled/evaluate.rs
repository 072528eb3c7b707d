//! Interprets expressions and statements.

use super::code::{Name, Node, Op};
use super::compare::holds;
use super::loops::{Goal, Listing};
use super::machine::{Machine, Step};
use super::program::{Member, MemberKey, Question, Reason};
use super::value::{Kind, Value};

/// How a statement has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Flow {
    Next,
    Break,
    Continue,
    /// `Registers::returned` has the value.
    Return,
}

impl Machine<'_> {
    #[inline(always)]
    pub fn evaluate(&mut self, node: &Node) -> Step {
        match node.op {
            Op::Constant => Ok(node.argument),
            Op::Local => self.read_local(self.run.frame + node.number()),
            Op::Attribute => self.evaluate_attribute(node),
            Op::Call => self.evaluate_call(node),
            _ => self.evaluate_other(node),
        }
    }

    #[inline(always)]
    fn read_local(&mut self, position: usize) -> Step {
        match self.run.stack[position] {
            Value::UNSET => self.raise(),
            value => Ok(value),
        }
    }

    fn evaluate_attribute(&mut self, node: &Node) -> Step {
        let owner = self.evaluate(&node.children[0])?;
        let name = node.number() as u32;
        match self.kind(owner).class().and_then(|class| self.find_field(class, name)) {
            Some(position) => Ok(self.items(owner)[position]),
            None => self.get_attribute(owner, name),
        }
    }

    #[inline(always)]
    fn evaluate_pair(&mut self, node: &Node) -> Step<(Value, Value)> {
        let [left, right] = &*node.children else { unreachable!("an operator has two operands") };
        Ok((self.evaluate(left)?, self.evaluate(right)?))
    }

    /// Returns the truth of an expression.
    pub fn test(&mut self, node: &Node) -> Step<bool> {
        match node.op {
            Op::IsInstance => {
                let (value, classes) = self.evaluate_pair(node)?;
                self.is_instance(value, classes)
            }
            Op::Not => Ok(!self.test(&node.children[0])?),
            Op::And | Op::Or => {
                let decisive = node.op == Op::Or;
                for operand in &node.children {
                    if self.test(operand)? == decisive {
                        return Ok(decisive);
                    }
                }
                Ok(!decisive)
            }
            Op::Eq | Op::NotEq => {
                let (left, right) = self.evaluate_pair(node)?;
                Ok(self.is_equal(left, right)? == (node.op == Op::Eq))
            }
            Op::Is | Op::IsNot => {
                let (left, right) = self.evaluate_pair(node)?;
                Ok(self.is_identical(left, right)? == (node.op == Op::Is))
            }
            Op::In | Op::NotIn => {
                let (item, holder) = self.evaluate_pair(node)?;
                Ok(self.contains(holder, item)? == (node.op == Op::In))
            }
            Op::Lt | Op::LtE | Op::Gt | Op::GtE => match self.evaluate_pair(node)? {
                (Value::Int(left), Value::Int(right)) => Ok(holds(node.op, left.cmp(&right))),
                (left, right) => self.is_in_order(node.op, left, right),
            },
            _ => {
                let value = self.evaluate(node)?;
                self.is_true(value)
            }
        }
    }

    fn evaluate_other(&mut self, node: &Node) -> Step {
        let children = &*node.children;
        match node.op {
            Op::Not | Op::Eq | Op::NotEq | Op::Is | Op::IsNot | Op::In | Op::NotIn => {
                self.test(node).map(Value::from)
            }
            Op::Lt | Op::LtE | Op::Gt | Op::GtE | Op::IsInstance => self.test(node).map(Value::from),
            Op::And | Op::Or => {
                let (last, others) = children.split_last().expect("it has operands");
                for operand in others {
                    let value = self.evaluate(operand)?;
                    if self.is_true(value)? == (node.op == Op::Or) {
                        return Ok(value);
                    }
                }
                self.evaluate(last)
            }
            Op::If => {
                let branch = if self.test(&children[0])? { &children[1] } else { &children[2] };
                self.evaluate(branch)
            }
            Op::CallMethod => self.evaluate_method_call(node),
            Op::Item => {
                let (holder, index) = self.evaluate_pair(node)?;
                self.get_item(holder, index)
            }
            Op::Add | Op::Sub | Op::Mult | Op::Div | Op::FloorDiv | Op::Mod | Op::Pow => {
                self.evaluate_operator(node)
            }
            Op::LShift | Op::RShift | Op::BitOr | Op::BitXor | Op::BitAnd => self.evaluate_operator(node),
            Op::Bind | Op::Walrus => {
                let value = self.evaluate(&children[0])?;
                self.run.stack[self.run.frame + node.number()] = value;
                if node.op == Op::Walrus {
                    self.run.oldest_change = 0;
                    self.run.rebindings += 1;
                }
                Ok(value)
            }
            _ => self.evaluate_rare(node),
        }
    }

    #[inline]
    fn evaluate_operator(&mut self, node: &Node) -> Step {
        let (left, right) = self.evaluate_pair(node)?;
        self.apply(node.op, left, right)
    }

    #[inline(never)]
    fn evaluate_rare(&mut self, node: &Node) -> Step {
        let children = &*node.children;
        match node.op {
            Op::Outer => {
                let mut frame = self.run.frame;
                for _ in 0..children[0].number() {
                    frame = self.run.stack[frame].as_int().expect("a frame has its parent first") as usize;
                }
                self.read_local(frame + node.number())
            }
            Op::Slice => {
                let (holder, bounds) = self.evaluate_slice(node)?;
                self.get_slice(holder, bounds)
            }
            Op::USub | Op::UAdd | Op::Invert => {
                let operand = self.evaluate(&children[0])?;
                self.apply_unary(node.op, operand)
            }
            Op::InPlace => {
                let (left, right) = self.evaluate_pair(&children[0])?;
                self.apply_in_place(children[0].op, left, right)
            }
            Op::Tuple => self.evaluate_display(Kind::Tuple, children),
            Op::List => self.evaluate_display(Kind::List, children),
            Op::Set => self.evaluate_display(Kind::Set, children),
            Op::Record => self.evaluate_display(self.program.record_kind(node.number() as u32), children),
            Op::Dict => self.evaluate_dict(children),
            Op::ListOf | Op::SetOf => {
                let listing = self.comprehend(node, Goal::Items)?;
                self.create(if node.op == Op::ListOf { Kind::List } else { Kind::Set }, listing)
            }
            Op::DictOf => {
                let listing = self.comprehend(node, Goal::Items)?;
                self.create_from_pairs(listing)
            }
            Op::Generator => self.defer(&mut |this| this.comprehend(node, Goal::Items)),
            Op::Lambda => {
                let mut items = self.heap.take_vec();
                items.extend([node.argument, Value::Int(self.run.frame as i32)]);
                for child in children {
                    items.push(self.evaluate(child)?);
                }
                self.run.pinned = self.run.stack.len();
                Ok(self.heap.add(Kind::Closure, items))
            }
            Op::IsSequence => match self.evaluate(&children[0])? {
                Value::Atom(id) if !self.program.atom(id).is_unique => self.raise(),
                value if self.kind(value) == Kind::Range => self.raise(),
                value => Ok(Value::from(self.kind(value).is_sequence())),
            },
            Op::Unsupported => {
                self.run.location = node.location;
                Err(self.stop_for(Reason::Text(node.number() as u32)))
            }
            op => unreachable!("{op:?} is no expression"),
        }
    }

    fn evaluate_slice(&mut self, node: &Node) -> Step<(Value, [Value; 3])> {
        let [holder, start, stop, step] = &*node.children else { unreachable!("a slice has four children") };
        Ok((self.evaluate(holder)?, [self.evaluate(start)?, self.evaluate(stop)?, self.evaluate(step)?]))
    }

    fn evaluate_display(&mut self, kind: Kind, nodes: &[Node]) -> Step {
        let mut items = self.heap.take_vec();
        for node in nodes {
            if node.op != Op::Star {
                items.push(self.evaluate(node)?);
                continue;
            }
            let iterable = self.evaluate(&node.children[0])?;
            let listing = self.list_any(iterable)?;
            let listed = if kind == Kind::Set { listing.items } else { self.arrange(listing)? };
            items.extend_from_slice(&listed);
            self.heap.recycle(listed);
        }
        self.create(kind, Listing { items, is_unordered: false })
    }

    fn evaluate_dict(&mut self, nodes: &[Node]) -> Step {
        let mut items = self.heap.take_vec();
        for node in nodes {
            if node.op == Op::Star {
                let other = self.evaluate(&node.children[0])?;
                if self.kind(other) != Kind::Dict {
                    return self.raise();
                }
                items.extend_from_slice(self.items(other));
            } else {
                items.extend(<[Value; 2]>::from(self.evaluate_pair(node)?));
            }
        }
        self.create_dict(items)
    }

    /// Returns the position of a record's field.
    #[inline]
    pub fn find_field(&self, class: u32, name: u32) -> Option<usize> {
        self.program.atom(class).fields.iter().position(|&field| field == Value::Text(name))
    }

    /// Finds an attribute of an atom or a record.
    #[inline(always)]
    pub fn find_attribute(&mut self, owner: Value, name: u32) -> Step<Member> {
        let key = match (owner, self.kind(owner).class()) {
            (Value::Atom(owner), _) => MemberKey { owner, name, is_of_record: false },
            (_, Some(class)) => match self.find_field(class, name) {
                Some(position) => return Ok(Member::Constant(self.items(owner)[position])),
                None => MemberKey { owner: class, name, is_of_record: true },
            },
            // As in `max(votes, key=votes.get)`. Any other name may be one that the container lacks.
            _ if matches!(
                (self.kind(owner), Name::find(name)),
                (Kind::Dict, Some(Name::Get)) | (Kind::List | Kind::Tuple, Some(Name::Count | Name::Index))
            ) =>
            {
                return Ok(Member::Method(Value::Text(name)));
            }
            _ => return self.raise(),
        };
        self.ask(self.program.members.get(&key), Question::Member(key))
    }

    #[inline(never)]
    pub fn get_attribute(&mut self, owner: Value, name: u32) -> Step {
        let member = self.find_attribute(owner, name)?;
        self.get_member(owner, member)
    }

    #[inline(always)]
    pub fn get_member(&mut self, owner: Value, member: Member) -> Step {
        match member {
            Member::Constant(value) => Ok(value),
            Member::Cell(cell) => self.read_variable(cell),
            Member::Slot(slot) => self.read_slot(slot),
            Member::Method(function) => Ok(self.heap.add_slice(Kind::Method, &[function, owner])),
            Member::Property(function) => self.call(function, &[owner], &[]),
        }
    }

    fn set_attribute(&mut self, owner: Value, name: u32, value: Value) -> Step<()> {
        if let Kind::MutableRecord(class) = self.kind(owner) {
            let position = self.find_field(class, name).map_or_else(|| self.raise(), Ok)?;
            self.change(owner)?.items[position] = value;
            return Ok(());
        }
        match self.find_attribute(owner, name)? {
            Member::Cell(cell) => self.assign_variable(cell, value),
            _ => self.fall_back("it assigns an attribute that is no variable"),
        }
    }

    pub fn assign(&mut self, target: &Node, value: Value) -> Step<()> {
        match target.op {
            Op::Local => self.run.stack[self.run.frame + target.number()] = value,
            Op::Captured => {
                self.run.stack[self.run.frame + target.number()] = value;
                self.run.rebindings += 1;
            }
            Op::Attribute => {
                let owner = self.evaluate(&target.children[0])?;
                self.set_attribute(owner, target.number() as u32, value)?;
            }
            Op::Item => {
                let (holder, index) = self.evaluate_pair(target)?;
                self.set_item(holder, index, value)?;
            }
            Op::Slice => {
                let (list, bounds) = self.evaluate_slice(target)?;
                let items = self.list(value)?;
                self.set_slice(list, bounds, &items)?;
            }
            Op::Tuple => self.unpack(&target.children, value)?,
            _ => drop(self.evaluate(target)?), // it is unsupported
        }
        Ok(())
    }

    fn unpack(&mut self, targets: &[Node], value: Value) -> Step<()> {
        let mut items = self.list(value)?;
        if let Some(star) = targets.iter().position(|target| target.op == Op::Star) {
            let Some(count) = (items.len() + 1).checked_sub(targets.len()) else { return self.raise() };
            let rest = self.heap.add_slice(Kind::List, &items[star..star + count]);
            items.splice(star..star + count, [rest]);
        }
        if items.len() != targets.len() {
            return self.raise();
        }
        for (target, &item) in targets.iter().zip(&items) {
            self.assign(if target.op == Op::Star { &target.children[0] } else { target }, item)?;
        }
        self.heap.recycle(items);
        Ok(())
    }

    fn delete(&mut self, target: &Node) -> Step<()> {
        match target.op {
            Op::Item => {
                let (holder, index) = self.evaluate_pair(target)?;
                self.pop_item(holder, index)?.map_or_else(|| self.raise(), |_| Ok(()))
            }
            Op::Slice => {
                let (list, bounds) = self.evaluate_slice(target)?;
                self.set_slice(list, bounds, &[])
            }
            _ => self.fall_back("it deletes a name or an attribute"),
        }
    }

    pub fn execute(&mut self, node: &Node) -> Step<Flow> {
        let children = &*node.children;
        self.run.location = node.location;
        self.run.coverage |= 1 << (node.location % 64);
        match node.op {
            Op::Block => {
                for statement in children {
                    let flow = self.execute(statement)?;
                    if flow != Flow::Next {
                        return Ok(flow);
                    }
                }
            }
            Op::Assign => {
                let value = self.evaluate(&children[0])?;
                children[1..].iter().try_for_each(|target| self.assign(target, value))?;
            }
            Op::If => {
                let branch = if self.test(&children[0])? { &children[1] } else { &children[2] };
                return self.execute(branch);
            }
            Op::For | Op::While => return self.execute_loop(node),
            Op::Return => {
                self.run.returned = self.evaluate(&children[0])?;
                return Ok(Flow::Return);
            }
            Op::Break => return Ok(Flow::Break),
            Op::Continue => return Ok(Flow::Continue),
            Op::Delete => self.delete(&children[0])?,
            Op::Try => {
                let flow = self.execute(&children[0]);
                return if self.is_disabled(&flow) {
                    self.fall_back("a guard fails inside `try`")
                } else {
                    flow
                };
            }
            _ => drop(self.evaluate(node)?),
        }
        Ok(Flow::Next)
    }

    #[inline(never)]
    fn execute_loop(&mut self, node: &Node) -> Step<Flow> {
        let [header @ .., body, otherwise] = &*node.children else { unreachable!("a loop has two blocks") };
        let mut cursor = None;
        if let [_, iterable] = header {
            let iterable = self.evaluate(iterable)?;
            cursor = Some(self.open(iterable, None)?);
        }
        loop {
            self.run.location = node.location;
            let goes_on = match &mut cursor {
                Some(cursor) => self.assign_next(&header[0], cursor)?,
                None => self.count_step().and_then(|()| self.test(&header[0]))?,
            };
            if !goes_on {
                return self.execute(otherwise);
            }
            match self.execute(body)? {
                Flow::Break => return Ok(Flow::Next),
                Flow::Return => return Ok(Flow::Return),
                Flow::Next | Flow::Continue => {}
            }
        }
    }
}
