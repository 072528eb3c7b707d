"""The difference between two formatted values, as assignments to the parts that have changed.

>>> format_change("op", "Op(key='k', acks=[1])", "Op(key='k', acks=[1, 2])")
'op.acks += [2]'
>>> format_change("rows", "[{'a': 1}, {'a': 2}]", "[{'a': 1}, {'a': 3}]")
"rows[1]['a']: 2 => 3"

The values are Python source text, so that a stored trace needs no model. Other text is shown whole.
"""

import ast
import re
from collections.abc import Iterable, Mapping


def format_change(variable: str, before: str, after: str) -> str:
    if added := format_addition(before, after):
        return f"{variable} {added}"
    return _format_changed_parts(variable, before, after) or f"{variable}: {before} => {after}"


def _format_changed_parts(variable: str, before: str, after: str) -> str | None:
    """Return None if the values differ in their form, or in so many parts that the whole is clearer."""
    if before == after or before[-1:] not in (")", "]", "}") or before[-1:] != after[-1:]:
        return None
    old, new = _parse(before), _parse(after)
    match old, new:
        case ast.Dict(), ast.Dict() if None not in (*old.keys, *new.keys):  # None stands for `**other`
            entries, later = (
                dict(zip(_list_sources(text, node.keys), _list_sources(text, node.values), strict=True))
                for text, node in ((before, old), (after, new))
            )
            keeps_order = [key for key in entries if key in later] == [key for key in later if key in entries]
            return format_entry_changes(variable, entries, later) if keeps_order else None
        case ast.Call(args=[]), ast.Call(args=[]) if ast.dump(old.func) == ast.dump(new.func):
            fields, later = _list_fields(variable, before, old), _list_fields(variable, after, new)
            if list(fields) == list(later):
                return _format_replaced(list(fields), list(fields.values()), list(later.values()))
            return _format_assignments(fields, later) or None  # an object has gained or lost an attribute
        case (ast.List(was), ast.List(now)) | (ast.Tuple(was), ast.Tuple(now)):
            return _format_items(variable, _list_sources(before, was), _list_sources(after, now))
        case ast.Set(), ast.Set():
            return _format_members(variable, _list_sources(before, old.elts), _list_sources(after, new.elts))
    return None


def _list_fields(variable: str, text: str, call: ast.Call) -> dict[str, str]:
    values = _list_sources(text, (keyword.value for keyword in call.keywords))
    return {f"{variable}.{keyword.arg}": value for keyword, value in zip(call.keywords, values, strict=True)}


def _format_replaced(names: list[str], old: list[str], new: list[str]) -> str | None:
    changed = [(name, a, b) for name, a, b in zip(names, old, new, strict=True) if a != b]
    if len(changed) < len(names):
        return "; ".join(format_change(*change) for change in changed)
    if len(changed) == 1:
        return _format_changed_parts(*changed[0])
    text = "; ".join(format_change(*change) for change in changed)
    return text if _is_shorter(text, old, new) else None


def _is_shorter(text: str, old: list[str], new: list[str]) -> bool:
    return len(text) < sum(map(len, (*old, *new)))


def _format_items(variable: str, old: list[str], new: list[str]) -> str | None:
    if len(old) == len(new):
        text = _format_replaced([f"{variable}[{i}]" for i in range(len(old))], old, new)
        may_be_shifted = sum(a != b for a, b in zip(old, new, strict=True)) > max(1, len(old) // 2)
        return None if may_be_shifted and not _is_shorter(text or "", old, new) else text
    shorter, longer = sorted((old, new), key=len)
    index = next((i for i, item in enumerate(shorter) if item != longer[i]), len(shorter))
    if len(shorter) < 2 or longer[:index] + longer[index + 1 :] != shorter:
        return None
    if longer is old:
        return f"del {variable}[{index}], which was {old[index]}"
    return f"{variable}.insert({index}, {new[index]})"


def _format_members(variable: str, old: list[str], new: list[str]) -> str | None:
    kept = set(old) & set(new)
    if len(kept) < 2:
        return None
    changes = {"-=": [x for x in old if x not in kept], "|=": [x for x in new if x not in kept]}
    return "; ".join(f"{variable} {sign} {{{', '.join(parts)}}}" for sign, parts in changes.items() if parts)


def format_addition(before: str, after: str) -> str | None:
    """Return a pure addition as an augmented assignment. Otherwise, or if a set cannot be parsed, return
    None.

        before    after        result
        'ab'      'abc'        += 'c'
        (1,)      (1, 2)       += (2,)
        [1]       [1, 2, 3]    += [2, 3]
        {1, 3}    {1, 2, 3}    |= {2}
        ()        (1,)         None, since the old value is empty
    """
    opening, closing = before[:1], before[-1:]
    if len(before) <= 2 or len(after) <= len(before) or (opening, closing) != (after[0], after[-1]):
        return None
    match opening:
        case "'" | '"' if after.startswith(before[:-1]):
            return f"+= {opening}{after[len(before) - 1 :]}"
        case "(" | "[" if after.startswith(prefix := f"{before[:-1].removesuffix(',')}, "):
            added = after.removeprefix(prefix)[:-1]
            # One added item needs a trailing comma in a tuple. A ", " may also be inside that item.
            is_single = ", " not in added or len(_split_elements(f"[{added}]")) == 1
            return f"+= {opening}{added}{',' if is_single and opening == '(' else ''}{closing}"
        case "{":
            parts = _split_elements(before)
            new_parts = [part for part in _split_elements(after) if part not in parts]
            # The lengths add up only if every old member is still there.
            if parts and len(_split_elements(after)) == len(parts) + len(new_parts):
                return f"|= {{{', '.join(new_parts)}}}"
    return None


def format_entry_changes(variable: str, old: Mapping[str, str], new: Mapping[str, str]) -> str:
    return _format_assignments(*({f"{variable}[{key}]": one[key] for key in one} for one in (old, new)))


def _format_assignments(old: Mapping[str, str], new: Mapping[str, str]) -> str:
    """The keys are targets, such as ``rows['a']``."""
    parts = [f"del {target}" for target in old if target not in new]
    for target, value in new.items():
        if target not in old:
            parts.append(f"{target} = {value}")
        elif old[target] != value:
            parts.append(format_change(target, old[target], value))
    return "; ".join(parts)


def _parse(text: str) -> ast.expr | None:
    # The text of a class is no expression. A name of the same length keeps the offsets.
    text = re.sub(r"<class '[\w.]+'>", lambda match: "c" * len(match[0].encode()), text)
    try:
        return ast.parse(text, mode="eval").body
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return None


def _split_elements(text: str) -> list[str]:
    """Return the source text of each element of a list or set; empty for any other text."""
    value = _parse(text)
    return _list_sources(text, value.elts) if isinstance(value, ast.List | ast.Set) else []


def _list_sources(text: str, nodes: Iterable[ast.expr | None]) -> list[str]:
    """Return the source text of each node of a one-line text. The offsets of `ast` count UTF-8 bytes."""
    encoded = text.encode()
    return [encoded[node.col_offset : node.end_col_offset].decode() for node in nodes if node]
