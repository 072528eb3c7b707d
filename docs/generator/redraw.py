"""Regenerate the pictures of the manual: `python docs/generator/redraw.py [PAGE...]`. It needs Chromium.

tests/manual/pictures.py says how a page declares a picture.
"""

from __future__ import annotations

import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def main() -> None:
    sys.path[0] = str(ROOT / "tests")
    from manual.pictures import draw_pictures  # type: ignore[import-not-found]  # mypy skips the tests

    pages = [Path(argument).resolve() for argument in sys.argv[1:]]
    for page in pages or [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]:
        for picture in draw_pictures(page):
            print(f"{picture.relative_to(ROOT)}: {picture.stat().st_size // 1000} kB")


if __name__ == "__main__":
    main()
