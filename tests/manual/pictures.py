"""The pictures in docs/assets/, which are made from the examples of the pages.

A comment in a page is the source of a picture. It takes effect where it stands, after the examples above it:

    <!-- picture: double_charge.png
    run: dscheck explore ./payment.py --html bug.html
    open: bug.html
    size: 1000x600
    click: summary | Parameters
    -->

* `example` is a folder of examples/, whose files the commands need.
* `run` is a command that the page does not show.
* `open` is a file that a command has written (`*` matches any name), or a command `dscheck step ...`. It
  is by default the picture's own name. An SVG picture is a copy of the file, and a PNG is a screenshot.
* `size` is that of the browser's window.
* `click` and `point` use the mouse on the first element that matches a CSS selector, and that contains the
  text after `|`. `scroll` brings an element to the top, and `press` takes keys, such as `ArrowDown End`.
* `crop` keeps only the first element that matches a selector, as far as it is in the window.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory

from PIL import Image

from manual.markdown_examples import Block, Command, Session, importing_from, parse_blocks
from support.browser import Tab
from support.source_tree import ROOT

ASSETS = ROOT / "docs" / "assets"
SOURCE = re.compile(r"^<!-- picture: (\S+)(.*?)-->", re.MULTILINE | re.DOTALL)
INSTRUCTIONS = ("example", "run", "open", "size", "click", "point", "scroll", "press", "crop")
IS_IDLE = "document.body?.getAttribute('aria-busy') !== 'true'"


@dataclass(frozen=True)
class Picture:
    name: str
    instructions: list[tuple[str, str]]
    line: int

    def get(self, instruction: str, default: str = "") -> str:
        return dict(self.instructions).get(instruction, default)

    @property
    def is_of_stepping(self) -> bool:
        return self.get("open").startswith("dscheck step ")


def parse_pictures(document: Path) -> Iterator[Picture]:
    text = document.read_text("utf-8")
    for source in SOURCE.finditer(text):
        instructions = []
        for line in source[2].strip().splitlines():
            instruction, _, argument = line.strip().partition(": ")
            assert instruction in INSTRUCTIONS, f"{document}: {line!r} must begin with one of {INSTRUCTIONS}"
            instructions.append((instruction, argument))
        yield Picture(source[1], instructions, text.count("\n", 0, source.start()) + 1)


def list_blocks_and_pictures(document: Path) -> list[Block | Picture]:
    return sorted([*parse_blocks(document), *parse_pictures(document)], key=lambda part: part.line)


def prepare(picture: Picture, session: Session) -> Path | None:
    """Run a picture's commands, and return the file that it shows, unless it shows `dscheck step`."""
    if example := picture.get("example"):
        shutil.copytree(ROOT / "examples" / example, session.folder, dirs_exist_ok=True)
    commands = [argument for instruction, argument in picture.instructions if instruction == "run"]
    output = "".join(session.run_command(Command(line, "")) for line in commands)
    if picture.is_of_stepping:
        return None
    pattern = picture.get("open", picture.name)
    files = sorted(session.folder.glob(pattern))
    assert files, f"{session.document}:{picture.line}: no command above has written {pattern}\n{output}"
    return files[0]


def draw_pictures(document: Path) -> Iterator[Path]:
    """Run a page's examples up to its last picture, and yield each picture when it is written."""
    parts = list_blocks_and_pictures(document)
    while parts and isinstance(parts[-1], Block):
        parts.pop()
    os.environ["PATH"] = os.pathsep.join(
        [str(Path(sys.executable).parent), os.environ["PATH"], "/usr/local/go/bin"]
    )
    with TemporaryDirectory() as folder, importing_from(Path(folder)):
        session = Session(document, Path(folder))
        for part in parts:
            if isinstance(part, Block):
                session.run_block(part)
            else:
                yield draw(part, session)


def draw(picture: Picture, session: Session) -> Path:
    target = ASSETS / picture.name
    file = prepare(picture, session)
    if file is None:
        with serve_stepping(picture.get("open"), session) as url:
            take_screenshot(url, picture).save(target, optimize=True)
    elif target.suffix == ".svg":
        target.write_bytes(file.read_bytes())
    else:
        take_screenshot(file.as_uri(), picture).save(target, optimize=True)
    return target


@contextmanager
def serve_stepping(command: str, session: Session) -> Iterator[str]:
    """Run `dscheck step`, and give the URL of its page."""
    words = [session.folder / ".bin" / "dscheck", *shlex.split(command)[1:], "--no-browser"]
    with subprocess.Popen(words, cwd=session.folder, stdout=subprocess.PIPE, text=True) as server:
        try:
            url = re.search(r"http://\S+", server.stdout.readline())
            assert url, f"{session.document}: `{command}` has printed no URL"
            yield url[0]
        finally:
            server.terminate()


def take_screenshot(url: str, picture: Picture) -> Image.Image:
    width, height = map(int, picture.get("size", "1100x680").split("x"))
    with TemporaryDirectory(ignore_cleanup_errors=True) as folder, Tab(Path(folder)) as tab:
        tab.open(url, size=(width, height))
        tab.evaluate("document.documentElement.style.scrollbarWidth = 'none'")
        for instruction, argument in picture.instructions:
            tab.wait_until(IS_IDLE)
            act(tab, instruction, argument)
        tab.wait_until(IS_IDLE)
        tab.evaluate("new Promise(resolve => setTimeout(resolve, 1000))")  # for previews and transitions
        image = Image.open(BytesIO(tab.capture())).convert("RGB")
        if picture.get("crop"):
            box = tab.evaluate(f"{locate(picture.get('crop'))}.getBoundingClientRect().toJSON()")
            left, top = max(box["left"], 0), max(box["top"], 0)
            image = image.crop((left, top, min(box["right"], width), min(box["bottom"], height)))
    return image.quantize(128, Image.Quantize.FASTOCTREE)  # a third of the bytes


def act(tab: Tab, instruction: str, argument: str) -> None:
    selector, _, text = argument.partition(" | ")
    if instruction in ("click", "point", "scroll", "crop"):
        is_found = tab.evaluate(f"Boolean({locate(argument)})")
        assert is_found, f"nothing matches `{argument}`; the selector alone gives {tab.read(selector)}"
    match instruction:
        case "click":
            tab.click(selector, text)
        case "point":
            tab.point_at(selector, text)
        case "scroll":
            tab.evaluate(f"{locate(argument)}.scrollIntoView()")
        case "press":
            tab.press(*argument.split())


def locate(argument: str) -> str:
    """Return a JavaScript expression for the element of `SELECTOR` or `SELECTOR | TEXT`."""
    selector, _, text = map(json.dumps, argument.partition(" | "))
    return f"[...document.querySelectorAll({selector})].find(node => node.textContent.includes({text}))"
