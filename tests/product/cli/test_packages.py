"""A user's file may belong to a package, and a file that needs no package is imported without it."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from dscheck.cli.loading import load
from dscheck.common.errors import DscheckError
from dscheck.common.jobs import Sources, temporary_imports
from dscheck.common.mappings import load_mapping
from dscheck.recording import load_workload_class, resolve_system
from dscheck.simulation.execution.workloads import find_workload
from support.command import dscheck

MODEL = """
from dscheck import Model, action, always, require, var
{imports}

class Shop(Model):
    sold: int = var(0)

    @action
    def sell(self) -> None:
        {local}
        require(self.sold <= STOCK)
        self.sold += 1

    @always
    def never_oversold(self) -> bool:
        return self.sold <= 1
"""
PACKAGE = {"shop/__init__.py": "", "shop/limits.py": "STOCK = 1"}
RELATIVE, ABSOLUTE = "from .limits import STOCK", "from shop.limits import STOCK"
NEEDS_LAZY_IMPORTS = pytest.mark.skipif(sys.version_info < (3, 15), reason="needs lazy imports")

Write = Callable[[dict[str, str]], None]


def model(imports: str, local: str = "") -> str:
    return MODEL.format(imports=imports, local=local)


@pytest.fixture
def write(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Write]:
    def write(files: dict[str, str]) -> None:
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text, "utf-8")

    monkeypatch.chdir(tmp_path)
    with temporary_imports(tmp_path):
        yield write


def assert_violated(*arguments: object) -> None:
    result = dscheck(*arguments)
    assert (result.exit_code, "never_oversold" in result.output) == (1, True), result.output


LAYOUTS = {
    "relative": ("shop/model.py", RELATIVE, PACKAGE),
    "absolute": ("shop/model.py", ABSOLUTE, PACKAGE),
    "named like its package": ("shop/shop.py", ABSOLUTE, PACKAGE),
    "imported by its package": (
        "shop/model.py",
        RELATIVE,
        {**PACKAGE, "shop/__init__.py": "from .model import Shop"},
    ),
    "subpackage": ("shop/specs/model.py", "from ..limits import STOCK", PACKAGE),
    "namespace": (
        "shop/specs/model.py",
        "from .near import STOCK",
        {"shop/specs/near.py": "from ..limits import STOCK", "shop/limits.py": "STOCK = 1"},
    ),
    "src": (
        "src/shop/model.py",
        "from .near import STOCK",
        {"src/__init__.py": "", "src/shop/near.py": ABSOLUTE, "src/shop/limits.py": "STOCK = 1"},
    ),
    "through a neighbour": ("shop/model.py", "from near import STOCK", {**PACKAGE, "shop/near.py": ABSOLUTE}),
    "beside a library's name": (
        "shop/model.py",
        f"from sched import scheduler\n{RELATIVE}",
        {**PACKAGE, "shop/sched.py": ""},
    ),
    "named like a library": (
        "json/model.py",
        RELATIVE,
        {"json/__init__.py": "", "json/limits.py": "STOCK = 1"},
    ),
}


@pytest.mark.sampled(9)
@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_model_imports_from_its_package(write: Write, layout: str) -> None:
    file, imports, others = LAYOUTS[layout]
    write({**others, file: model(imports)})
    cls = load(f"./{file}")
    assert sys.modules[cls.__module__].STOCK == 1
    assert load(file.removeprefix("src/").removesuffix(".py").replace("/", ".") + ":Shop") is cls


@pytest.mark.slow
@pytest.mark.parametrize("local", [RELATIVE, ABSOLUTE])
def test_a_method_imports_from_the_package(write: Write, local: str) -> None:
    write(
        {**PACKAGE, "shop/model.py": model("", local), "shop/limits.py": "from .model import Shop\nSTOCK = 1"}
    )
    assert_violated("explore", "shop.model")
    assert sys.modules["shop.limits"].Shop is load("shop.model")


@pytest.mark.slow
def test_a_file_that_needs_no_package_is_imported_alone(write: Write) -> None:
    write(
        {
            **PACKAGE,
            "shop/__init__.py": "raise SystemExit",
            "shop/alone.py": model("from limits import STOCK"),
        }
    )
    assert load("./shop/alone.py").__module__ == "alone"


@pytest.mark.slow
def test_an_edited_file_is_imported_again(write: Write) -> None:
    write({**PACKAGE, "shop/model.py": model(RELATIVE)})
    assert load("shop.model").__name__ == "Shop"
    write({"shop/model.py": model(RELATIVE).replace("Shop", "Market")})
    assert load("shop.model").__name__ == "Market"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"shop/model.py": model("from .missing import STOCK")}, "line 3: .* No module named 'shop.missing'"),
        ({"shop/model.py": model("import shop")}, "line 3: .* No module named 'shop'"),
        (
            {"shop/model.py": model(RELATIVE), "shop/__init__.py": "\n1 / 0"},
            r"__init__.py, line 2: .*ZeroDivision",
        ),
        ({}, "no such module in this folder"),
    ],
)
def test_a_failed_import_is_reported_with_its_place(
    write: Write, files: dict[str, str], message: str
) -> None:
    write(files)
    result = dscheck("explore", "shop.model")
    assert result.exit_code == (4 if files else 2)
    assert re.search(message, " ".join(result.output.split())), result.output


@pytest.mark.slow
def test_another_machine_gets_the_package(write: Write, tmp_path: Path) -> None:
    write({**PACKAGE, "shop/specs/model.py": model("from ..limits import STOCK")})
    with temporary_imports(tmp_path):
        sources = Sources.read(load("shop.specs.model"))
    with sources.unpack() as (root, file), temporary_imports(root):
        assert_violated("explore", file)
        assert Path(sys.modules["shop.limits"].__file__ or "").is_relative_to(root)


OTHERS = f"""
from dscheck.specifications import REFUSED, Specification
from dscheck.recording import load_workload_class, resolve_system
{RELATIVE}

