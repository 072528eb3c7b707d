//! The syntax of compiled functions, which `checker/rules/compiler/lowering.py` produces.

use super::value::Value;

/// Declares an enum whose variants Python refers to by name.
macro_rules! named {
    ($(#[$meta:meta])* $name:ident { $($(#[$inner:meta])* $variant:ident $(= $text:literal)?,)* }) => {
        $(#[$meta])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum $name { $($(#[$inner])* $variant,)* }

        impl $name {
            pub const ALL: &[($name, &str)] = &[$(($name::$variant, named!(@text $variant $($text)?)),)*];
        }
    };
    (@text $variant:ident) => { stringify!($variant) };
    (@text $variant:ident $text:literal) => { $text };
}

pub fn find_named<T: Copy>(all: &[(T, &str)], name: &str) -> Option<T> {
    all.iter().find(|(_, text)| *text == name).map(|(variant, _)| *variant)
}

named! {
    /// The comments give a node's argument in parentheses, and then its children. The operators are named as
    /// in Python's `ast`, and have their operands as children.
    Op {
        /// (value)
        Constant,
        /// (position in the frame); also a target
        Local,
        /// (position in the frame); a target that a generator or closure reads
        Captured,
        /// (position in the frame) a constant with the number of enclosing frames to go up
        Outer,
        /// (name) object; also a target
        Attribute,
        /// object, index; also a target
        Item,
        /// object, start, stop, step; also a target
        Slice,
        /// function, arguments
        Call,
        /// (name) object, arguments
        CallMethod,
        /// iterable; only among arguments, items and targets
        Star,
        /// (name) value; only among arguments. Without a name, the value is a dict, as in `f(**value)`.
        Keyword,
        /// (number of the function) the position of a parameter and its default, alternating
        Lambda,
        /// (class) fields
        Record,
        /// items; also a target
        Tuple,
        List,
        Set,
        /// each a `Star`, or a `Tuple` of key and value
        Dict,
        /// the first clause: `For`, whose body is a `For`, an `If` or a `Yield`
        ListOf,
        SetOf,
        DictOf,
        Generator,
        /// item
        Yield,
        /// (position in the frame) value; for a temporary
        Bind,
        /// (position in the frame) value
        Walrus,
        /// value, classes; a frequent call
        IsInstance,
        /// value; as for a sequence pattern
        IsSequence,
        /// an operator; as in `a += b`
        InPlace,
        Not, USub, UAdd, Invert, And, Or,
        Add, Sub, Mult, Div, FloorDiv, Mod, Pow, LShift, RShift, BitOr, BitXor, BitAnd,
        Eq, NotEq, Lt, LtE, Gt, GtE, Is, IsNot, In, NotIn,
        /// condition, then, else; a statement or an expression
        If,
        /// statements
        Block,
        /// value, targets
        Assign,
        /// target
        Delete,
        /// target, iterable, body, else
        For,
        /// condition, body, else
        While,
        /// body, which must not fail a guard
        Try,
        /// value
        Return,
        Break,
        Continue,
        /// (reason)
        Unsupported,
    }
}

named! {
    /// The names that the interpreter recognises: methods, keywords of built-in functions, and attributes of
    /// messages.
    Name {
        Add = "add", Append = "append", AppendLeft = "appendleft", Clear = "clear", Copy = "copy",
        Count = "count", Difference = "difference", DifferenceUpdate = "difference_update",
        Discard = "discard", Extend = "extend", ExtendLeft = "extendleft", Rotate = "rotate",
        SymmetricDifferenceUpdate = "symmetric_difference_update",
        Get = "get", Index = "index", Insert = "insert",
        Intersection = "intersection", IntersectionUpdate = "intersection_update", IsDisjoint = "isdisjoint",
        IsSubset = "issubset", IsSuperset = "issuperset", Items = "items", Keys = "keys", Pop = "pop",
        PopItem = "popitem", PopLeft = "popleft", Remove = "remove", Reverse = "reverse",
        SetDefault = "setdefault", Sort = "sort", SymmetricDifference = "symmetric_difference",
        Union = "union", Update = "update", Values = "values",
        Elements = "elements", Subtract = "subtract", Total = "total",
        Default = "default", Key = "key", Repeat = "repeat", Start = "start", Strict = "strict",
        Dst = "dst", IsAnonymous = "_is_anonymous", Kind = "kind", Src = "src",
    }
}

named! {
    Builtin {
        Abs, All, Any, Before, Bool, Chain, ChainFromIterable, Choose, Combinations, Copy, Counter, Deepcopy,
        DefaultDict, Deque, Dict, Each, Enumerate, Filter, FromKeys, FrozenSet, GetAttr, HasAttr, Identity,
        InFlight, Int, IsInstance, Iter, Len, List, Map, Max, Min, Next, Pairwise, Permutations, Product,
        Range, Replace, ReplaceInTuple, Require, Reversed, Send, Set, Sorted, Sum, Tuple, Type, Zip,
    }
}

named! {
    /// The atoms that the interpreter needs: classes, and functions for callouts.
    Known {
        NoneType, Bool, Int, Str, Tuple, List, Deque, Dict, Set, FrozenSet, Range,
        /// (name of an `Op`, operands)
        Operate,
        /// (name, object, arguments)
        CallMethod,
        /// (class, second argument of `isinstance`)
        IsSubclass,
        /// (class of records, name)
        LacksAttribute,
        Len,
        Abs,
        /// Lists the items of an immutable value, such as a string.
        Iterate,
        /// (sender, receiver, message): the message as `send` puts it into the network.
        Address,
        /// (arguments of `in_flight`): their selection; see `network`.
        Select,
        /// (message in the network): the copy that a method gets.
        Unseal,
    }
}

impl Name {
    /// A program's first texts are these names, and then those of the operations.
    pub fn text(self) -> Value {
        Value::Text(self as u32)
    }

    pub fn find(text: u32) -> Option<Name> {
        Name::ALL.get(text as usize).map(|(name, _)| *name)
    }
}

impl Op {
    pub fn text(self) -> Value {
        Value::Text((Name::ALL.len() + self as usize) as u32)
    }
}

#[derive(Clone)]
pub struct Node {
    pub op: Op,
    pub argument: Value,
    /// Python's number for a line of a file.
    pub location: u32,
    pub children: Box<[Node]>,
}

impl Node {
    /// Returns an argument that is a position, or the number of a name or function.
    #[inline]
    pub fn number(&self) -> usize {
        self.argument.bits() as u32 as usize
    }
}

/// Its frame has the position of the enclosing frame, the parameters, `*args`, `**keywords`, and the other
/// locals.
#[derive(Clone)]
pub struct Function {
    /// Their names, which are unset if they are positional-only, and their defaults.
    pub parameters: Vec<(Value, Value)>,
    /// The number of those that are not keyword-only.
    pub positional: usize,
    pub has_star: bool,
    pub has_keywords: bool,
    pub frame_size: usize,
    pub body: Node,
}
