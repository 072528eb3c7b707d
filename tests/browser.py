"""Pages as a browser draws them: headless Chromium, and the picture as an array of pixels."""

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
    """Mark a test that renders a page; .ci/run sets DSCHECK_BROWSER, so that nothing is skipped there."""
    is_missing = CHROMIUM is None and not os.environ.get("DSCHECK_BROWSER")
    reason = "Chromium is not installed (set DSCHECK_BROWSER=1 to fail instead)"
    return pytest.mark.slow(pytest.mark.skipif(is_missing, reason=reason)(test))


def screenshot(page: str, folder: Path, *, dark: bool = False, size: tuple[int, int] = (1200, 900)) -> Pixels:
    """The page's first screen; shape (height, width, 3), red, green, blue."""
    picture = folder / "page.png"
    _open(
        page,
        folder,
        size,
        f"--blink-settings=preferredColorScheme={0 if dark else 1}",
        f"--screenshot={picture}",
    )
    with Image.open(picture) as drawn:
        return np.asarray(drawn.convert("RGB"))


def elements(page: str, folder: Path, *, size: tuple[int, int] = (1200, 900)) -> str:
    """The page as its script has left it, in a window at least 500 wide."""
    return _open(page, folder, size, "--dump-dom")


def _open(page: str, folder: Path, size: tuple[int, int], *options: str) -> str:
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


def like(picture: Pixels, colour: str, tolerance: int = 6) -> npt.NDArray[np.bool_]:
    """Where the picture has a colour, such as `#c0332b`; shape (height, width)."""
    wanted = np.array([int(colour[at : at + 2], 16) for at in (1, 3, 5)])
    near: npt.NDArray[np.bool_] = (np.abs(picture.astype(int) - wanted) <= tolerance).all(axis=2)
    return near
