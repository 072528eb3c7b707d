"""Take the screenshot of `dscheck step`: `python docs/generator/screenshot.py`. It needs Chromium."""

from __future__ import annotations

import sys
from contextlib import nullcontext
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread

from PIL import Image

from dscheck import Stepper
from dscheck.checker.stepping.browser.server import Server
from dscheck.checker.stepping.browser.session import Session
from dscheck.checker.stepping.browser.sources import Sources

ROOT = Path(__file__).resolve().parents[2]
STEPS = ("acquire(c1)", "on_acquire", "on_lease(c1)", "acquire(c2)", "expire(lock1)")


def capture(url: str) -> bytes:
    sys.path.insert(0, str(ROOT / "tests"))
    from support.browser import Tab  # type: ignore[import-not-found]  # mypy does not read the tests

    with TemporaryDirectory() as folder, Tab(Path(folder)) as tab:
        tab.open(url, size=(1200, 680))
        for selector, text in (
            ("summary[data-key='disabled lock1']", ""),
            ("#properties summary", "no_lost"),
        ):
            tab.wait_until("document.body.getAttribute('aria-busy') === 'false'")
            tab.click(selector, text)
        tab.wait_until("document.body.getAttribute('aria-busy') === 'false'")
        tab.point_at(".move", "on_acquire")
        tab.wait_until("document.querySelector('.previewed')")
        return bytes(tab.capture())


def main() -> None:
    stepper = Stepper("lease_lock:ClaimsMutualExclusion", crashes=0)
    for label in STEPS:
        stepper.take(label)
    server = Server(Session(stepper, Sources(stepper.model, lambda: stepper.model), nullcontext))
    Thread(target=server.serve).start()
    try:
        picture = Image.open(BytesIO(capture(server.url)))
    finally:
        server.stop()
    picture.convert("RGB").quantize(128, Image.Quantize.FASTOCTREE).save(
        ROOT / "docs/assets/stepping.png", optimize=True
    )


if __name__ == "__main__":
    main()
