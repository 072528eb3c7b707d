"""Write the lines of a draft mapping that build the argument and the result of a key-value store's call.

Both are dicts, and each `Statement` puts one field of the record into one of them:

    result = {}
    if function in ("get", "put") and (cell := record.get("etag")) not in (None, ""):
        result["version"] = parse_tag(cell)
"""

from collections.abc import Iterable, Iterator

from dscheck.histories.mappings.draft.expressions import FieldAccess, format_comment, quote_all
from dscheck.histories.mappings.draft.guesses import Guesses, Statement, Store


def iter_store_argument(guesses: Guesses, fields: FieldAccess, store: Store) -> Iterator[str]:
    """Yield the code that builds the argument of a store's call.

    A `list` is not assumed to read all keys at one instant, unless the log has revisions.
    """
    yield "argument = {}"
    if source := guesses.arguments.get("put"):
        yield from ('if function == "put":', f'    argument["value"] = {fields.write_value(source)}')
    if store.creating:
        yield f"if {fields.write_text(guesses.roles['function'])} in {quote_all(store.creating)}:"
        yield '    argument["if_absent"] = True'
    if "list" in guesses.function_names.values() and "revision" not in store.fields:
        yield from ('if function == "list":', '    argument["atomic"] = False')
    yield from _iter_statements(
        fields, (statement for statement in store.statements if _is_of_argument(guesses, statement))
    )


def iter_store_result(guesses: Guesses, fields: FieldAccess, store: Store) -> Iterator[str]:
    yield "result = {}"
    if source := guesses.results.get("get"):
        yield from ('if function == "get":', f'    result["value"] = {fields.write_value(source)}')
    if "head" in guesses.function_names.values():
        yield 'if function == "head":'
        yield '    result["exists"] = True  # unless the outcome is that nothing was found'
    yield from _iter_statements(
        fields, (statement for statement in store.statements if not _is_of_argument(guesses, statement))
    )


def _is_of_argument(guesses: Guesses, statement: Statement) -> bool:
    """Return whether a statement goes with the code for the argument, and not with that for the result.

    A statement without code is left for the user to fill in. It goes with the argument only if calls have
    records of their own and these have the field, since the code for the result never sees those records.
    """
    if statement.code:
        return statement.code.startswith("argument")
    return "event" in guesses.roles and bool(statement.field.share_filled(guesses.call_rows))


def _iter_statements(fields: FieldAccess, statements: Iterable[Statement]) -> Iterator[str]:
    for field, functions, code, question in statements:
        if question:
            yield from format_comment(f"To answer: {question}")
        blanks = quote_all(dict.fromkeys([None, "", *field.blanks]))
        is_filled = f"(cell := {fields.write_access(field)}) not in {blanks}"
        yield f"if function in {quote_all(functions)} and {is_filled}:"
        yield f"    {code or 'pass  # fill in: argument[...] = cell, or result[...] = cell'}"
