"""Pages in headless Chromium: their pixels and their DOM, and a `Tab` that uses mouse and keyboard."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from base64 import b64decode
from contextlib import AbstractContextManager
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


def _build_command(folder: Path) -> list[str]:
    """Return the command of a Chromium that uses no proxy and resolves no host name."""
    assert CHROMIUM is not None, "Chromium is not installed"
    return [
        *(CHROMIUM, "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run"),
        *("--disable-background-networking", "--no-proxy-server"),
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
        f"--user-data-dir={folder / 'profile'}",
    ]


def _run_chromium(page: str, folder: Path, size: tuple[int, int], *options: str) -> str:
    (folder / "page.html").write_text(page, "utf-8")
    command = [
        *_build_command(folder),
        "--hide-scrollbars",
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


_KEY_CODES = {"Enter": 13, "Escape": 27, "End": 35, "Home": 36, "Tab": 9}
_KEY_CODES |= {"ArrowLeft": 37, "ArrowUp": 38, "ArrowRight": 39, "ArrowDown": 40}


class Tab(AbstractContextManager):
    """A running Chromium, controlled by the DevTools protocol over a pipe."""

    def __init__(self, folder: Path) -> None:
        command = [*_build_command(folder), "--remote-debugging-pipe", "about:blank"]
        self._process = subprocess.Popen(  # the protocol uses the descriptors 3 and 4
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        self._count, self._buffer, self._session = 0, b"", {}
        self.events = []
        self.downloads = folder / "downloads"
        self.call(
            "Browser.setDownloadBehavior",
            behavior="allow",
            downloadPath=str(self.downloads),
            eventsEnabled=True,
        )
        target = self.call("Target.createTarget", url="about:blank")
        self._session = self.call("Target.attachToTarget", **target, flatten=True)
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)

    def __exit__(self, *_):
        self._session = {}
        self._send("Browser.close", {})
        self._process.communicate()

    def _send(self, method, params):
        self._count += 1
        message = {"id": self._count, "method": method, "params": params, **self._session}
        self._process.stdin.write(json.dumps(message).encode() + b"\0")
        self._process.stdin.flush()

    def _receive(self):
        while b"\0" not in self._buffer:
            chunk = self._process.stdout.read1()
            assert chunk, "Chromium has ended"
            self._buffer += chunk
        text, _, self._buffer = self._buffer.partition(b"\0")
        message = json.loads(text)
        if "method" in message:
            self.events.append(message)
        return message

    def call(self, method, **params):
        self._send(method, params)
        while (message := self._receive()).get("id") != self._count:
            pass
        assert "error" not in message, message
        return message["result"]

    def wait_for_event(self, method, **params):
        def is_wanted(event):
            return event["method"] == method and params.items() <= event["params"].items()

        while not any(map(is_wanted, self.events)):
            self._receive()

    def open(self, url, *, size=(1400, 900), dark=False):
        self.call(
            "Emulation.setDeviceMetricsOverride",
            width=size[0],
            height=size[1],
            deviceScaleFactor=1,
            mobile=False,
        )
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        self.call("Emulation.setEmulatedMedia", features=[scheme])
        self.call("Page.navigate", url="about:blank")
        self.events.clear()
        loader = self.call("Page.navigate", url=url)["loaderId"]
        self.wait_for_event("Network.loadingFinished", requestId=loader)
        self.wait_until(f"location.href === {json.dumps(url)} && document.readyState === 'complete'")

    def evaluate(self, script):
        reply = self.call("Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in reply, reply["exceptionDetails"]
        return reply["result"].get("value")

    def wait_until(self, condition):
        """The limit only keeps a failing test from hanging."""
        self.evaluate(f"""new Promise((resolve, reject) => {{
            const check = () => ({condition}) ? resolve() : setTimeout(check, 10);
            setTimeout(() => reject(new Error(document.body.innerText)), 120000);
            check(); }})""")

    def read(self, selector):
        """Return the visible text of each element that matches."""
        return self.evaluate(
            f"[...document.querySelectorAll({json.dumps(selector)})].map(node => node.innerText)"
        )

    def point_at(self, selector, text=""):
        """Move the mouse to the first element that matches and contains the text, and return its position."""
        point = self.evaluate(f"""(() => {{
            const nodes = [...document.querySelectorAll({json.dumps(selector)})];
            const node = nodes.find(node => node.textContent.includes({json.dumps(text)}));
            node.scrollIntoView({{ block: 'nearest' }});
            const box = node.getBoundingClientRect();
            return {{ x: box.left + Math.min(box.width / 2, 30), y: box.top + box.height / 2 }}; }})()""")
        self.call("Input.dispatchMouseEvent", type="mouseMoved", **point)
        return point

    def click(self, selector, text=""):
        point = self.point_at(selector, text)
        for event in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=event, button="left", clickCount=1, **point)

    def press(self, *keys):
        for key in keys:
            text = "\r" if key == "Enter" else key if len(key) == 1 else ""
            code = _KEY_CODES.get(key, 0)
            self.call(
                "Input.dispatchKeyEvent", type="keyDown", key=key, text=text, windowsVirtualKeyCode=code
            )
            self.call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=code)

    def choose_file(self, selector, file):
        node = self.call("Runtime.evaluate", expression=f"document.querySelector({json.dumps(selector)})")
        self.call("DOM.setFileInputFiles", files=[str(file)], objectId=node["result"]["objectId"])

    def capture(self) -> bytes:
        """Return the window as a PNG file."""
        return b64decode(self.call("Page.captureScreenshot")["data"])
