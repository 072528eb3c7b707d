"""Print where `dscheck crash` differs from ext4 and XFS on generated programs. It needs root."""

import argparse
import sys

from faults.simulation.file_systems.comparison import Match, compare
from faults.simulation.file_systems.images import UnavailableError
from faults.simulation.file_systems.manual_pages import InvalidStepError
from faults.simulation.file_systems.programs import drop_background, generate, generate_careful, prepare_tree


def list_differences(comparison):
    return comparison.forbidden + comparison.uncovered


def shrink(difference):
    """Remove steps, one at a time, while some difference remains."""
    for index in range(len(difference.steps)):
        steps = difference.steps[:index] + difference.steps[index + 1 :]
        try:
            prepare_tree().run(steps)
        except InvalidStepError:
            continue
        if drop_background(steps) and (others := list_differences(compare([steps]))):
            return shrink(min(others, key=lambda other: len(other.steps)))
    return difference


def main():
    parser = argparse.ArgumentParser(prog="python -m faults.simulation.file_systems", description=__doc__)
    parser.add_argument("first_seed", type=int, nargs="?", default=0)
    parser.add_argument("count", type=int, nargs="?", default=100)
    parser.add_argument("--careful", action="store_true", help="use programs that sync each change")
    parser.add_argument(
        "--shrink", type=int, default=0, metavar="N", help="shrink the N shortest differences"
    )
    arguments = parser.parse_args()
    seeds = range(arguments.first_seed, arguments.first_seed + arguments.count)
    try:
        comparison = compare(map(generate_careful if arguments.careful else generate, seeds))
    except UnavailableError as error:
        parser.error(str(error))
    differences = sorted(list_differences(comparison), key=lambda difference: len(difference.steps))
    for index, difference in enumerate(differences):
        print(shrink(difference) if index < arguments.shrink else difference)
    print(f"{comparison.matches.total():,} real states; dscheck tried {comparison.tried_count:,}")
    for match in Match:
        print(f"{comparison.matches[match]:7,} {match.value}")
    print(f"{len(comparison.forbidden):7,} real or tried states that the manual pages do not allow")
    return int(bool(differences))


if __name__ == "__main__":
    sys.exit(main())
