"""Expand the short forms of a call of `versioned-kv`, and validate its fields.

>>> call = ParsedCall(Call("cas", {"key": "k", "if_value": 1, "value": 2}, False))
>>> call.function, call.result
('put', {'succeeded': False})
>>> expand_argument("cas", (1, 2), key="k")
{'if_value': 1, 'value': 2, 'key': 'k'}

docs/reference/versioned-kv.md defines all fields and short forms. The functions are:

    get, put, delete        read, write or remove a key; `cas` is a `put` that must have a condition
    range                   list the entries of several keys
    txn                     run the steps in `then` if all comparisons in `if` are true, or else `else`
    expire                  set a key's time to live (`ttl`)
    grant, renew, revoke    manage a lease, whose end deletes the keys that are attached to it
    compact                 discard the store revisions before `at`

A map is given as a dict or as `Fields`, and a list as a tuple.
"""

from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import same
from dscheck.specifications.numbers import is_number
from dscheck.specifications.specification import UNKNOWN, Call, format_literal
from dscheck.specifications.versioned_kv.maps import CONDITIONS, Fields

Map = dict[str, Any]

ENTRY_FIELDS: Final = ("value", "exists", "version", "created", "writes")
_SELECTION: Final = ("key", "keys", "prefix", "start", "end")
_ARGUMENTS: Final = {
    "get": ("key", "at"),
    "put": ("key", "value", *CONDITIONS, "ttl", "lease"),
    "delete": (*_SELECTION, *CONDITIONS),
    "range": (*_SELECTION, "limit", "at", "atomic"),
    "txn": ("if", "then", "else"),
    "expire": ("key", "ttl"),
    "grant": ("lease", "ttl"),
    "renew": ("lease", "ttl"),
    "revoke": ("lease",),
    "compact": ("at",),
}
"""The fields that the argument of each function may have."""
_REQUIRED: Final = {
    "get": "key",
    "put": "key",
    "expire": "key",
    "renew": "lease",
    "revoke": "lease",
    "compact": "at",
}
"""The field that it must have."""
_RESULTS: Final = {
    "get": (*ENTRY_FIELDS, "error"),
    "put": ("succeeded", "version", "previous", "error"),
    "delete": ("succeeded", "count", "previous"),
    "range": ("entries", "count", "more", "error"),
    "txn": ("succeeded", "results"),
    "expire": ("succeeded",),
    "grant": ("succeeded", "lease", "ttl"),
    "renew": ("succeeded",),
    "revoke": ("succeeded",),
    "compact": ("error",),
}
"""The fields that its result may have, besides `revision`."""
_REFUSABLE: Final = ("put", "delete", "expire", "renew", "revoke")
"""The functions whose result may be {"succeeded": "unknown"}."""
_NULL_MEANS_ABSENT: Final = ("previous", "if_value", "value")
"""In these fields, null means that the key is absent. Another null field counts as left out."""
_NOT_IN_STEPS: Final = {*CONDITIONS, "ttl", "revision", "error"}
"""The fields that neither the argument nor the result of a step of `txn` may have."""


