"""Every example in the README and the docs runs and prints the documented output.

* Python blocks are executed in order, in one namespace per document. A block whose first line is `# name.py`
  is also saved under that name, for later commands.
* In console blocks, each `$ dscheck ...`, `$ pytest ...` and `$ go ...` is run in the document's own folder,
  and its output is compared. `...` matches anything, and measured numbers (times, memory, rates) may differ.
  `$ echo $?` shows the exit code. Other commands (installing, building) are tested by .ci/run.
* A block with a file name after its language is only saved under that name; a diff block patches the file.
* Other blocks are not checked. pictures.py describes the comments from which pictures are made.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
from annotationlib import get_annotations
from difflib import ndiff
from functools import cache
from importlib import import_module
from pathlib import Path
from runpy import run_path
from types import FunctionType

import pytest

from dscheck.checker.catalogue import model_class, names
from manual.markdown_examples import (
    Session,
    apply_diff,
    find_modules_in,
    importing_from,
    matches_output,
    normalise_output,
    parse_blocks,
    parse_commands,
)
from manual.pictures import ASSETS, Picture, list_blocks_and_pictures, parse_pictures, prepare
from support.command import dscheck
from support.source_tree import PACKAGE, ROOT, list_files

DOCUMENTS = [ROOT / "README.md", *list_files(".md", "docs")]
QUICK = ("README", "first-history", "history-format", "networks-and-faults")
NEED_SERVERS = ("aimed-faults", "first-server", "handlers", "your-own-server")


def make_case(document: Path):
    marks = [] if document.stem in QUICK else [pytest.mark.slow]
    if document.stem in NEED_SERVERS:
        marks = [pytest.mark.exhaustive]
    return pytest.param(document, id=str(document.relative_to(ROOT)), marks=marks)


@pytest.mark.parametrize("document", [make_case(document) for document in DOCUMENTS])
def test_examples_are_true(
    document: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    if re.search(r"\$ dscheck (crash |simulate |record .*--simulate)", document.read_text("utf-8")):
        request.getfixturevalue("needs_supervisor")
        monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)  # for `python3`
    if "\nimport redis\n" in document.read_text("utf-8"):
        pytest.importorskip("redis")
        if shutil.which("redis-server") is None:
            pytest.skip("Redis is not installed")
    if "$ go " in document.read_text("utf-8"):
        monkeypatch.setenv("PATH", f"{os.environ['PATH']}{os.pathsep}/usr/local/go/bin")
        if shutil.which("go") is None:
            pytest.skip("Go is not installed")
    for name in find_modules_in(tmp_path.parent):  # an earlier test's lock.py would hide the document's
        monkeypatch.delitem(sys.modules, name)
    with importing_from(tmp_path):
        session = Session(document, tmp_path)
        for part in list_blocks_and_pictures(document):
            if isinstance(part, Picture):
                assert_picture_is_current(part, session)
                continue
            for command, printed in session.run_block(part):
                location = f"{document.relative_to(ROOT)}:{part.line}: {command.line}"
                assert_output_matches(command.output, printed, location)


def assert_picture_is_current(picture: Picture, session: Session) -> None:
    """A screenshot depends on the browser and its fonts, so it is enough that its page gets written."""
    if picture.get("example"):  # its commands take minutes, and the example has tests of its own
        assert (ROOT / "examples" / picture.get("example")).is_dir()
        return
    file = prepare(picture, session)
    if picture.name.endswith(".svg"):
        is_current = file.read_text("utf-8") == (ASSETS / picture.name).read_text("utf-8")
        assert is_current, f"run `python docs/generator/redraw.py {session.document.relative_to(ROOT)}`"


def assert_output_matches(shown: str, printed: str, location: str) -> None:
    difference = "\n".join(ndiff(normalise_output(shown).split("\n"), normalise_output(printed).split("\n")))
    assert matches_output(shown, printed), f"{location}\n{difference}"


def test_wildcards_and_measurements() -> None:
    shown = "holds   1,568 states, ... 0.31 s\n...\n12 MB\n"
    assert matches_output(shown, "holds 1,568 states, depth 9, 1.2 ms\nmany\nlines\n 900 kB")
    assert not matches_output("with version 0.3.0: dscheck", "with version 0.4.0: dscheck")
    assert not matches_output(shown, "holds 1,569 states, depth 9, 1.2 ms\nmany\nlines\n900 kB")


def test_diff_blocks_patch_files() -> None:
    diff = " one\n-two\n+2\n\n@@\n four\n+five\n"
    assert apply_diff("one\ntwo\n\nthree\nfour\n", diff) == "one\n2\n\nthree\nfour\nfive\n"
    with pytest.raises(AssertionError, match="found 0 matches of"):
        apply_diff("one\n", diff)


def test_the_diffs_for_extending_dscheck_apply() -> None:
    """Each names its file in a line that begins with `---`. The first is for a file that the page creates."""
    blocks = parse_blocks(ROOT / "docs/design/extending.md")
    diffs = "".join(block.text for block in blocks if block.language == "diff")
    parts = re.findall(r"^--- (\S+)\n(?:@@.*\n)?((?:(?!--- ).*\n)+)", diffs, re.MULTILINE)[1:]
    assert len(parts) > 10
    for name, diff in parts:
        text = (ROOT / name).read_text("utf-8")
        assert apply_diff(text, diff) != text, name


def test_readme_is_short_and_has_the_main_examples() -> None:
    """It shows a counterexample diagram, a check of a history, and a model."""
    text = (ROOT / "README.md").read_text("utf-8")
    readme_blocks = list(parse_blocks(ROOT / "README.md"))
    command_lines = [
        c.line for block in readme_blocks if block.language == "console" for c in parse_commands(block)
    ]
    assert "](docs/assets/" in text
    assert any(line.startswith("dscheck verify") for line in command_lines)
    assert any("(Model):" in block.text for block in readme_blocks if block.language == "python")
    assert len(text.splitlines()) <= 150


def test_the_checkout_has_the_history_of_the_readme() -> None:
    [block] = [block for block in parse_blocks(ROOT / "README.md") if block.name == "history.edn"]
    assert block.text == (ROOT / "history.edn").read_text("utf-8")


def test_each_picture_has_one_source_and_is_shown_and_small() -> None:
    files = sorted(file.name for file in ASSETS.iterdir() if file.suffix != ".css")
    assert sorted(picture.name for page in DOCUMENTS for picture in parse_pictures(page)) == files
    all_text = "\n".join(page.read_text("utf-8") for page in DOCUMENTS)
    assert set(re.findall(r"assets/([\w-]+\.\w+)[)\"]", all_text)) == set(files)
    assert [name for name in files if (ASSETS / name).stat().st_size > 80_000] == []


def test_the_skill_stays_short() -> None:
    """An assistant loads all of it into its context."""
    assert len((PACKAGE / "cli" / "SKILL.md").read_text("utf-8").split()) <= 2_000


def test_the_lists_of_what_is_left_out_are_current() -> None:
    generator = run_path(str(ROOT / "docs" / "generator" / "left_out.py"))
    for page, text in generator["render"]().items():
        assert page.read_text("utf-8") == text, generator["__doc__"]


def test_the_table_of_workloads_is_current() -> None:
    generator = run_path(str(ROOT / "docs" / "generator" / "workloads.py"))
    assert generator["render"]() + "\n" in generator["PAGE"].read_text("utf-8"), generator["__doc__"]


def test_the_index_links_to_every_page() -> None:
    linked = re.findall(r"\]\(([\w/-]+\.md)", (ROOT / "docs/index.md").read_text("utf-8"))
    assert {ROOT / "docs" / name for name in ["index.md", *linked]} == set(list_files(".md", "docs"))


def read_prose(page: Path) -> str:
    return re.sub(r"^ *```.*?^ *```", "", page.read_text("utf-8"), flags=re.MULTILINE | re.DOTALL)


@cache
def list_anchors(page: Path) -> set[str]:
    """Return the anchors of a page's headings, and of the Python names that it renders."""
    prose = read_prose(page)
    if generator := {"command-line.md": "options.py", "json.md": "json_fields.py"}.get(page.name):
        prose += run_path(str(ROOT / "docs" / "generator" / generator))["render"]()
    headings = re.findall(r"^#+ (.*)", prose, re.MULTILINE)
    anchors = {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}
    return anchors | set(re.findall(r"^::: (\S+)", prose, re.MULTILINE))