class Stock(Specification):
    name, functions = "stock", ("count",)

    def initial(self):
        return STOCK

    def step(self, state, call):
        return state if call.returned(state) else REFUSED

class Buying(load_workload_class("cas")):
    def act(self, client): ...

class Till(resolve_system("sqlite")[0]): ...

def read(record): ...
"""


@pytest.mark.slow
@pytest.mark.parametrize("file", ["./shop/parts.py", "shop.parts"])
def test_types_mappings_systems_and_workloads_can_be_in_a_package(write: Write, file: str) -> None:
    history = [{"process": 0, "type": kind, "f": "count", "value": 2} for kind in ("invoke", "ok")]
    write({**PACKAGE, "shop/parts.py": OTHERS, "run.jsonl": "\n".join(map(json.dumps, history))})
    assert dscheck("verify", "run.jsonl", "--model", f"{file}:Stock").exit_code == 1
    assert load_mapping(f"{file}:read").__name__ == "read"
    assert resolve_system(f"{file}:Till")[0].__name__ == "Till"
    assert load_workload_class(file) is find_workload(file).workload_class


@pytest.mark.slow
def test_a_search_of_a_package_is_resumed_and_replayed(write: Write, tmp_path: Path) -> None:
    write({**PACKAGE, "shop/model.py": model(RELATIVE)})
    with temporary_imports(tmp_path):
        assert dscheck("explore", "shop.model", "--checkpoint", "saved", "--states", 1).exit_code == 3
    with temporary_imports(tmp_path):
        assert_violated("explore", "./shop/model.py", "--checkpoint", "saved", "--json", "result.json")
    assert_violated("replay", "result.json")


WITH_ENUM = """
from enum import Enum
from dscheck import Model, action, always, var
import shop.checks

class Stock(Enum):
    LEFT = 0
    OVERSOLD = 1

class Shop(Model):
    stock = var(Stock.LEFT)

    @action
    def sell(self):
        self.stock = Stock.OVERSOLD

    @always
    def never_oversold(self):
        return not shop.checks.is_oversold(self.stock)