class ParsedCall:
    """A call whose argument and result are maps. Creating one raises DscheckError if it is malformed."""

    def __init__(self, call: Call) -> None:
        self._fields: list[tuple[str, Any]] = []
        """Every (name, value) of the argument and the result, at every depth."""
        self.function = "put" if call.function == "cas" else call.function
        self.argument = self._parse_argument(self.function, expand_argument(call.function, call.argument))
        if call.function == "cas" and not is_conditional(self.argument):
            raise DscheckError("cas needs a condition, such as if_value")
        self.result: Map | None = None
        """None if the call has not returned, or if its reply leaves open whether it succeeded or was refused.
        """
        is_either = self.function in _REFUSABLE and _is_success_unknown(call.result)
        if call.result is not UNKNOWN and not is_either:
            self.result = self._parse_result(self.function, self.argument, call.result)

    def list_values(self, *names: str) -> list[Any]:
        return [value for name, value in self._fields if name in names and value is not None]

    def _parse_map(self, what: str, value: Any, allowed: tuple[str, ...]) -> Map:
        """Check the names and types of the fields, and drop the null ones. `what` names the map in errors."""
        parsed = {}
        for name, item in _require_map(what, value, allowed).items():
            if name not in allowed:
                raise DscheckError(f"{what} has no field {format_literal(name)}; it has {', '.join(allowed)}")
            if item is not None and (expected := _check_type(name, item)):
                raise DscheckError(f"in {what}, {name} must be {expected}, not {format_literal(item)}")
            if item is not None or name in _NULL_MEANS_ABSENT:
                parsed[name] = item
        self._fields += parsed.items()
        return parsed

    def _parse_argument(self, function: str, given: Map) -> Map:
        # A watch is a stream of changes, and a range with `"atomic": false` may read each key at another
        # moment. This class serves a specification in which each call is one atomic step.
        if function == "watch" or given.get("atomic") is False:
            raise DscheckError(
                f"this {function} does not take effect at one moment, so only the linearizability check of a "
                "history with the built-in versioned-kv supports it: use that, or leave the call out"
            )
        what = f"the argument of {function}"
        argument = self._parse_map(what, given, _ARGUMENTS[function])
        # A condition is about one key, so a conditional `delete` cannot select a range.
        required = "key" if is_conditional(argument) else _REQUIRED.get(function)
        if required and required not in argument:
            raise DscheckError(f"{what} needs the field {required}")
        selectors = [name for name in _SELECTION if name in argument]
        if function == "delete" and not selectors:
            raise DscheckError(f"{what} needs one of {', '.join(_SELECTION)}")
        if len(selectors) > 1 and selectors != ["start", "end"]:
            raise DscheckError(f"{what} can have only one of {', '.join(selectors)}")
        if function == "put" and "ttl" in argument and "lease" in argument:
            raise DscheckError(f"{what} can have only one of ttl, lease")
        if function == "txn":
            argument["if"] = [self._parse_comparison(comparison) for comparison in argument.get("if", ())]
            for branch in ("then", "else"):
                argument[branch] = [self._parse_step(step) for step in argument.get(branch, ())]
        return argument

    def _parse_comparison(self, given: Any) -> tuple[Any, str, str, Any]:
        """Return the key, the field, the relation and the operand."""
        comparison = self._parse_map("a comparison", given, ("key", "is", *ENTRY_FIELDS))
        names, relation = [name for name in ENTRY_FIELDS if name in comparison], comparison.get("is", "=")
        if "key" not in comparison or len(names) != 1:
            raise DscheckError(f"a comparison needs a key and one of {', '.join(ENTRY_FIELDS)}")
        relations = ("=", "!=") if names[0] in ("value", "exists") else ("=", "!=", "<", ">")
        if relation not in relations:
            raise DscheckError(f"{names[0]} is compared with {' or '.join(relations)}, not {relation!r}")
        return comparison["key"], names[0], relation, comparison[names[0]]

    def _parse_step(self, given: Any) -> tuple[str, Map]:
        step = _require_map("a step of txn", given)
        function = step.pop("f", None)
        if function not in ("get", "range", "put", "delete"):
            raise DscheckError(
                f"the f of a step must be get, range, put or delete, not {format_literal(function)}"
            )
        return function, _check_step(self._parse_argument(function, step))

    def _parse_result(self, function: str, argument: Map, given: Any) -> Map:
        """Return the result as a map, with `succeeded` filled in where it is implied.

        call                        given                 returned
        get                         5                     {"value": 5}
        get                         None                  {"exists": False}
        put                         "OK"                  {"succeeded": True}
        delete                      2                     {"count": 2}
        delete, with a condition    False                 {"succeeded": False}
        delete, without one         False                 {"count": 0}
        range                       ("a",)                {"entries": [{"key": "a"}]}
        """
        what = f"the result of {function}"
        result = self._parse_map(what, expand_result(function, given), (*_RESULTS[function], "revision"))
        if problem := _find_contradiction(function, argument, result):
            raise DscheckError(f"{what} {problem}")
        if function == "get":
            return _normalise_entry(result)
        if function == "delete" and not is_conditional(argument) and result.pop("succeeded", True) is False:
            result["count"] = 0  # without a condition, false means that there was nothing to delete
        # A result means success unless it says otherwise. A count implies nothing, because 0 may be a
        # refusal.
        if "succeeded" in _RESULTS[function] and not result.keys() & {"error", "count"}:
            result.setdefault("succeeded", True)
        if "previous" in result:
            result["previous"] = _normalise_entry(
                self._parse_map("previous", _wrap("value", result["previous"]), ENTRY_FIELDS)
            )
        if "entries" in result:
            result["entries"] = [self._parse_listed_entry(entry) for entry in result["entries"]]
        if "results" in result:
            # For a `txn`, `succeeded` says which of the two branches ran.
            steps = argument["then" if result["succeeded"] else "else"]
            if len(steps) != len(result["results"]):
                raise DscheckError(f"{what} needs as many results as there were steps: {len(steps)}")
            result["results"] = [
                _check_step(self._parse_result(name, step, step_result))
                for (name, step), step_result in zip(steps, result["results"], strict=True)
            ]
        return result

    def _parse_listed_entry(self, given: Any) -> Map:
        entry = self._parse_map("an entry", _wrap("key", given), ("key", *ENTRY_FIELDS))
        if "key" not in entry or _is_absent(entry):
            raise DscheckError("each entry of a range needs a key that exists")
        return entry


