"""The register of Jepsen's etcd suite, whose version counts its updates.

    write([nil 4]) -> [1 4]      cas([nil [4 2]]) -> [2 [4 2]]      read() -> [2 2]

An update may return nil as its version, which says nothing. A read of a missing key returns `[nil nil]`.
"""

from collections.abc import Hashable
from typing import Any

from dscheck.specifications.equality import same
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, Specification, format_literal


class VersionedRegister(Specification):
    name = "versioned-register"
    functions = ("read", "write", "cas")
    pure = ("read",)

    def initial(self) -> Hashable:
        return 0, None

    def step(self, state: Any, call: Call) -> Any:
        version, value = state
        shown_version, shown_value = (None, None) if call.result in (UNKNOWN, None) else call.result
        if call.function == "read":
            if call.result is not UNKNOWN and not same(shown_value, value):
                return REFUSED
        else:
            _, written = call.argument
            if call.function == "cas":
                expected, written = written
                if not same(expected, value):
                    return REFUSED
            version, value = version + 1, written
        return (version, value) if shown_version in (None, version) else REFUSED

    def describe(self, state: Any) -> str:
        version, value = state
        return f"{format_literal(value)} at version {version}"
