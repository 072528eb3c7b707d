//! Calls of compiled functions, and callouts.

use smallvec::SmallVec;

use super::code::{Builtin, Function, Known, Name, Node, Op};
use super::evaluate::Flow;
use super::loops::Goal;
use super::machine::{Machine, Step};
use super::program::{Callee, Equality, Member, Question};
use super::value::{Kind, Value};

/// Deeper recursion is left to CPython, so that it cannot overflow a thread's stack.
const MAX_CALL_DEPTH: u32 = 40;

type Arguments = SmallVec<Value, 8>;
/// A name and a value.
pub type Keyword = (Value, Value);
type Keywords = SmallVec<Keyword, 4>;

fn is_plain(argument: &Node) -> bool {
    !matches!(argument.op, Op::Star | Op::Keyword)
}

impl<'a> Machine<'a> {
    #[inline]
    fn find_callee(&mut self, atom: u32) -> Step<Callee> {
        self.ask(self.program.atom(atom).callee.as_ref(), Question::Callee(atom))
    }

    #[inline]
    fn evaluate_arguments(
        &mut self,
        nodes: &[Node],
        arguments: &mut Arguments,
        keywords: &mut Keywords,
    ) -> Step<()> {
        for node in nodes {
            match node.op {
                Op::Keyword if node.argument == Value::NONE => {
                    let dict = self.evaluate(&node.children[0])?;
                    let pairs = self.items(dict).as_chunks::<2>().0.iter();
                    if self.kind(dict) != Kind::Dict
                        || pairs.clone().any(|pair| !matches!(pair[0], Value::Text(_)))
                    {
                        return self.raise();
                    }
                    keywords.extend(pairs.map(|pair| (pair[0], pair[1])));
                }
                Op::Keyword => keywords.push((node.argument, self.evaluate(&node.children[0])?)),
                Op::Star => {
                    let iterable = self.evaluate(&node.children[0])?;
                    let items = self.list(iterable)?;
                    arguments.extend_from_slice_copy(&items);
                    self.heap.recycle(items);
                }
                _ => arguments.push(self.evaluate(node)?),
            }
        }
        let is_repeated = |(position, (name, _)): (usize, &Keyword)| {
            keywords[..position].iter().any(|(other, _)| other == name)
        };
        if keywords.iter().enumerate().any(is_repeated) { self.raise() } else { Ok(()) }
    }

    #[inline(never)]
    pub fn evaluate_call(&mut self, node: &Node) -> Step {
        let [function, nodes @ ..] = &*node.children else { unreachable!("a call has a function") };
        let function = self.evaluate(function)?;
        if let Value::Atom(atom) = function {
            match (self.find_callee(atom)?, nodes) {
                (Callee::Builtin(Builtin::Require), [condition]) if is_plain(condition) => {
                    return self.evaluate_guard(condition);
                }
                (Callee::Builtin(builtin), _) => return self.evaluate_builtin(builtin, nodes),
                _ => {}
            }
        }
        self.call_with_nodes(function, Value::UNSET, nodes)
    }

    #[inline(never)]
    fn evaluate_builtin(&mut self, builtin: Builtin, nodes: &[Node]) -> Step {
        if let Some(result) = self.call_on_syntax(builtin, nodes)? {
            return Ok(result);
        }
        let (mut arguments, mut keywords) = (Arguments::new(), Keywords::new());
        self.evaluate_arguments(nodes, &mut arguments, &mut keywords)?;
        self.call_builtin(builtin, &arguments, &keywords)
    }

    /// Evaluates the arguments of a call, and makes it. `owner` comes before them, unless it is unset.
    fn call_with_nodes(&mut self, function: Value, owner: Value, nodes: &[Node]) -> Step {
        let first = 1 + usize::from(owner != Value::UNSET);
        let Some(callee) =
            self.find_simple(function, first - 1 + nodes.len()).filter(|_| nodes.iter().all(is_plain))
        else {
            return self.call_with_any_nodes(function, owner, nodes);
        };
        let frame = self.push_frame(callee)?;
        if first == 2 {
            self.run.stack[frame + 1] = owner;
        }
        for (position, node) in (frame + first..).zip(nodes) {
            self.run.stack[position] = self.evaluate(node)?;
        }
        self.enter(callee, frame)
    }

    #[inline(never)]
    fn call_with_any_nodes(&mut self, function: Value, owner: Value, nodes: &[Node]) -> Step {
        let (mut arguments, mut keywords) = (Arguments::new(), Keywords::new());
        arguments.extend((owner != Value::UNSET).then_some(owner));
        self.evaluate_arguments(nodes, &mut arguments, &mut keywords)?;
        self.call(function, &arguments, &keywords)
    }