def is_link_broken(page: Path, link: str) -> bool:
    file, _, anchor = link.partition("#")
    target = (page.parent / file).resolve() if file else page
    if target.parent.parent == ROOT / "docs" / "catalogue" and target.stem in names():
        return False  # the site generates a page for each model
    return not target.exists() or bool(anchor and anchor not in list_anchors(target))


@pytest.mark.slow
def test_links_lead_to_existing_pages_and_headings() -> None:
    broken = [
        f"{page.relative_to(ROOT)}: {link}"
        for page in [ROOT / "CONTRIBUTING.md", *DOCUMENTS]
        for link in re.findall(r"\]\((?!https?:)([^\s)]+)\)", read_prose(page))
        if is_link_broken(page, link)
    ]
    assert not broken, "\n".join(broken)


@pytest.mark.slow
def test_pages_that_the_source_names_exist() -> None:
    files = [*list_files(".py", "src", "benchmarks"), *list_files(".rs", "engine")]
    broken = [
        f"{file.relative_to(ROOT)}: {link}"
        for file in files
        for link in re.findall(r"\bdocs/[\w/-]+\.md(?:#[\w-]+)?", file.read_text("utf-8"))
        if is_link_broken(ROOT / "README.md", link)
    ]
    assert not broken, "\n".join(broken)


