"""Record the stored files of a release, for the tests in this folder.

With that release installed in a virtual environment, run in `tests/`:

    env -i PATH=/usr/bin:/bin /path/to/python -m compatibility.snapshot compatibility/releases/NAME

The environment is cleared because the plan of a simulated run stores it.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path

from compatibility import catalogue_checkpoints, catalogue_counterexamples, stored_files


def main(release: Path) -> None:
    """Write the snapshot into a new folder."""
    release.mkdir(parents=True)
    stored_files.write(release / "files")
    catalogue_checkpoints.write(release)
    catalogue_counterexamples.write(release)
    answers = stored_files.answers(release / "files")
    (release / "answers.json").write_text(json.dumps(answers, indent=1) + "\n", "utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