    /// Returns a translated function, if this many positional arguments are exactly its parameters.
    #[inline(always)]
    fn find_simple(&self, function: Value, count: usize) -> Option<&'a Function> {
        let Value::Atom(atom) = function else { return None };
        let Some(Ok(Callee::Function(number))) = self.program.atom(atom).callee else { return None };
        let function = &self.program.functions[number as usize];
        let is_exact = function.positional == count && function.parameters.len() == count;
        (is_exact && !function.has_star && !function.has_keywords).then_some(function)
    }

    #[inline(always)]
    fn push_frame(&mut self, function: &Function) -> Step<usize> {
        if self.run.call_depth == MAX_CALL_DEPTH {
            return self.fall_back("its recursion is deep");
        }
        self.count_step()?;
        let frame = self.run.stack.len();
        self.run.stack.resize(frame + function.frame_size, Value::UNSET);
        Ok(frame)
    }

    /// Executes a function whose frame has its arguments.
    #[inline(always)]
    fn enter(&mut self, function: &Function, frame: usize) -> Step {
        let caller = (std::mem::replace(&mut self.run.frame, frame), self.run.location);
        self.run.call_depth += 1;
        let flow = self.execute(&function.body)?;
        self.run.call_depth -= 1;
        (self.run.frame, self.run.location) = caller;
        self.run.stack.truncate(frame.max(self.run.pinned));
        Ok(if flow == Flow::Return { self.run.returned } else { Value::NONE })
    }

    /// Makes the frequent calls of built-in functions, and those that evaluate a comprehension themselves.
    #[inline]
    fn call_on_syntax(&mut self, builtin: Builtin, nodes: &[Node]) -> Step<Option<Value>> {
        let result = match (builtin, nodes) {
            (Builtin::Choose, [options]) if is_plain(options) => self.evaluate_choice(options)?,
            (Builtin::Any | Builtin::All, [node @ Node { op: Op::Generator, .. }]) => {
                let found = self.comprehend(node, Goal::First(Some(builtin == Builtin::Any)))?.items;
                let result = found.is_empty() == (builtin == Builtin::All);
                self.heap.recycle(found);
                Value::from(result)
            }
            (Builtin::Next, [node @ Node { op: Op::Generator, .. }, rest @ ..])
                if matches!(rest, [] | [Node { op: Op::Constant | Op::Local, .. }]) =>
            {
                let default = rest.first().map(|node| self.evaluate(node)).transpose()?;
                let found = self.comprehend(node, Goal::First(None))?;
                let found = self.arrange(found)?;
                let first = found.first().copied();
                self.heap.recycle(found);
                first.or(default).map_or_else(|| self.raise(), Ok)?
            }
            (Builtin::Len, [node @ Node { op: Op::ListOf, .. }]) => {
                let items = self.comprehend(node, Goal::Items)?.items;
                let length = Value::Int(items.len() as i32);
                self.heap.recycle(items);
                length
            }
            // These two compare each item at once, so the generator must not change it afterwards.
            (Builtin::Min | Builtin::Max, [Node { op: Op::Generator, .. }]) => return Ok(None),
            (_, [node @ Node { op: Op::Generator | Op::ListOf, .. }]) if builtin.consumes_iterables() => {
                let listing = self.comprehend(node, Goal::Items)?;
                self.consume(builtin, listing, &[], &[])?
            }
            _ => return Ok(None),
        };
        Ok(Some(result))
    }

    #[inline(never)]
    pub fn evaluate_method_call(&mut self, node: &Node) -> Step {
        let [owner, nodes @ ..] = &*node.children else { unreachable!("a method has an owner") };
        let owner = self.evaluate(owner)?;
        let has_members = match owner {
            Value::Atom(id) => {
                self.program.atom(id).equality != Equality::Callout || self.program.atom(id).is_unique
            }
            _ => self.kind(owner).class().is_some(),
        };
        if !has_members {
            return self.evaluate_builtin_method(owner, node);
        }
        match self.find_attribute(owner, node.number() as u32)? {
            Member::Method(function) => self.call_with_nodes(function, owner, nodes),
            member => {
                let function = self.get_member(owner, member)?;
                self.call_with_nodes(function, Value::UNSET, nodes)
            }
        }
    }

    #[inline(never)]
    fn evaluate_builtin_method(&mut self, owner: Value, node: &Node) -> Step {
        let (name, nodes, kind) = (node.number() as u32, &node.children[1..], self.kind(owner));
        if let ([generator @ Node { op: Op::Generator, .. }], Some(name)) = (nodes, Name::find(name))
            && self.adds_items(owner, name)
        {
            self.change(owner)?;
            let listing = self.comprehend(generator, Goal::AddedTo(owner))?;
            self.heap.recycle(listing.items);
            return Ok(Value::NONE);
        }
        let (mut arguments, mut keywords) = (Arguments::new(), Keywords::new());
        if kind == Kind::Scalar {
            arguments.extend([node.argument, owner]);
        }
        self.evaluate_arguments(nodes, &mut arguments, &mut keywords)?;
        match Name::find(name) {
            _ if kind == Kind::Scalar => {
                self.call_out(self.program.known(Known::CallMethod), &arguments, &keywords)
            }
            Some(name) => self.call_method(owner, name, &arguments, &keywords),
            None => self.fall_back("it calls a method of a container that is not compiled"),
        }
    }

    pub fn call(&mut self, function: Value, arguments: &[Value], keywords: &[Keyword]) -> Step {
        let Some(callee) = self.find_simple(function, arguments.len()).filter(|_| keywords.is_empty()) else {
            return self.call_any(function, arguments, keywords);
        };
        let frame = self.push_frame(callee)?;
        self.run.stack[frame + 1..]
            .iter_mut()
            .zip(arguments)
            .for_each(|(local, &argument)| *local = argument);
        self.enter(callee, frame)
    }

    #[inline(never)]
    fn call_any(&mut self, function: Value, arguments: &[Value], keywords: &[Keyword]) -> Step {
        match (function, self.kind(function), self.items(function)) {
            (Value::Atom(atom), ..) => match self.find_callee(atom)? {
                Callee::Function(number) => {
                    self.call_function(number as usize, Value::UNSET, arguments, keywords)
                }
                Callee::Builtin(builtin) => self.call_builtin(builtin, arguments, keywords),
                Callee::Event => self.record_event(atom, arguments, keywords),
                Callee::Callout => self.call_out(atom, arguments, keywords),
            },
            (_, Kind::Closure, &[Value::Int(number), ..]) => {
                self.call_function(number as usize, function, arguments, keywords)
            }
            (_, Kind::Method, &[Value::Text(name), owner]) => {
                self.call_method(owner, Name::find(name).expect("the method is known"), arguments, keywords)
            }
            (_, Kind::Method, &[function, owner]) => {
                let arguments: Arguments = [owner].iter().chain(arguments).copied().collect();
                self.call(function, &arguments, keywords)
            }
            _ => self.raise(),
        }
    }

    /// `closure` is unset unless the function is a local one.
    fn call_function(
        &mut self,
        number: usize,
        closure: Value,
        arguments: &[Value],
        keywords: &[Keyword],
    ) -> Step {
        let function = &self.program.functions[number];
        let (given, rest) = arguments.split_at(arguments.len().min(function.positional));
        let frame = self.push_frame(function)?;
        self.run.stack[frame] = self.items(closure).get(1).copied().unwrap_or_default();
        self.run.stack[frame + 1..][..given.len()].copy_from_slice(given);
        if function.has_star {
            self.run.stack[frame + 1 + function.parameters.len()] = self.heap.add_slice(Kind::Tuple, rest);
        } else if !rest.is_empty() {
            return self.raise();
        }
        let mut others = Vec::new();
        for &(name, value) in keywords {
            match function.parameters.iter().position(|&(parameter, _)| parameter == name) {
                Some(position) if position >= given.len() => self.run.stack[frame + 1 + position] = value,
                None if function.has_keywords => others.extend([name, value]),
                _ => return self.raise(),
            }
        }
        if function.has_keywords {
            let position = 1 + function.parameters.len() + usize::from(function.has_star);
            self.run.stack[frame + position] = self.heap.add(Kind::Dict, others);
        }
        for index in (2..self.items(closure).len()).step_by(2) {
            let (position, default) =
                (self.items(closure)[index].bits() as u32 as usize, self.items(closure)[index + 1]);
            if self.run.stack[frame + position] == Value::UNSET {
                self.run.stack[frame + position] = default;
            }
        }
        for (position, &(_, default)) in function.parameters.iter().enumerate().skip(given.len()) {
            match (self.run.stack[frame + 1 + position], default) {
                (Value::UNSET, Value::UNSET) => return self.raise(),
                (Value::UNSET, _) => self.run.stack[frame + 1 + position] = default,
                _ => {}
            }
        }
        self.enter(function, frame)
    }

    fn record_event(&mut self, function: u32, arguments: &[Value], keywords: &[Keyword]) -> Step {
        for &argument in arguments.iter().chain(keywords.iter().map(|(_, value)| value)) {
            self.freeze(argument, Some(0), 0)?;
            self.hash(argument, 0)?;
        }
        let event = self.call_out(function, arguments, keywords)?;
        self.note_effect();
        self.run.events.push(event);
        Ok(Value::NONE)
    }

    pub fn call_known(&mut self, known: Known, arguments: &[Value]) -> Step {
        self.call_out(self.program.known(known), arguments, &[])
    }

    pub fn call_out(&mut self, function: u32, arguments: &[Value], keywords: &[Keyword]) -> Step {
        let (mut named, mut call) = (Arguments::new(), Arguments::new());
        for &(name, value) in keywords {
            named.extend([name, self.freeze(value, None, 0)?]);
        }
        let named = if named.is_empty() { Value::NONE } else { self.find_or_draft(Kind::Tuple, &mut named) };
        call.extend([Value::Atom(function), named]);
        for &argument in arguments {
            // An iterator stays one, since `str` or `len` would show the difference from a tuple.
            call.push(match self.kind(argument) {
                Kind::Iterator => {
                    let items = self.collect(Kind::Tuple, argument)?;
                    let items = self.freeze(items, None, 0)?;
                    self.find_or_draft(Kind::Iterator, &mut [items])
                }
                _ => self.freeze(argument, None, 0)?,
            });
        }
        let call = self.find_or_draft(Kind::Tuple, &mut call);
        let result = self.ask(self.program.callouts.get(&call), Question::Callout(call))?;
        Ok(self.copy_constant(result))
    }
}