def expand_argument(function: str, argument: Any, key: Any = None) -> Map:
    if function == "cas" and not isinstance(argument, dict | Fields):
        if not isinstance(argument, tuple) or len(argument) != 2:
            raise DscheckError(f"cas needs [old, new] or a map, not {format_literal(argument)}")
        argument = {"if_value": argument[0], "value": argument[1]}
    expanded = {} if argument is None else _wrap("value", argument)
    if key is None:
        return expanded
    if expanded.get("key") is not None and not same(expanded["key"], key):
        raise DscheckError(
            f"{function} has two keys, {format_literal(key)} and {format_literal(expanded['key'])}"
        )
    return expanded | {"key": key}


def _is_success_unknown(result: Any) -> bool:
    return isinstance(result, dict | Fields) and _require_map("", result) == {"succeeded": "unknown"}


def expand_result(function: str, result: Any) -> Any:
    """Turn a short form, such as `True` or a count of deleted keys, into a map."""
    match function, result:
        case "get", _:
            return _wrap("value", result)
        case "range", _ if not isinstance(result, dict | Fields):
            return {"entries": result}
        case ("compact", True) | (_, None | "OK" | "ok"):
            return {}
        case _, bool():
            return {"succeeded": result}
        case "delete", int():
            return {"count": result}
    return result


def _find_contradiction(function: str, argument: Map, result: Map) -> str | None:
    # A lease may not exist, and the revision `at` may be discarded or not yet reached.
    possible_errors: tuple[str, ...] = ()
    if "lease" in argument:
        possible_errors = ("no-lease",)
    elif "at" in argument:
        possible_errors = ("compacted", "future")
    is_refusal = result.get("succeeded") is False
    if "error" in result:
        if result["error"] not in possible_errors:
            return f"cannot have the error {format_literal(result['error'])} with this argument"
        if result.get("succeeded") or result.keys() - {"error", "succeeded", "revision"}:
            return "has an error beside the fields of a success"
    elif is_refusal and function == "put" and not is_conditional(argument):
        return "is a refusal, but there is no condition; if it had no effect, its outcome is fail"
    if is_refusal and ("version" in result or result.get("count")):
        return "is a refusal, but has a version or a count"
    if argument.get("if") and "succeeded" not in result:
        return "needs the field succeeded, because there are comparisons"
    if "previous" in result and "key" not in argument:
        return "can have previous only for one key"
    if function == "grant" and "lease" not in argument | result:
        return "needs the field lease, because the argument has none"
    if function == "range" and not result:
        return "has neither entries nor a count"
    return None


def _is_absent(entry: Map) -> bool:
    return entry.get("exists") is False or ("value" in entry and entry["value"] is None)


def _normalise_entry(entry: Map) -> Map:
    """Reduce the entry of an absent key to `"exists": False`. Fields such as `revision` remain.

    A store may report zeros for an absent key, as in `{"value": None, "version": 0}`. They are dropped. A
    version or a count that is not zero contradicts the absence, and is an error.
    """
    if not _is_absent(entry):
        return entry
    if entry.get("value") is not None or any(entry.get(name) for name in ENTRY_FIELDS):
        raise DscheckError("an entry says that its key is absent, but has the fields of one that exists")
    return {name: value for name, value in entry.items() if name not in ENTRY_FIELDS} | {"exists": False}


def is_conditional(argument: Map) -> bool:
    return bool(
        argument.get("if_absent")
        or argument.get("if_present")
        or argument.keys() & {"if_value", "if_version"}
    )


def _check_step(parsed: Map) -> Map:
    if forbidden := parsed.keys() & _NOT_IN_STEPS:
        raise DscheckError(f"a step of txn cannot have the field {min(forbidden)}")
    return parsed


def _check_type(name: str, value: Any) -> str | None:
    """Return what a field must be, if it is something else."""
    match name:
        case "if_absent" | "if_present" | "atomic" | "succeeded" | "more" | "exists":
            return None if isinstance(value, bool) else "true or false"
        case "at" | "limit" | "count" | "revision" | "created" | "writes":
            return None if type(value) is int and value >= 0 else "an integer of 0 or more"
        case "keys" | "entries" | "if" | "then" | "else" | "results":
            return None if isinstance(value, tuple) else "a list"
        case "ttl":
            return None if is_number(value) and value > 0 else "a positive number of seconds"
        case "prefix":
            return None if isinstance(value, str) else "a string"
    return None


def _wrap(name: str, value: Any) -> Map:
    """Return a copy of a map, or else a map with the value as its only field."""
    if hasattr(value, "_fields"):  # a named tuple
        raise DscheckError(f"{value!r} may be a map or a {name}: write fields(...), or fields({name}=...)")
    return _require_map(name, value) if isinstance(value, dict | Fields) else {name: value}


def _require_map(what: str, value: Any, names: tuple[str, ...] = ()) -> Map:
    if not isinstance(value, dict | Fields):
        fields = f" with fields among {', '.join(names)}" if names else ""
        raise DscheckError(f"{what} must be a map{fields}, not {format_literal(value)}")
    return dict(value.pairs if isinstance(value, Fields) else value)
