"""What the user can do about an undecided level. Doubts have remedies of their own."""

from collections.abc import Iterable

from dscheck.common.option_names import format_option
from dscheck.common.report.tree import Fact
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.reasons import Remedy, choose_remedy


def list_next_steps(undecided: Iterable[LevelResult]) -> list[Fact]:
    remedies = dict.fromkeys(_advise(result) for result in undecided)
    return [Fact("next", remedy) for remedy in remedies if remedy]


def _advise(result: LevelResult) -> str:
    return result.question_remedy if result.question else format_remedy(choose_remedy(result.remarks))


def format_remedy(remedy: Remedy) -> str:
    """Spell the options in a remedy for the command line or for Python."""
    options = {
        name: format_option(name) for name in ("time", "memory", "initial", "functions", "consistency")
    }
    levels = {name: format_option("consistency", name) for name in ("linearizable", "serializable")}
    return remedy.value.format(**options, **levels)
