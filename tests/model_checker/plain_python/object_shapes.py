"""The classes and containers of the models that object_generator.py writes.

Each model has one class `Item`. `bump` changes the number that `read` returns, and `link` can refer to
anything. A *holder* is a container of items or of constants.
"""

from __future__ import annotations

from typing import NamedTuple


def write_item(
    head: str = "class Item:",
    init: str = "self.n = n",
    bump: str = "self.n = 1 - self.n",
    read: str = "return self.n",
    rest: str = "",
    parameters: str = "n",
) -> str:
    methods = [
        f"def __init__(self, {parameters}):\n        {init}\n        self.link = None" if init else "",
        f"def bump(self):\n        {bump}",
        f"def read(self):\n        {read}",
        rest,
    ]
    return head + "".join(f"\n\n    {method}" for method in methods if method)


def write_subclass(base: str, init: str, bump: str, read: str) -> str:
    """`copy` and `deepcopy` call the class with the arguments of its base, and without `n`."""
    init = f"super().__init__(*args)\n        if n is not None: {init}"
    return write_item(f"class Item({base}):", init, bump, f"return {read}", parameters="*args, n=None")


_THROW = "\n\n\ndef throw(error):\n    with suppress(Item): raise error"
_FIELDS = "class Item:\n    n: int\n    link: object = field(default=None, compare=False)"
_ADD = "def add(self, amount=1):\n        self.n = (self.n + amount) % 2"
_CLOSURE = """def flip():
            nonlocal n
            n = 1 - n

        self.flip, self.get = flip, lambda: n"""
_EQUAL_BY_NAME = """def __eq__(self, other):
        return isinstance(other, Item) and self.name == other.name

    def __hash__(self):
        return hash(self.name)"""
_LOCKED = {"bump": "with self.lock: self.n = 1 - self.n", "read": "with self.lock: return self.n"}

HASHABLE_ITEMS = {
    "plain": write_item(),
    "hashable": write_item(init="self.name = self.n = n", rest=_EQUAL_BY_NAME),
    "slots": write_item('class Item:\n    __slots__ = ("n", "link")'),
    "dataclass without eq": write_item(f"@dataclass(eq=False)\n{_FIELDS}", init=""),
    "exception": write_subclass(
        "Exception", "self.args = (n,)", "self.args = (1 - self.read(),)", "self.args[0]"
    ),
    "raised exception": write_subclass("Exception", "self.n = n; throw(self)", "self.n ^= 1", "self.n")
    + _THROW,
    # The cached step stays 1. Without the cache, the number would never be 2.
    "cached_property": write_item(
        bump="self.n = (self.n + self.step) % 3",
        rest="@cached_property\n    def step(self):\n        return self.n + 1",
    ),
    "logger": write_item(
        init='self.n, self.log = n, getLogger("item")', bump='self.log.debug("bump"); self.n = 1 - self.n'
    ),
    "Lock": write_item(init="self.n, self.lock = n, Lock()", **_LOCKED),
    "RLock": write_item(init="self.n, self.lock = n, RLock()", **_LOCKED),
    "bound method": write_item(init="self.n, self.call = n, self.add", bump="self.call()", rest=_ADD),
    "partial": write_item(init="self.n, self.call = n, partial(self.add, 1)", bump="self.call()", rest=_ADD),
    "closure": write_item(init=_CLOSURE, bump="self.flip()", read="return self.get()"),
}
ITEMS = HASHABLE_ITEMS | {
    "dataclass": write_item(f"@dataclass\n{_FIELDS}", init=""),
    "dict": write_subclass("dict", 'self["n"] = n', 'self["n"] ^= 1', 'self["n"]'),
    "list": write_subclass("list", "self.append(n)", "self[0] ^= 1", "self[0]"),
    "set": write_subclass("set", "self.update(range(n))", "self ^= {0}", "len(self)"),
    "OrderedDict": write_subclass(
        "OrderedDict", "self[n] = self[1 - n] = 0", "self.move_to_end(self.read())", "next(iter(self))"
    ),
    "deque": write_subclass("deque", "super().__init__([n, 1 - n], 2)", "self.append(self[0])", "self[0]"),
}

CHAIN = """\
class Chain:
    def __init__(self, values):
        self.root = Link(None)
        self.root.previous = self.root.next = self.root
        for value in values:
            self.append(value)

    def append(self, value):
        link = Link(value, self.root.previous, self.root)
        link.previous.next = link.next.previous = link

    def popleft(self):
        link = self.root.next
        link.previous.next, link.next.previous = link.next, link.previous
        return link.value

    def __iter__(self):
        link = self.root
        while (link := link.next) is not self.root:
            yield link.value

    def __len__(self):
        return sum(1 for _ in self)"""

CLASSES = {
    "Shelf": "class Shelf:\n    def __init__(self, part):\n        self.part = part",
    "Box": "@dataclass\nclass Box:\n    part: object",
    "Row": "class Row(list):\n    pass",
    "Index": "class Index(dict):\n    pass",
    "Group": "class Group(set):\n    pass",
    "Chain": CHAIN,
}
"""A model has those that it names."""

LINKS = (
    "@dataclass\nclass Link:\n    value: object\n    previous: object = None\n    next: object = None",
    "class Link:\n    def __init__(self, value, previous=None, next=None):\n"
    "        self.value, self.previous, self.next = value, previous, next",
)
"""The two classes of which a `Chain` may consist."""


class Form(NamedTuple):
    """The code for one kind of holder `{h}`, with a value `{v}` and a key `{k}`."""

    annotation: str
    initial: str
    put: str
    gets: tuple[str, ...]
    """Expressions for one of the values."""
    pop: str = ""
    values: str = "{h}"
    can_get: str = "len({h})"
    remove: str = ""
    subclass: str = ""


_BY_KEY = {"put": "{h}[{k}] = {v}", "values": "{h}.values()", "can_get": "{k} in {h}"}

FORMS = {
    "single": Form("{v}", "{v}", "{h} = {v}", ("{h}",), values="[{h}]", can_get=""),
    "list": Form(
        "list[{v}]",
        "[{v}]",
        "{h}.append({v})",
        ("{h}[0]", "{h}[-1]", "choose({h})"),
        pop="{h}.pop(0)",
        remove="{h}.remove({v})",
        subclass="Row",
    ),
    "tuple": Form("tuple[{v}, ...]", "({v},)", "{h} += ({v},)", ("{h}[0]", "{h}[-1]")),
    "dict": Form(
        "dict[str, {v}]", "dict(a={v})", gets=("{h}[{k}]",), pop="{h}.pop({k})", subclass="Index", **_BY_KEY
    ),
    "table": Form("dict[Key, {v}]", "dict(a={v}, b={v})", gets=("{h}[{k}]",), **_BY_KEY),
    "chain": Form("Chain", "Chain([{v}])", "{h}.append({v})", ("next(iter({h}))",), pop="{h}.popleft()"),
    "set": Form("set[{v}]", "{{{v}}}", "{h}.add({v})", (), remove="{h}.remove({v})", subclass="Group"),
    "keys": Form(
        "dict[{v}, int]",
        "{{{v}: 0}}",
        "{h}[{v}] = 0",
        ("next(iter({h}))",),
        pop="{h}.popitem()[0]",
        remove="del {h}[{v}]",
        subclass="Index",
    ),
}
HASHING_FORMS = ("set", "keys")
