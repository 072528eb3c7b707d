"""The values of `record --setting`."""

from __future__ import annotations

from collections.abc import Sequence

import click


def parse_server_settings(
    _ctx: click.Context, _option: click.Parameter, texts: Sequence[str]
) -> dict[str, str]:
    """Turn `["fsync=off"]` into `{"fsync": "off"}`."""
    return dict(text.partition("=")[::2] for text in texts)
