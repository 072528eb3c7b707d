"""The tables of fields that the site adds to docs/reference/json.md, from the schemas in docs/schemas/.

A schema with a `title` gets its own section, to which other tables link. The fields of any other object stand
in its parent's table, as `parent.field`. Adjacent fields with the same type and description share a row.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from functools import cache
from itertools import groupby
from pathlib import Path
from typing import Any, Final

Schema = dict[str, Any]

FOLDER: Final = Path(__file__).parents[1] / "schemas"
_LEGEND: Final = (
    "In the tables, `[T]` is a list of T, `{T}` maps names to T, and `T?` may be `null`. "
    "`a.b` is the field `b` of `a`, or of each item of `a`, and `*` is any name."
)


def render() -> str:
    """Return a section for each command in alphabetical order, after one for the shared parts."""
    parts = [_LEGEND]
    for file, schema in sorted(load_schemas().items(), key=lambda item: item[1].get("title", "")):
        parts += [f"## {schema.get('title', 'Shared parts')}", _introduce(file, schema)]
        for _, part in walk(schema, file):
            if "title" in part:
                heading = [] if part is schema else [f"### {part['title']}", get_description(part)]
                parts += [*heading, _render(part)]
    return "\n\n".join(filter(None, parts))


def _introduce(file: str, schema: Schema) -> str:
    text = f"{get_description(schema)} The JSON Schema is [{file}](../schemas/{file})."
    output = get_element(schema) or schema
    if "properties" in output:
        text += f" The field `schema` is `{output['properties']['schema']['const']}`."
    if "allOf" in output:
        text += f" The output also has the fields of {' and '.join(map(_spell_type, output['allOf']))}."
    return text


@cache
def load_schemas() -> dict[str, Schema]:
    """Return the schemas by file name. Each reference in them names its file."""
    texts = {file.name: file.read_text("utf-8") for file in sorted(FOLDER.glob("*.schema.json"))}
    return {name: json.loads(text.replace('"$ref": "#', f'"$ref": "{name}#')) for name, text in texts.items()}


def resolve(schema: Schema) -> Schema:
    """Return what a schema refers to, or the first of its alternatives, or else itself."""
    if "anyOf" in schema:
        return resolve(schema["anyOf"][0])
    if "$ref" not in schema:
        return schema
    file, _, pointer = schema["$ref"].partition("#/$defs/")
    return load_schemas()[file]["$defs"][pointer] if pointer else load_schemas()[file]


def walk(schema: Schema, path: str) -> Iterator[tuple[str, Schema]]:
    """Yield a schema and those nested in it, each with its path. References are not followed."""
    yield path, schema
    for name, part in (*schema.get("properties", {}).items(), *schema.get("$defs", {}).items()):
        yield from walk(part, f"{path}.{name}")
    if (element := get_element(schema)) is not None:
        yield from walk(element, path)


def get_element(schema: Schema) -> Schema | None:
    """Return the schema of a list's items or a map's values."""
    return schema.get("items", schema.get("additionalProperties"))


def get_description(field: Schema) -> str:
    return str(field.get("description") or resolve(field).get("description", ""))


def _render(schema: Schema) -> str:
    fields = list(_list_fields(get_element(schema) or schema, ""))
    if not fields:
        return ""
    rows = ((name, _spell_type(field), get_description(field)) for name, field in fields)
    tables = [_format_table(("field", "type", "meaning"), rows)]
    for name, field in fields:
        if "oneOf" in field:
            values = ((value["const"], value["description"]) for value in field["oneOf"])
            tables.append(_format_table((f"`{name}`", "meaning"), values))
    return "\n\n".join(tables)


def _list_fields(schema: Schema, prefix: str) -> Iterator[tuple[str, Schema]]:
    for name, field in schema.get("properties", {}).items():
        if "const" in field:  # `schema`, which the introduction has
            continue
        yield prefix + name, field
        inner = get_element(field) or field
        if "title" not in inner:
            step = ".*." if "additionalProperties" in field else "."
            yield from _list_fields(inner, prefix + name + step)


def _spell_type(field: Schema) -> str:
    """Return a type such as `integer?`, `[string]` or `{number}`, with links to other tables."""
    schema = resolve(field)
    types = schema.get("type", "string" if "oneOf" in schema else "any")
    types = [types] if isinstance(types, str) else types
    mark = "?" if "null" in types or {"type": "null"} in field.get("anyOf", ()) else ""
    if "title" in schema:
        return f"[{schema['title']}](#{schema['title'].lower()}){mark}"
    if "enum" in schema:
        return ", ".join(f"`{value}`" for value in schema["enum"])
    if (element := get_element(schema)) is None:
        return f"{types[0]}{mark}"
    return (rf"\[{_spell_type(element)}\]" if "items" in schema else f"{{{_spell_type(element)}}}") + mark


def _format_table(header: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    lines = [f"| {' | '.join(header)} |", "|---" * len(header) + "|"]
    for (parent, *cells), group in groupby(rows, lambda row: (row[0].rpartition(".")[0], *row[1:])):
        first, *others = (row[0] for row in group)
        names = ", ".join(f"`{name}`" for name in (first, *(other.removeprefix(parent) for other in others)))
        lines.append(f"| {' | '.join([names, *cells])} |")
    return "\n".join(lines)
