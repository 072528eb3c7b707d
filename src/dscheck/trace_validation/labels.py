"""Finds mistakes in the text of a step, so that a typo is not reported as an impossible step."""

from __future__ import annotations

import re
from dataclasses import fields
from typing import TYPE_CHECKING, Final

from dscheck.checker.rules.instances import fixed_steps
from dscheck.common.spelling import suggest
from dscheck.trace_validation.matching import abridge
from dscheck.trace_validation.steps import describe_unknown_step, fits_label, get_step_name, list_step_names

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

_STRING: Final = re.compile(r"""'(?:[^'\\]|\\.)*+'|"(?:[^"\\]|\\.)*+\"""")
_BARE_NAME: Final = re.compile(r"(?<![\w.])[^\W\d]\w*+(?!\s*+[=(.])")
"""A name that is no field, class or member of an enum."""
_MESSAGE: Final = re.compile(r"\w++(?:\s*+\(\w++\))?\s++(\w++)\((.*)")
_FIELD: Final = re.compile(r"(?<!\w)(\w++)\s*+=")
_CONSTANTS: Final = ("True", "False", "None", "inf", "nan")


def find_mistake(model: Model, label: str, chosen: str) -> str:
    """Return why no step of the model can ever have this label and these choices; empty if one may."""
    name = get_step_name(label)
    if name not in list_step_names(model):
        return describe_unknown_step(model, name)
    known = [*(node.name for node in model.layout.nodes), *_CONSTANTS]
    unquoted = _STRING.sub("0", label)
    for word in _BARE_NAME.findall(f"{unquoted[len(name) :]}, {_STRING.sub('0', chosen)}"):
        if word not in known:
            return f"{abridge(word)} is not a node, and a string needs quotes. {suggest(word, known)}"
    labels = [step.label() for step in fixed_steps(model) if step.name == name]
    if labels and not any(fits_label(one, label) for one in labels):
        return f"{model} has no step {abridge(label)}. {suggest(label, labels[:20])}"
    if labels or not (message := _MESSAGE.match(unquoted)):
        return ""
    classes = {cls.__name__: cls for cls in model._behaviour.list_received()}
    if message[1] not in classes:
        return f"{model} has no message {abridge(message[1])}. {suggest(message[1], classes)}"
    names = [field.name for field in fields(classes[message[1]]) if field.name not in ("src", "dst")]
    written = iter(_FIELD.findall(message[2]))
    if not all(field in written for field in names):
        return f"write all fields of {message[1]} in order ({', '.join(names)}), or leave out the message"
    return ""
