"""Writes a history of the simulated store: `python -m benchmarks.versioned_kv.generate FILE`."""

from __future__ import annotations

import argparse
from dataclasses import fields
from pathlib import Path

from benchmarks.versioned_kv.bugs import ANY, BUGS
from benchmarks.versioned_kv.simulation import Simulation, format_lines
from benchmarks.versioned_kv.store import REVISIONS
from benchmarks.versioned_kv.workload import NEED_REVISIONS, PARTS, Settings


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=Path)
    parser.add_argument("--parts", nargs="*", choices=PARTS, default=Settings.parts)
    parser.add_argument("--versions", choices=ANY, default=Settings.versions)
    parser.add_argument("--bug", choices=BUGS)
    for field in fields(Settings):
        if isinstance(field.default, int | float):
            parser.add_argument(f"--{field.name}", type=type(field.default), default=field.default)
    options = vars(parser.parse_args())
    path, bug = options.pop("file"), BUGS.get(options.pop("bug"))
    settings = Settings(**options)
    if set(settings.parts) & set(NEED_REVISIONS) and settings.versions not in REVISIONS:
        parser.error(f"{' and '.join(NEED_REVISIONS)} need --versions {' or '.join(REVISIONS)}")
    if bug and not (settings.versions in bug.versions and set(bug.parts) <= set(settings.parts)):
        parser.error(
            f"this bug needs --versions {' or '.join(bug.versions)}, and the parts {list(bug.parts)}"
        )
    operations = Simulation(settings, bug.script if bug else None, buggy=True).run()
    with path.open("w", encoding="utf-8") as file:
        file.writelines(format_lines(operations, versions=settings.versions))


if __name__ == "__main__":
    main()