"""


@pytest.mark.slow
@pytest.mark.parametrize(("first", "later"), [("import shop.model", "pass"), ("", "import shop.model")])
def test_a_module_that_imports_the_file_back_gets_the_same_classes(
    write, tmp_path, monkeypatch, first, later
):
    checks = f"{first}\ndef is_oversold(stock):\n    {later}\n    return stock is shop.model.Stock.OVERSOLD"
    write({**PACKAGE, "shop/model.py": WITH_ENUM, "shop/checks.py": checks})
    monkeypatch.syspath_prepend(tmp_path)
    assert_violated("explore", "./shop/model.py")


@pytest.mark.sampled(3)
@pytest.mark.parametrize("is_importable", [True, False])
@pytest.mark.parametrize("is_lazy", [False, pytest.param(True, marks=NEEDS_LAZY_IMPORTS)])
def test_a_module_that_is_imported_late_gets_the_same_classes(
    write, tmp_path, monkeypatch, is_lazy, is_importable
):
    checks = "import shop.model\ndef is_oversold(stock): return stock is shop.model.Stock.OVERSOLD"
    late = WITH_ENUM.replace("import shop.checks", "").replace("return", "import shop.checks; return")
    text = WITH_ENUM.replace("import shop", "lazy import shop") if is_lazy else late
    write({**PACKAGE, "shop/model.py": text, "shop/checks.py": checks})
    if is_importable:
        monkeypatch.syspath_prepend(tmp_path)
    assert_violated("explore", "./shop/model.py")


@pytest.mark.slow
@pytest.mark.parametrize("statement", [RELATIVE, ABSOLUTE])
@pytest.mark.parametrize("caught", ["ImportError", ""])
def test_a_fallback_is_not_taken_if_the_package_has_the_module(write, statement, caught):
    write({**PACKAGE, "shop/model.py": model(f"try: {statement}\nexcept {caught}: STOCK = 0")})
    assert_violated("explore", "./shop/model.py")


GUARDED = f"try: {RELATIVE}\nexcept ImportError: STOCK = 0"
BROKEN = {**PACKAGE, "shop/__init__.py": "import absent_library"}
REFUSAL = r"py would use its fallback, since its package shop fails: .*\.py, line 1: .*'absent_library'"


@pytest.mark.sampled(3)
@pytest.mark.parametrize("broken", ["shop/__init__.py", "shop/limits.py"])
@pytest.mark.parametrize(("statement", "is_importable"), [(RELATIVE, False), (ABSOLUTE, True)])
def test_a_fallback_for_a_failed_package_is_refused(
    write, tmp_path, monkeypatch, broken, statement, is_importable
):
    text = model(GUARDED.replace(RELATIVE, statement))
    write({**PACKAGE, broken: "import absent_library", "shop/model.py": text})
    if is_importable:
        monkeypatch.syspath_prepend(tmp_path)
    for _ in range(2):  # the first import must leave no module for the second
        with pytest.raises(DscheckError, match=REFUSAL) as raised:
            load("./shop/model.py")
        assert f"{broken}, line 1" in str(raised.value)


@pytest.mark.slow
@pytest.mark.parametrize("statement", ["from .absent import STOCK", "import absent_library"])
def test_a_fallback_for_an_absent_module_is_taken(write, statement):
    write({**PACKAGE, "shop/model.py": model(GUARDED.replace(RELATIVE, statement))})
    assert dscheck("explore", "./shop/model.py").exit_code == 0


@pytest.mark.slow
def test_an_error_of_the_file_itself_is_not_blamed_on_its_package(write):
    write({**PACKAGE, "shop/model.py": f"{GUARDED}\n1 / 0"})
    with pytest.raises(DscheckError, match=r"^\S*model.py, line 3: cannot be imported: ZeroDivisionError"):
        load("./shop/model.py")


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", ["explore {}", "verify run.jsonl --mapping {}", "verify run.jsonl --model {}", "record {}"]
)
def test_each_kind_of_file_is_refused_with_its_fallback(write, command):
    call = {"process": 0, "type": "invoke", "f": "read", "value": None}
    write({**BROKEN, "shop/mine.py": GUARDED, "run.jsonl": json.dumps(call)})
    result = dscheck(*command.format("./shop/mine.py").split())
    assert result.exit_code == 4, result.output
    assert re.search(REFUSAL, " ".join(result.stderr.split()))
