"""Detect keys that were misread: `/kv/a?cas=7` and `/kv/a` are probably one key, with an option."""

from __future__ import annotations

from typing import Final

import numpy as np

from dscheck.common.account import Omission
from dscheck.common.formatting import shorten
from dscheck.histories.accounting import with_account
from dscheck.histories.alternatives import with_alternative_on_keys
from dscheck.histories.history import Alternative, History

_SAMPLE: Final = 2000
_REMEDY: Final = "split the URL in a mapping (`dscheck verify --draft-mapping FILE` writes a draft)"


def doubt_queries_in_keys(history: History) -> History:
    """Doubt both verdicts if one of the first keys is another one with the query of a URL."""
    keys = map(history.values.value, np.unique(history.key[:_SAMPLE]).tolist())
    urls = {key for key in keys if isinstance(key, str) and "/" in key}
    example = min((url for url in urls if "?" in url and url.partition("?")[0] in urls), default=None)
    if example is None:
        return history
    what = f"the query of keys such as {shorten(example, 60)}"
    doubt = Omission(what, 1, "it may be an option", _REMEDY, may_hide_violation=True)
    return with_alternative_on_keys(with_account(history, left_out=[doubt]), Alternative(what, _REMEDY))
