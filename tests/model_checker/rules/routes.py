"""Small projects in which a model reaches one function, `depot.wire.f`, by many routes."""

from textwrap import indent
from typing import NamedTuple


class Route(NamedTuple):
    callee: str
    top: str = "import depot.wire"
    """Code of the model's module."""
    member: str = "pass"
    setup: str = "pass"
    before: str = "pass"
    """A statement of the step."""
    parameter: str = ""


WIRE = """
import dataclasses, enum, functools

class Codec:
    def run(self, x): return f(x)
    @staticmethod
    def static(x): return f(x)
    @property
    def getter(self): return f
    def __call__(self, x): return f(x)

class Meta(type):
    def run(cls, x): return f(x)

class Table(metaclass=Meta): pass

class Plugin: pass

class Default(Plugin):
    def run(self, x): return f(x)

class Mode(enum.Enum):
    ONLY = 1
    def run(self, x): return f(x)

@dataclasses.dataclass(frozen=True)
class Record:
    def run(self, x): return f(x)

@dataclasses.dataclass
class Options:
    record: Record = dataclasses.field(default_factory=Record)

def logged(function):
    @functools.wraps(function)
    def wrapper(x): return function(x)
    return wrapper

def make(): return Record()

def __getattr__(name):
    if name == "computed": return f
    raise AttributeError(name)

codec = Codec()
decorated, dispatched = logged(f), functools.singledispatch(f)
HANDLERS, KEYS = {"a": [f]}, {f: 1}
"""
ROUTES = {
    "from": Route("f", "from depot.wire import f"),
    "from as": Route("g", "from depot.wire import f as g"),
    "module": Route("wire.f", "from depot import wire"),
    "module as": Route("w.f", "import depot.wire as w"),
    "package": Route("depot.wire.f"),
    "object": Route("codec.run", "from depot.wire import codec"),
    "callable object": Route("codec", "from depot.wire import codec"),
    "property": Route("codec.getter", "from depot.wire import codec"),
    "bound method": Route("run", "import depot.wire; run = depot.wire.codec.run"),
    "static method": Route("Codec.static", "from depot.wire import Codec"),
    "metaclass": Route("Table.run", "from depot.wire import Table"),
    "subclass": Route("Plugin.__subclasses__()[0]().run", "from depot.wire import Plugin"),
    "default factory": Route("Options().record.run", "from depot.wire import Options"),
    "decorator": Route("decorated", "from depot.wire import decorated"),
    "singledispatch": Route("dispatched", "from depot.wire import dispatched"),
    "partial": Route("g", "import depot.wire, functools; g = functools.partial(depot.wire.f)"),
    "dict": Route("HANDLERS['a'][0]", "from depot.wire import HANDLERS"),
    "key": Route("[*KEYS][0]", "from depot.wire import KEYS"),
    "namespace": Route("n.g", "import depot.wire, types; n = types.SimpleNamespace(g=depot.wire.f)"),
    "library object": Route("n.g", "import depot.wire, argparse; n = argparse.Namespace(g=depot.wire.f)"),
    "weak reference": Route("ref()", "import depot.wire, weakref; ref = weakref.ref(depot.wire.f)"),
    "default": Route("g", "import depot.wire\ndef g(x, h=depot.wire.f): return h(x)"),
    "closure": Route("g", "import depot.wire\ng = (lambda m: lambda x: m.f(x))(depot.wire)"),
    "module argument": Route("g(depot.wire)", "import depot.wire\ndef g(m): return m.f"),
    "module in a list": Route("MODULES[0].f", "import depot.wire; MODULES = [depot.wire]"),
    "module's getattr": Route("depot.wire.computed"),
    "getattr": Route("getattr(depot.wire, 'f')"),
    "getattr of self": Route("getattr(self, 'g')", "from depot.wire import f", "def g(self, x): return f(x)"),
    "vars": Route("depot.wire.__dict__['f']"),
    "globals": Route("globals()['f']", "from depot.wire import f"),
    "eval": Route("eval('f')", "from depot.wire import f"),
    "sys.modules": Route("sys.modules['depot.wire'].f", "import depot.wire, sys"),
    "import_module": Route("importlib.import_module('depot.wire').f", "import importlib"),
    "computed import": Route("importlib.import_module('DEPOT.WIRE'.lower()).f", "import importlib"),
    "inner import": Route("g", before="from depot.wire import f as g"),
    "late import": Route("depot.wire.f", "", before="import depot.wire"),
    "late from": Route("wire.f", "", before="from depot import wire"),
    "late relative": Route("find()", "from depot.late import find"),
    "class attribute": Route("self.wire.f", member="wire = depot.wire"),
    "attribute": Route("self.g", setup="self.g = depot.wire.f"),
    "lambda of setup": Route("self.g", "from depot.wire import f", setup="self.g = lambda x: f(x)"),
    "factory": Route("self.made.run", "from depot.wire import make", setup="self.made = make()"),
    "declared value": Route("self.held.run", member="held: object = var(depot.wire.Record())"),
    "assigned value": Route("self.held", member="held: object = var(None)", setup="self.held = depot.wire.f"),
    "enum argument": Route("mode.run", parameter=", mode: 'depot.wire.Mode'"),
    "node": Route(
        "s.run",
        "from depot.wire import f\nclass Server(Node):\n    def run(self, x): return f(x)",
        setup="self.make(Server, 1, 's')",
        parameter=", s: Server",
    ),
}
MODEL = """
from dscheck import Model, Node, action, always, process, require, var
{route.top}

class Depot(Model):
    items: list[int] = var([1, 2])
    ticks: int = var(0)
    kept: object = var(None)
    failed: bool = var(False)
    {route.member}

    def setup(self):
        {route.setup}

    @{decorator}
    def step(self{route.parameter}):
        {route.before}
{body}

    @always
    def never_fails(self):
        return not self.failed
"""


def write_project(folder, route, source, body):
    """Return the model's file. `source` defines `f`, and in the step's `body`, `F` stands for the route."""
    package = folder / "depot"  # a namespace package
    package.mkdir(parents=True)
    (package / "wire.py").write_text(source + WIRE)
    (package / "late.py").write_text("def find():\n    from .wire import f\n    return f\n")
    body = indent(body.replace("F(", f"{route.callee}("), " " * 8)
    text = MODEL.format(route=route, body=body, decorator="process" if "yield" in body else "action")
    (folder / "model.py").write_text(text)
    return folder / "model.py"
