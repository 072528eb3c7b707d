"""Find out whether a log is that of a key-value store with conditional writes, versions or expiry.

    op        key  data  etag  if_match  status
    kv.SetNX  x    a     e1              200
    kv.Set    x    b     e2    e1        200
    kv.Get    x    b     e2              200

`find_store` gives fields their roles: `etag` is the version, and `if_match` the version that a write expects.
The text `kv.SetNX` has the command `setnx`, which belongs to the function `put`. The `Guesses` are then made
again, with the store's fields set aside.

Commands, entries, tags and refusals are as in `formats.columns.key_value`.
"""

from collections.abc import Iterable
from typing import Final

from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.common.lexicon.commands import (
    CREATING_COMMANDS,
    CREATING_ENDINGS,
    CREATING_VERBS,
    EXPIRING_COMMANDS,
    STORE_FUNCTIONS,
)
from dscheck.common.lexicon.roles import STORE_ROLE_BY_HEADER
from dscheck.common.lexicon.words import normalise_name, split_name
from dscheck.histories.mappings.draft.guesses import Guesses, Store
from dscheck.histories.mappings.draft.sample import MAX_NAME_CHARS, Field, determines
from dscheck.histories.mappings.draft.store_roles import (
    READS,
    ROLE_USES,
    VERSION_ROLES,
    holds_mostly,
    is_minor,
    simplify_name,
    strip_tag,
)
from dscheck.histories.vocabulary import current_vocabulary
from dscheck.specifications.meanings import match_functions, meanings

_LISTING_ROLES: Final = ("prefix", "limit", "keys", "more")
_PLAIN_FUNCTIONS: Final = ("get", "put", "cas", "delete")


def find_store(plain: Guesses) -> Store | None:
    """Return the commands and the fields of a store; None if plain reads, writes and `cas` describe the log.

    `plain` are the guesses that were made without a store in mind. A log is that of a store if the user has
    named the data type `versioned-kv`. Otherwise it must have a put, no other known data type, and something
    that plain functions cannot express:

    * a field for a lease, for "only if present", or for an expected version (`has_roles`);
    * a command such as `setnx`, `setex` or `list` (`has_commands`); or
    * a field for a version or a time to live.
    """
    function = plain.roles.get("function")
    # Transactions are drafted elsewhere. So is an HTTP log that shows only which objects exist.
    if function is None or plain.has_only_existence or "transaction" in plain.roles:
        return None
    commands = {
        text: command
        for text in dict.fromkeys(function.texts)
        if (command := _find_command(text, plain.function_names.get(text, "")))
    }
    # etcd's `Range` and `DeleteRange` are no listings if they were found to act on single keys
    commands |= {
        text: name for text in commands if (name := plain.function_names.get(text, "")) in ("get", "delete")
    }
    commands |= _find_conditional_writes(plain, function, commands)
    functions = {STORE_FUNCTIONS[command] for command in commands.values()} - {"watch"}
    is_named = plain.datatype == "versioned-kv"
    if not is_named and (plain.datatype or "put" not in functions):
        return None
    taken = [plain.roles[role] for role in ("function", "key", "process") if role in plain.roles]
    candidates = [field for field in plain.sample.fields if field.name_words and field not in taken]
    fields = _name_fields(candidates, has_listings="list" in functions)
    # in a log without the objects' contents, their ETags serve as the values
    if fields.get("version") in plain.results.values():
        del fields["version"]
    _link_by_data(plain, fields)
    # If a function of some built-in data type is no command of a store, such as `append`, the log is probably
    # of that other type.
    has_others = not plain.meanings.keys() <= {plain.function_names.get(text) for text in commands}
    if has_others and not is_named and "if_match" not in fields:
        return None
    # a field that the plain guesses already use, as the expected value of a `cas`, does not call for a store
    used_as_cas = [plain.condition.field] if plain.condition else list(plain.iter_value_fields())
    has_roles = any(
        role in fields and fields[role] not in used_as_cas for role in ("if_match", "if_present", "lease")
    )
    has_commands = not functions <= set(_PLAIN_FUNCTIONS) or any(
        command in (*CREATING_COMMANDS, *EXPIRING_COMMANDS) for command in commands.values()
    )
    is_store = is_named or has_roles or has_commands or not fields.keys().isdisjoint(("version", "ttl"))
    return Store(commands, fields) if is_store else None


def _find_conditional_writes(plain: Guesses, function: Field, commands: dict[str, str]) -> dict[str, str]:
    """Return the commands of the texts that their names or their fields show to be conditional writes.

        text                                          command
        ends like `PutIfNotExists`                    putifabsent, unless the user has renamed it
        always has an expected version or value       cas
        is a verb such as `add` or `create`           putifabsent

    The last two cases apply only to a text that is not among the known `commands`, and only if the log also
    has a put. Without one, `add` may itself be the ordinary write.
    """
    named = _name_fields((field for field in plain.sample.fields if field.name_words), has_listings=False)
    has_plain_write = any(STORE_FUNCTIONS[command] == "put" for command in commands.values())
    conditional = {}
    for text in dict.fromkeys(filter(None, function.texts)):
        name, rows = normalise_name(text), [row for row, other in enumerate(function.texts) if other == text]
        if name.endswith(CREATING_ENDINGS) and text.lower() not in current_vocabulary().functions:
            conditional[text] = "putifabsent"
        elif text in commands or not has_plain_write:
            continue
        elif any(role in named and named[role].share_filled(rows) == 1 for role in ("if_match", "if_value")):
            conditional[text] = "cas"
        elif name in CREATING_VERBS:
            conditional[text] = "putifabsent"
    return conditional


