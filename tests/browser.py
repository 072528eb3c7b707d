"""Rendering pages in headless Chromium, for tests of their pixels and their DOM."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import numpy as np
import numpy.typing as npt
import pytest
from PIL import Image

CHROMIUM = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)


def needs_browser(test):
    """Skip a test without a browser; .ci/run sets DSCHECK_BROWSER, so that nothing is skipped there."""
    is_missing = CHROMIUM is None and not os.environ.get("DSCHECK_BROWSER")
    reason = "Chromium is not installed (set DSCHECK_BROWSER=1 to fail instead)"
    return pytest.mark.skipif(is_missing, reason=reason)(test)


def screenshot(page: str, folder: Path, *, dark: bool = False, size: tuple[int, int] = (1200, 900)) -> Pixels:
    """Return the page's first screen as RGB pixels, of shape (height, width, 3)."""
    picture = folder / "page.png"
    _run_chromium(
        page,
        folder,
        size,
        f"--blink-settings=preferredColorScheme={0 if dark else 1}",
        f"--screenshot={picture}",
    )
    with Image.open(picture) as image:
        return np.asarray(image.convert("RGB"))


def dump_dom(page: str, folder: Path, *, size: tuple[int, int] = (1200, 900)) -> str:
    """Return the page's DOM after its script has run. Chromium's window is at least 500 pixels wide."""
    return _run_chromium(page, folder, size, "--dump-dom")


def _run_chromium(page: str, folder: Path, size: tuple[int, int], *options: str) -> str:
    assert CHROMIUM is not None, "Chromium is not installed"
    (folder / "page.html").write_text(page, "utf-8")
    command = [
        *(CHROMIUM, "--headless", "--no-sandbox", "--disable-gpu", "--hide-scrollbars"),
        f"--user-data-dir={folder / 'profile'}",
        f"--window-size={size[0]},{size[1]}",
        *options,
        (folder / "page.html").as_uri(),
    ]
    return subprocess.run(command, check=True, capture_output=True, timeout=120, encoding="utf-8").stdout


Pixels = npt.NDArray[np.uint8]


def match_colour(picture: Pixels, colour: str, tolerance: int = 6) -> npt.NDArray[np.bool_]:
    """Return the mask, of shape (height, width), of the pixels close to a colour such as `#c0332b`."""
    rgb = np.array([int(colour[start : start + 2], 16) for start in (1, 3, 5)])
    near: npt.NDArray[np.bool_] = (np.abs(picture.astype(int) - rgb) <= tolerance).all(axis=2)
    return near
