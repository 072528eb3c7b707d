"""The values of `record --setting`."""

from collections.abc import Sequence

import click

from dscheck.recording.systems.server_settings import FLAG, require_distinct


def parse_server_settings(
    _ctx: click.Context, _option: click.Parameter, texts: Sequence[str]
) -> dict[str, str]:
    """Turn `["fsync=off"]` into `{"fsync": "off"}`. A name without `=` gets the value "true"."""
    parts = [text.partition("=") for text in texts]
    require_distinct([name for name, _, _ in parts])
    return {name: value if equals else FLAG for name, equals, value in parts}
