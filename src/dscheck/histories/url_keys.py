"""Detect keys that are URLs with a query, and so may have been misread.

If a table has the keys `/kv/a` and `/kv/a?cas=7`, they are probably one key, and `cas=7` is an option of the
call. Checked as two keys, the history may show a false violation, or hide a real one. So neither verdict is
given.
"""

from typing import Final

import numpy as np

from dscheck.common.account import Omission
from dscheck.common.formatting import shorten
from dscheck.histories.accounting import with_account
from dscheck.histories.alternatives import with_alternative_on_keys
from dscheck.histories.history import Alternative, History

_SAMPLE: Final = 2000
"""The number of operations whose keys are examined."""
_REMEDY: Final = "split the URL in a mapping (`dscheck verify --draft-mapping FILE` writes a draft)"


def doubt_queries_in_keys(history: History) -> History:
    """Make the verdict undecided if one of the first keys is another key followed by a query.

    The omission blocks "holds", and the alternative reading blocks "violated".
    """
    keys = map(history.values.value, np.unique(history.key[:_SAMPLE]).tolist())
    urls = {key for key in keys if isinstance(key, str) and "/" in key}
    example = min((url for url in urls if "?" in url and url.partition("?")[0] in urls), default=None)
    if example is None:
        return history
    what = f"the query of keys such as {shorten(example, 60)}"
    doubt = Omission(what, 1, "it may be an option", _REMEDY, may_hide_violation=True, name="query-in-key")
    return with_alternative_on_keys(
        with_account(history, left_out=[doubt]), Alternative(what, _REMEDY, name="query-in-key")
    )