@pytest.mark.slow
def test_glossary_commands_show_violations() -> None:
    text = (ROOT / "docs/reference/glossary.md").read_text("utf-8")
    command_lines = re.findall(r"`dscheck (\w+ [^`]+)`", text)
    assert command_lines
    assert [line for line in command_lines if dscheck(*line.split()).exit_code != 1] == []


def test_paths_in_the_page_on_development_exist() -> None:
    text = (ROOT / "docs/design/development.md").read_text("utf-8")
    paths = re.findall(r"`([a-z_]+/[a-z_/.]*)`", text)
    assert paths
    assert [path for path in paths if not (ROOT / path).exists() and not (PACKAGE / path).exists()] == []


PUBLIC_MODULES = (
    "dscheck",
    "dscheck.models",
    "dscheck.recording",
    "dscheck.services",
    "dscheck.specifications",
    "dscheck.testing",
)
IMPORT = re.compile(r"^\s*from (dscheck[\w.]*) import (\([^)]*\)|.*)", re.MULTILINE)


def list_imports(text: str) -> list[tuple[str, str]]:
    """Return (module, name) for each name that a page or a source file imports from dscheck."""
    return [
        (module, name)
        for module, names in IMPORT.findall(text)
        for name in re.findall(r"(?:^|[(,])\s*(\w+)", names.partition("#")[0])
    ]


def list_public_names() -> set[tuple[str, str]]:
    return {(module, name) for module in PUBLIC_MODULES for name in import_module(module).__all__}


def test_reference_has_every_public_name_and_no_other() -> None:
    """The site renders their docstrings, in the order of these pages."""
    text = "".join((ROOT / f"docs/reference/{page}.md").read_text("utf-8") for page in ("python", "services"))
    assert set(re.findall(r"^::: ([\w.]+)\.(\w+)$", text, re.MULTILINE)) == list_public_names()


@pytest.mark.slow
def test_the_annotations_of_every_public_name_can_be_read() -> None:
    """Otherwise `inspect.signature` raises NameError in a user's program, or in a library that it uses."""
    unreadable = set()
    for module, name in list_public_names():
        value = getattr(import_module(module), name)
        classes = [cls for cls in getattr(value, "__mro__", ()) if cls.__module__.startswith("dscheck")]
        members = [one for cls in classes for key, one in vars(cls).items() if not re.match("_[^_]", key)]
        for definition in (value, *classes, *(getattr(one, "fget", one) for one in members)):
            if isinstance(definition, type | FunctionType):
                try:
                    get_annotations(definition)
                except NameError:
                    unreadable.add(definition.__module__)
    assert not unreadable, "these modules need `from __future__ import annotations`"


@pytest.mark.slow
def test_every_public_name_exists_and_is_known_to_type_checkers() -> None:
    for module, name in list_public_names():
        package = import_module(module)
        assert hasattr(package, name)
        assert name in {imported for _, imported in list_imports(Path(package.__file__).read_text("utf-8"))}


@pytest.mark.slow
def test_examples_and_models_import_only_public_names() -> None:
    """A reader copies them, and only public names are promised to keep working."""
    public = list_public_names()
    internal = [
        f"{file.relative_to(ROOT)}: {module}.{name}"
        for file in [*DOCUMENTS, *PACKAGE.glob("models/[!_]*/*.py"), *ROOT.glob("examples/*.py")]
        for module, name in list_imports(file.read_text("utf-8"))
        if (module, name) not in public and not module.startswith("dscheck.models.")
        if file.parent.name != "design"  # those pages are for maintainers
    ]
    assert not internal, "\n".join(internal)


NAMED = re.compile(r"`dscheck explore ([a-z_]+) --mutant (\w+)`")


def test_mutants_that_are_named_exist() -> None:
    """Commands in tables are not run here. The catalogue's tests check that each mutant is caught."""
    named = {pair for path in DOCUMENTS for pair in NAMED.findall(path.read_text("utf-8"))}
    assert len(named) > 40
    existing = {(name, mutant.__name__) for name in names() for mutant in model_class(name).mutants}
    assert named <= existing


@pytest.mark.slow
def test_each_fallacy_causes_a_violation_unless_its_assumption_holds() -> None:
    text = (ROOT / "docs" / "catalogue" / "by-topic.md").read_text("utf-8")
    rows = re.findall(r"`dscheck (explore .*)` \| `(--.*)` \|", text)
    assert len(rows) == 8
    for command, assumption_flags in rows:
        assert dscheck(*command.split()).exit_code == 1, command
        assert dscheck(*command.split(), *assumption_flags.split()).exit_code == 0, command