def _find_command(text: str, name: str) -> str:
    """Return the command that a text stands for, or "". `name` is its function in the plain guesses, or "".

    The user's option `functions` renames the text first. Then the first known command among these is taken:
    the whole text; its endings, such as `setnx` for `kv.SetNX`, but only if it has a `name`; that name; and
    the function of a `versioned-kv` of which the text is a synonym.
    """
    text = current_vocabulary().functions.get(text.lower(), text)
    words = split_name(text[-MAX_NAME_CHARS:])
    endings = (normalise_name(text), *("".join(words[start:]) for start in range(len(words)) if name))
    synonyms = (function.name for function in match_functions([text], "versioned-kv").values())
    return next((word for word in (*endings, normalise_name(name), *synonyms) if word in STORE_FUNCTIONS), "")


def _name_fields(candidates: Iterable[Field], *, has_listings: bool) -> dict[str, Field]:
    """Return the first field whose name suggests each role.

    The roles of listings, such as `limit`, are given only if the log `has_listings`.
    """
    fields: dict[str, Field] = {}
    for field in candidates:
        name = simplify_name(field)
        # EX and PX are Redis's times to live.
        is_ttl = field.role == "ttl" or "ttl" in field.name_words or name in ("ex", "px")
        role = "ttl" if is_ttl else STORE_ROLE_BY_HEADER.get(name, "")
        texts = set(field.texts) - {""}
        is_version = role in VERSION_ROLES
        is_setting = is_version and len(texts) == 1 and all(field.texts)  # as the version of the program
        if texts and not is_setting and (has_listings or role not in _LISTING_ROLES):
            fields.setdefault(role, field)
    # In etcd, the version of an entry is its `mod_revision`, and `revision` is that of the whole store. A
    # `revision` without any other such field is taken as the version of the entry.
    if "mod_revision" in fields:
        if "version" in fields:  # beside `mod_revision`, etcd's `version` counts the writes
            fields["writes"] = fields["version"]
        fields["version"] = fields["mod_revision"]
    elif "revision" in fields and "version" not in fields:
        fields["version"] = fields.pop("revision")
    return {role: fields[role] for role in ROLE_USES if role in fields}


def _link_by_data(plain: Guesses, fields: dict[str, Field]) -> None:
    """Find a version and a condition on it by their cells, and add them to `fields`.

        op   a   b
        put  e1
        put  e2  e1
        get  e2

    No read has `b`, so it may be a condition. Its texts occur in `a`, so `a` becomes "version" and `b`
    "if_match". A field that already has such a role by its name is the only candidate for it. That includes
    "if_value": if its texts turn out to be versions, it becomes "if_match".
    """
    calls = list(plain.iter_operations())
    reads = [call for name, call, _ in calls if STORE_FUNCTIONS.get(normalise_name(name)) in READS]
    unassigned = [
        field for field in plain.list_unassigned() if field not in fields.values() and not is_minor(field)
    ]
    # The plain guesses may have found the expected value of a `cas`. It is not confirmed if too few of its
    # cells are values of their key, and then they may be versions.
    doubted = [plain.condition.field] if plain.condition and not plain.condition.is_confirmed else []
    named_conditions = [fields[role] for role in ("if_match", "if_value") if role in fields]
    for condition in named_conditions or [*doubted, *unassigned]:
        # In HTTP, `*` is no version: it matches any.
        expected = [strip_tag(text) for text in condition.texts_at(plain.call_rows) if text and text != "*"]
        if not expected or condition.share_filled(reads):
            continue
        for version in [fields["version"]] if "version" in fields else unassigned:
            versions = set(map(strip_tag, version.texts_at(plain.return_rows))) - {""}
            is_flag = {text.lower() for text in versions} <= FLAG_CELLS.keys()
            is_version = version is not condition and not is_flag and not _repeats_role(version, plain)
            if is_version and len(versions) > 1 and holds_mostly(text in versions for text in expected):
                if fields.get("if_value") is condition:
                    del fields["if_value"]
                fields |= {"if_match": condition, "version": version}
                return


def _repeats_role(field: Field, plain: Guesses) -> bool:
    """Return whether the field is constant for each key or for each client, as no version is.

    That counts only if a key or a client has more than two calls on average: with one call each, any field
    would be constant.
    """
    calls = [(call, end) for _, call, end in plain.iter_operations() if field.texts[end]]
    texts = [field.texts[end] for _, end in calls]
    owners = (
        plain.roles[role].texts_at(call for call, _ in calls)
        for role in ("key", "process")
        if role in plain.roles
    )
    return any(2 * len(set(owner)) < len(owner) and determines(owner, texts) for owner in owners)


def name_commands(guesses: Guesses, store: Store) -> None:
    """Name the functions as those of a store. A cas is a put, since its condition has a field of its own."""
    functions = {text: STORE_FUNCTIONS[command] for text, command in store.commands.items()}
    guesses.function_names = {
        text: "put" if name == "cas" else name for text, name in functions.items() if name != "watch"
    }
    guesses.meanings = meanings({*guesses.function_names.values()} & {*_PLAIN_FUNCTIONS}, "kv")
