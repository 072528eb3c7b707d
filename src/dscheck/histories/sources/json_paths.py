"""Find the records in a JSON value by a path of field names, such as "data.spans".

>>> export = {"data": [{"spans": [{"op": "get"}]}, {"spans": [{"op": "put"}]}, {"errors": 1}]}
>>> list_record_paths(export)
['data', 'data.spans']
>>> find_items(export, "data.spans")
([{'op': 'get'}, {'op': 'put'}], 1)

A path passes through lists: where it meets one, it continues in every item.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any, Final

_MAX_DEPTH: Final = 8
_SAMPLE_ITEMS: Final = 100


def find_items(value: Any, path: str) -> tuple[list[Any], int]:
    """Return the items at a path, and the number of values on the way that lack the next field.

    A field's own name may contain dots. For the path "a.b.c", an object is searched for the field "a.b.c",
    then for "a.b", and then for "a". A list at the end of the path supplies its items, and null none.
    """
    items: list[Any] = []
    lacking = 0
    pending = [(value, path)]  # a stack of values, each with the rest of the path
    while pending:
        value, path = pending.pop()
        if not path:
            if isinstance(value, list | tuple):
                items += value
            elif value is not None:
                items.append(value)
        elif isinstance(value, list | tuple):
            pending += [(item, path) for item in reversed(value)]
        else:
            name = path if isinstance(value, dict) else ""
            while name and name not in value:  # find the longest prefix of the path that is a field
                name = name.rpartition(".")[0]
            if name:
                pending.append((value[name], path[len(name) + 1 :]))
            else:
                lacking += 1
    return items, lacking


def iter_fields(owner: Mapping[str, Any], path: str, prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the fields with their paths. The objects on the way to `path` are replaced by their fields.

    >>> dict(iter_fields({"took": 3, "hits": {"total": 0, "hits": []}}, "hits.hits"))
    {'took': 3, 'hits.total': 0, 'hits.hits': []}
    """
    for name, value in owner.items():
        if type(value) is dict and path.startswith(f"{prefix}{name}."):
            yield from iter_fields(value, path, f"{prefix}{name}.")
        else:
            yield f"{prefix}{name}", value


def list_record_paths(value: Any) -> list[str]:
    """Return the paths of the lists of objects in a value, outermost first. Long lists are sampled."""
    paths: list[str] = []
    # breadth first: the values at the current depth, by their path
    level: dict[str, list[Any]] = {"": value if isinstance(value, list) else [value]}
    for _ in range(_MAX_DEPTH):
        deeper: dict[str, list[Any]] = defaultdict(list)
        for prefix, owners in level.items():
            for owner in owners[:_SAMPLE_ITEMS]:
                if not isinstance(owner, dict):
                    continue
                for name, field in owner.items():
                    if isinstance(field, dict):
                        deeper[f"{prefix}{name}."].append(field)
                    elif isinstance(field, list) and field and isinstance(field[0], dict):
                        deeper[f"{prefix}{name}."] += field[:_SAMPLE_ITEMS]
                        paths.append(f"{prefix}{name}")
        level = deeper
    return list(dict.fromkeys(paths))
