"""The words that recognise a user's headers, commands and errors are listed only in `common/lexicon/`."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from itertools import pairwise

import pytest

from dscheck.common.lexicon import words
from dscheck.common.lexicon.commands import STORE_COMMANDS
from dscheck.common.lexicon.times import UNIT_WORDS
from dscheck.histories.column_roles import ROLES
from support.source_tree import PACKAGE, format_location, parse_file

RECOGNISERS = [
    "histories/formats/columns/**/*.py",
    "histories/unused_columns/*.py",
    "histories/mappings/**/*.py",
    "histories/not_found.py",
    "histories/capture/option*.py",
    "histories/capture/conditional_calls.py",
    "trace_validation/inputs/*.py",
    "testing/concurrency/objects/*.py",
    "testing/scheduling/introspection.py",
]
OWN_NAMES = {*ROLES, "id", "if_version", *STORE_COMMANDS, "delete_prefix", *UNIT_WORDS}
"""The names of dscheck's own roles, functions of a store and units, which any code may list."""
MAX_ADDED = 5
"""The most words that code may add to a list of the lexicon, or remove from it."""
EXEMPT = {
    "common/dates.py": 1,  # weekdays
    "histories/tables/cells.py": 1,  # former names
    "histories/formats/columns/inference/missed_roles.py": 1,  # data types
    "histories/formats/columns/inference/schema.py": 1,  # dscheck's options
    "histories/formats/columns/key_value/versions.py": 1,  # HTTP's encodings
    "histories/column_roles.py": 3,  # former names; the syntax of `request.type` and `started_at`
    "histories/formats/columns/readers/json_rows.py": 6,  # the fields of other JSON formats
    "histories/formats/columns/readers/spans.py": 5,  # OpenTelemetry
    "histories/formats/columns/status/advice.py": 1,  # the meanings in the option `outcomes`
    "histories/tables/statuses.py": 1,  # the meanings in the option `outcomes`
    "histories/formats/columns/status/outcome_column.py": 2,  # dscheck's outcomes
    "histories/formats/columns/table.py": 1,  # former names
    "histories/unused_columns/clocks.py": 1,  # the syntax of a duration
    "histories/unused_columns/headers.py": 1,  # media types
    "histories/mappings/draft/queues.py": 1,  # the orders of a queue
    "histories/mappings/draft/results.py": 1,  # data types
    "histories/mappings/draft/sample.py": 1,  # cached properties
    "histories/mappings/draft/values.py": 1,  # the argument of a transfer
    "histories/mappings/draft/writing.py": 1,  # the imports of a draft
    "trace_validation/inputs/default_mapping.py": 5,  # the documented fields of a log for `follow`
    "trace_validation/inputs/events.py": 1,  # dscheck's faults
    "trace_validation/inputs/logs.py": 1,  # formats
    "trace_validation/inputs/shiviz.py": 1,  # ShiViz
    "testing/scheduling/introspection.py": 1,  # Python packages
    "testing/concurrency/objects/members.py": 2,  # the methods of standard classes
    "testing/concurrency/objects/object_graph.py": 2,  # Python packages
    "testing/concurrency/objects/result_fields.py": 1,  # Python classes
}
"""The number of lists in a file that belong to one fixed format, or that are no vocabulary of users."""


def list_words(node: ast.AST) -> list[str]:
    """Return the words that code lists as items, keys or arguments, between spaces, or as alternatives."""
    match node:
        case ast.Tuple(elts=items) | ast.List(elts=items) | ast.Set(elts=items) | ast.Dict(keys=items):
            found = [item.value for item in items if isinstance(item, ast.Constant)]
        case ast.Attribute(ast.Constant(str(text)), "split"):
            found = text.split()
        case ast.Call(ast.Name("word_set"), [ast.Constant(str(text))]):
            found = text.split()
        case ast.Call(args=arguments):
            found = [argument.value for argument in arguments if isinstance(argument, ast.Constant)]
        case ast.Constant(str(text)):
            found = re.split("[|()]", text) if "|" in text else []
        case _:
            return []
    return [word for word in found if isinstance(word, str) and re.fullmatch(r"[a-z][a-z_.?]*", word)]


def iter_word_lists(tree: ast.AST) -> Iterator[int]:
    """Yield the line of each list of three or more words, unless it only adjusts another list."""
    adjustments = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.BinOp) and isinstance(node.op, ast.BitOr | ast.Sub):
            adjustments.add(node.right)
        found = list_words(node)
        is_adjustment = node in adjustments and len(found) <= MAX_ADDED
        if len(found) >= 3 and not is_adjustment and not OWN_NAMES.issuperset(found):
            yield node.lineno


@pytest.mark.parametrize(
    ("code", "is_found"),
    [
        ('{"etag", "rev", "lsn"}', True),
        ('{"etag": 1, "rev": 2, "lsn": 3}', True),
        ('log.mark_commands("setnx", "setex", "getset")', True),
        ('"etag rev lsn".split()', True),
        ('word_set("etag rev lsn")', True),
        ('re.compile("time.?out|deadline|refused")', True),
        ('VERSION_WORDS | {"a", "b", "c", "d", "e", "f"}', True),
        ('VERSION_WORDS | {"epoch", "term", "ballot"}', False),
        ('("process", "function", "key")', False),
    ],
)
def test_a_list_of_words_is_recognised(code: str, is_found: bool) -> None:
    assert any(iter_word_lists(ast.parse(code))) == is_found


@pytest.mark.slow
@pytest.mark.parametrize("pattern", RECOGNISERS)
def test_no_list_of_words_is_outside_the_lexicon(pattern: str) -> None:
    paths = sorted(PACKAGE.glob(pattern))
    assert paths
    found = []
    for path in paths:
        lines = list(iter_word_lists(parse_file(path)))
        if len(lines) > EXEMPT.get(path.relative_to(PACKAGE).as_posix(), 0):
            found += [format_location(path, line) for line in lines]
    assert found == [], "use or extend a list in dscheck.common.lexicon"


def test_each_list_of_the_lexicon_says_what_it_means() -> None:
    undocumented = [
        format_location(path, node.lineno)
        for path in sorted(PACKAGE.glob("common/lexicon/*.py"))
        for node, following in pairwise([*parse_file(path).body, None])
        if isinstance(node, ast.AnnAssign)
        and not ast.unparse(node.target).startswith("_")
        and not isinstance(following, ast.Expr)
    ]
    assert undocumented == []


def test_names_and_cells_are_normalised() -> None:
    assert words.split_name("response.HTTPCode2") == ["response", "http", "code"]
    assert words.split_identifier("maxAge_log2") == ["max", "age", "log2"]
    assert words.normalise_name("If-None_Match") == "ifnonematch"
    assert [words.normalise_cell(cell) for cell in (" :OK", 200.0, True)] == ["ok", "200", "true"]
