"""Find the acknowledged appends that the final read of a string lacks, although their texts occur in it.

The string must split into the acknowledged texts and some of those that timed out, in any order:

    append("1"), append("18") timed out, final read -> "18"      only "1", "118" and "181" are possible
"""

from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from dscheck.consistency.durability.cells import Access, Cell
from dscheck.consistency.durability.sum_losses import LOST_OR_EXTRA, list_shown
from dscheck.consistency.durability.timeline import Cause, Loss, Timeline, format_key
from dscheck.consistency.operation_formatting import format_transaction
from dscheck.consistency.subset_sums import TooManyChoicesError

_MAX_BACKTRACKS: Final = 10_000


def find_string_loss(
    timeline: Timeline, cell: Cell, required: Sequence[Access], reads: Sequence[Access]
) -> Loss | None:
    """Return the most serious finding about a final read, if there is any."""
    end = max(timeline.returned[read.row] for read in reads)
    initial = [cell.initial] if cell.initial else []
    texts = initial + [write.value for write in cell.writes if timeline.invoked[write.row] < end]
    needed = Counter(initial + [write.value for write in required])
    found = {string: _explain(string, texts, needed) for string in {read.value for read in reads}}
    if not (findings := [(*finding, read.row) for read in reads if (finding := found[read.value])]):
        return None
    cause, reason, row = min(findings)
    reader, subject = format_transaction(timeline.history, row), format_key(cell.key, "the string")
    is_everywhere = sum(finding[0] is cause for finding in findings) == len(reads)
    sentence = f"the final read of {reader} for {subject} {reason}"
    return Loss(cell.key, (*list_shown(cell.writes), row), sentence, is_everywhere, cause)


def _explain(string: str, texts: Sequence[str], needed: Counter[str]) -> tuple[Cause, str] | None:
    if any(string.count(text) < copies for text, copies in needed.items()):
        return None  # the cell of that text reports it, and can name its append
    if Counter("".join(needed.elements())) - Counter(string):
        return Cause.MISSING, "lacks characters of the acknowledged appends"
    try:
        if _splits(string, texts, needed):
            return None
    except TooManyChoicesError:
        return Cause.UNDECIDED, "may lack an append: there are too many ways to split it into the texts"
    reason = "does not consist of the acknowledged appends, whichever of the others took effect"
    with suppress(TooManyChoicesError):
        if _splits(string, texts, Counter()):
            return Cause.MISSING, f"{reason}; {LOST_OR_EXTRA}"
    return Cause.UNKNOWN, reason


def _splits(string: str, texts: Sequence[str], needed: Counter[str]) -> bool:
    """Whether `string` is a concatenation of some of the `texts`, which include the `needed` ones.

    The search is depth-first. A store mostly keeps the order of the calls, so it first tries the text that is
    nearest in `texts` to the previous one. Raises TooManyChoicesError after a fixed number of dead ends.
    """
    indices = defaultdict(list)
    for index, text in enumerate(texts):
        indices[text].append(index)
    lengths, used = set(map(len, indices)), Counter[str]()

    def list_next(position: int, previous: int) -> list[int]:
        fitting = {string[position : position + length] for length in lengths} & indices.keys()
        unused = (indices[text][used[text]] for text in fitting if used[text] < len(indices[text]))
        return sorted(unused, key=lambda index: (abs(index - previous), index), reverse=True)

    # `spare` is how many more characters may come from texts that are not needed.
    spare = len(string) - sum(map(len, needed.elements()))
    stack, backtracks = [("", 0, spare, list_next(0, -1))], 0
    while stack:
        last, position, spare, choices = stack[-1]
        if position == len(string) and spare == 0:
            return True
        if spare < 0 or not choices:
            if (backtracks := backtracks + 1) > _MAX_BACKTRACKS:
                raise TooManyChoicesError
            used[last] -= 1
            stack.pop()
            continue
        text = texts[index := choices.pop()]
        used[text] += 1
        if used[text] > needed[text]:
            spare -= len(text)
        stack.append((text, position + len(text), spare, list_next(position + len(text), index)))
    return False
