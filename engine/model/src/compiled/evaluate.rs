//! Interprets expressions and statements.

use super::code::{Name, Node, Op};
use super::collections::MAX_MEMBERS;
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
            _ => self.evaluate_other(node),
        }
    }

    /// This and the other dispatchers only jump, so that they need no stack frame.
    #[inline(never)]
    fn evaluate_other(&mut self, node: &Node) -> Step {
        match node.op {
            Op::Attribute => self.evaluate_attribute(node),
            Op::Item => self.evaluate_item(node),
            Op::Call => self.evaluate_call(node),
            Op::CallMethod => self.evaluate_method_call(node),
            Op::Not | Op::Eq | Op::NotEq | Op::Is | Op::IsNot | Op::In | Op::NotIn => {
                self.evaluate_test(node)
            }
            Op::Lt | Op::LtE | Op::Gt | Op::GtE | Op::IsInstance => self.evaluate_test(node),
            Op::And | Op::Or | Op::If => self.evaluate_selected(node),
            Op::Add | Op::Sub | Op::Mult | Op::Div | Op::FloorDiv | Op::Mod | Op::Pow => {
                self.evaluate_operator(node)
            }
            Op::LShift | Op::RShift | Op::BitOr | Op::BitXor | Op::BitAnd => self.evaluate_operator(node),
            Op::Bind | Op::Walrus => self.evaluate_binding(node),
            _ => self.evaluate_rare(node),
        }
    }

    #[inline(always)]
    fn read_local(&mut self, position: usize) -> Step {
        match self.run.stack[position] {
            Value::UNSET => self.raise(),
            value => Ok(value),
        }
    }

    #[inline(never)]
    fn evaluate_attribute(&mut self, node: &Node) -> Step {
        let (owner, name) = (self.evaluate(&node.children[0])?, node.number() as u32);
        if let Value::Atom(atom) = owner {
            return match self.program.find_member(MemberKey { owner: atom, name, is_of_record: false }) {
                Some(&Ok(Member::Constant(value))) => Ok(value),
                Some(&Ok(Member::Cell(cell))) => self.read_variable(cell),
                _ => self.get_attribute(owner, name),
            };
        }
        let (kind, items) = self.kind_and_items(owner);
        match kind.class().and_then(|class| self.find_field(class, name)) {
            Some(position) => Ok(items[position]),
            None => self.get_attribute(owner, name),
        }
    }

    #[inline(never)]
    fn evaluate_item(&mut self, node: &Node) -> Step {
        let (holder, index) = self.evaluate_pair(node)?;
        let found = match (self.kind_and_items(holder), index) {
            ((Kind::List | Kind::Tuple, items), Value::Int(position)) => items.get(position as usize),
            ((Kind::Dict, items), Value::Int(_) | Value::Text(_)) => items
                .as_chunks::<2>()
                .0
                .iter()
                .take(MAX_MEMBERS)
                .find(|pair| pair[0] == index)
                .map(|pair| &pair[1]),
            _ => None,
        };
        if let Some(&item) = found { Ok(item) } else { self.get_item(holder, index) }
    }

    #[inline(always)]
    fn evaluate_pair(&mut self, node: &Node) -> Step<(Value, Value)> {
        let [left, right] = &*node.children else { unreachable!("an operator has two operands") };
        Ok((self.evaluate(left)?, self.evaluate(right)?))
    }

    #[inline(never)]
    fn evaluate_test(&mut self, node: &Node) -> Step {
        self.test(node).map(Value::from)
    }

    /// Evaluates `and`, `or` or a conditional expression, whose result is one of its operands.
    #[inline(never)]
    fn evaluate_selected(&mut self, node: &Node) -> Step {
        let (last, others) = node.children.split_last().expect("it has operands");
        if let (Op::If, [condition, then]) = (node.op, others) {
            let branch = if self.test(condition)? { then } else { last };
            return self.evaluate(branch);
        }
        for operand in others {
            let value = self.evaluate(operand)?;
            if self.is_true(value)? == (node.op == Op::Or) {
                return Ok(value);
            }
        }
        self.evaluate(last)
    }

    #[inline(never)]
    fn evaluate_operator(&mut self, node: &Node) -> Step {
        let (left, right) = self.evaluate_pair(node)?;
        self.apply(node.op, left, right)
    }

    #[inline(never)]
    fn evaluate_binding(&mut self, node: &Node) -> Step {
        let value = self.evaluate(&node.children[0])?;
        self.run.stack[self.run.frame + node.number()] = value;
        if node.op == Op::Walrus {
            self.run.oldest_change = 0;
            self.run.rebindings += 1;
        }
        Ok(value)
    }

    /// Returns the truth of an expression.
    #[inline(always)]
    pub fn test(&mut self, node: &Node) -> Step<bool> {
        match node.op {
            Op::Eq | Op::NotEq => self.test_equality(node),
            Op::And | Op::Or | Op::Not => self.test_operands(node),
            Op::Lt | Op::LtE | Op::Gt | Op::GtE => self.test_order(node),
            Op::Is | Op::IsNot | Op::In | Op::NotIn | Op::IsInstance => self.test_pair(node),
            _ => self.evaluate(node).and_then(|value| self.is_true(value)),
        }
    }

    #[inline(never)]
    fn test_equality(&mut self, node: &Node) -> Step<bool> {
        let (left, right) = self.evaluate_pair(node)?;
        Ok(self.is_equal(left, right)? == (node.op == Op::Eq))
    }

    #[inline(never)]
    fn test_operands(&mut self, node: &Node) -> Step<bool> {
        for operand in &node.children {
            match (node.op, self.test(operand)?) {
                (Op::And, true) | (Op::Or, false) => {}
                (op, truth) => return Ok(truth != (op == Op::Not)),
            }
        }
        Ok(node.op == Op::And)
    }

    #[inline(never)]
    fn test_order(&mut self, node: &Node) -> Step<bool> {
        match self.evaluate_pair(node)? {
            (Value::Int(left), Value::Int(right)) => Ok(holds(node.op, left.cmp(&right))),
            (left, right) => self.is_in_order(node.op, left, right),
        }
    }

    #[inline(never)]
    fn test_pair(&mut self, node: &Node) -> Step<bool> {
        let (left, right) = self.evaluate_pair(node)?;
        match node.op {
            Op::Is | Op::IsNot => Ok(self.is_identical(left, right)? == (node.op == Op::Is)),
            Op::IsInstance => self.is_instance(left, right),
            _ => Ok(self.contains(right, left)? == (node.op == Op::In)),
        }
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
                value if self.kind(value) == Kind::Range || self.kind(value).is_unordered_sequence() => {
                    self.raise()
                }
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
        let (mut items, mut is_unordered) = (self.heap.take_vec(), false);
        for node in nodes {
            if node.op != Op::Star {
                items.push(self.evaluate(node)?);
                continue;
            }
            let iterable = self.evaluate(&node.children[0])?;
            let listed = if kind == Kind::Set {
                self.list_any(iterable)?.items
            } else {
                self.list_part(iterable, &mut is_unordered)?
            };
            items.extend_from_slice(&listed);
            self.heap.recycle(listed);
        }
        self.create(kind, Listing { items, is_unordered })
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
        self.program.atom(class).positions.get(name)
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
        self.ask(self.program.find_member(key), Question::Member(key))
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

    #[inline(always)]
    pub fn assign(&mut self, target: &Node, value: Value) -> Step<()> {
        if !matches!(target.op, Op::Local | Op::Captured) {
            return self.assign_other(target, value);
        }
        self.run.rebindings += u64::from(target.op == Op::Captured);
        self.run.stack[self.run.frame + target.number()] = value;
        Ok(())
    }

    fn assign_other(&mut self, target: &Node, value: Value) -> Step<()> {
        match target.op {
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
        let (kind, items) = self.kind_and_items(value);
        if let ([first, second], Kind::Tuple, &[left, right]) = (targets, kind, items)
            && first.op != Op::Star
            && second.op != Op::Star
        {
            return self.assign(first, left).and_then(|()| self.assign(second, right));
        }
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

    /// Executes a block, or one statement.
    pub fn execute(&mut self, block: &Node) -> Step<Flow> {
        for node in if block.op == Op::Block { &*block.children } else { std::slice::from_ref(block) } {
            self.run.location = node.location;
            self.run.coverage |= 1 << (node.location % 64);
            let flow = match (node.op, &*node.children) {
                (Op::Assign, [value, targets @ ..]) => {
                    let value = self.evaluate(value)?;
                    for target in targets {
                        self.assign(target, value)?;
                    }
                    continue;
                }
                (Op::Return, [value]) => {
                    self.run.returned = self.evaluate(value)?;
                    Flow::Return
                }
                (Op::If, [condition, then, otherwise]) => {
                    match if self.test(condition)? { then } else { otherwise } {
                        Node { op: Op::Block, children, .. } if children.is_empty() => continue,
                        branch => self.execute(branch)?,
                    }
                }
                _ => self.execute_other(node)?,
            };
            if flow != Flow::Next {
                return Ok(flow);
            }
        }
        Ok(Flow::Next)
    }

    #[inline(never)]
    fn execute_other(&mut self, node: &Node) -> Step<Flow> {
        let children = &*node.children;
        match node.op {
            Op::Block => return self.execute(node),
            Op::For | Op::While => return self.execute_loop(node),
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
