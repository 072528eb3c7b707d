"""The page of `dscheck step` in Chromium, used by mouse and keyboard."""

from __future__ import annotations

import pytest

from model_checker.stepping.serving import FIXED, LIKES, serve
from support.browser import Tab, needs_browser
from support.command import dscheck

pytestmark = pytest.mark.slow

MARKUP = "</script></text><img src=x onerror=alert(1)>&amp;"
ODD = f"""\
from dscheck import Model, action, always, choose, param, require, var


class Odd(Model):
    remark: str = param({MARKUP!r})
    text: str = var("")
    start: int = var(0)

    def setup(self):
        self.start = choose((1, 2))

    @action
    def write(self):
        require(self.text != {MARKUP!r})
        self.text = choose(({MARKUP!r}, "plain"))

    @action
    def check(self):
        assert self.start == 1, {MARKUP!r}

    @always
    def is_plain(self):
        {MARKUP!r}
        return self.text != {MARKUP!r}
"""
ADDERS = """\
from dscheck import Model, Node, process, require, var


class Worker(Node):
    pass


class Adders(Model):
    total: int = var(0)

    def setup(self):
        self.make(Worker, 2, "w")

    def store(self, seen):
        yield
        require(self.total == seen)
        self.total = seen + 1

    @process
    def add(self, w: Worker):
        seen = self.total
        yield from self.store(seen)
"""


@pytest.fixture(scope="module")
def chromium(tmp_path_factory):
    with Tab(tmp_path_factory.mktemp("chromium")) as tab:
        yield tab


@pytest.fixture
def tab(chromium):
    """The page must raise no error, break no rule of its policy, and request nothing from elsewhere."""
    yield chromium
    assert [event for event in chromium.events if event["method"] == "Runtime.exceptionThrown"] == []
    entries = [event["params"]["entry"] for event in chromium.events if event["method"] == "Log.entryAdded"]
    assert [entry for entry in entries if entry["source"] == "security"] == []
    requests = (
        event["params"] for event in chromium.events if event["method"] == "Network.requestWillBeSent"
    )
    assert all(request["request"]["url"].startswith("http://127.0.0.1:") for request in requests)


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "likes.py").write_text(LIKES)
    return tmp_path / "likes.py"


def read(tab, selector):
    """Return the text of some elements, once all commands are answered."""
    tab.wait_until("document.body.getAttribute('aria-busy') === 'false'")
    return "\n".join(tab.read(selector))


def wait_for(tab, selector, text):
    tab.wait_until(f"document.querySelector({selector!r}).innerText.includes({text!r})")


def click(tab, selector, text=""):
    read(tab, "body")
    tab.click(selector, text)


@needs_browser
def test_the_mouse_takes_steps_and_opens_explanations(tab, file):
    with serve(file) as client:
        tab.open(client.url)
        assert read(tab, "#steps h3, .move") == "c1\nread(c1)\nc2\nread(c2)"
        assert "likes.py:23" in read(tab, "#steps .entry")
        assert "requires c.seen is not None\nc.seen = None" in read(tab, "#steps .entry")
        tab.point_at(".move", "read(c2)")
        wait_for(tab, "#preview", "c2.seen: None => 0")
        for label in ("read(c1)", "read(c2)", "write(c1)"):
            click(tab, ".move", label)
        assert read(tab, "#state td.changed") == "True\n1"
        click(tab, "#properties summary", "every_like_counts")
        assert "self.likes = 1" in read(tab, "#properties .entry")
        click(tab, ".move", "write(c2)")
        assert "Likes violates every_like_counts, after 4 steps" in read(tab, "#messages")
        assert "every_like_counts" in read(tab, "#properties .violated summary")

        click(tab, ".stripe[data-step='1']")
        assert (read(tab, "#position"), read(tab, "#messages")) == ("1 of 4", "")
        click(tab, ".move", "write(c1)")
        assert read(tab, "#position") == "2 of 2"
        click(tab, "#back")
        click(tab, ".move.visited")
        assert read(tab, "#position") == "2 of 4"
        click(tab, "#walk")
        assert "The walk has ended after 2 steps" in read(tab, "#messages")

        file.write_text("def (")
        wait_for(tab, "#messages", "likes.py, line 1")
        assert read(tab, "#position") == "4 of 4"
        file.write_text(FIXED)
        wait_for(tab, "#messages", "Step 4 of 4 is no longer possible")
        assert read(tab, "#position") == "3 of 3"


@needs_browser
def test_the_keyboard_steps_searches_and_saves(tab, file):
    def press(*keys):
        for key in keys:
            read(tab, "body")
            tab.press(key)
        return read(tab, "#position")

    with serve(file) as client:
        tab.open(client.url, size=(420, 800))
        assert press("ArrowDown", "ArrowDown", "Enter") == "1 of 1"
        assert read(tab, "#when code") == "read(c2)"
        assert press("Enter", "ArrowLeft") == "1 of 2", "the focus stays in the list"
        assert press("/", "r", "e", "a", "Enter") == "2 of 2"
        assert "write(c1)" in read(tab, ".move"), "the filter must not hide the next steps"
        press("Escape")
        assert read(tab, "#when code") == "read(c1)"
        assert press("f") == "4 of 4"
        wait_for(tab, "#messages", "Found a violation of every_like_counts 2 steps further on")
        assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")

        press("s")
        tab.wait_for_event("Browser.downloadProgress", state="completed")
        saved = tab.downloads / "Likes-4.json"
        assert dscheck("replay", saved).exit_code == 1

        assert press("Home", "r") in ("1 of 1", "1 of 4")
        tab.evaluate("document.querySelector('#target').focus()")
        press("ArrowDown", "Tab", "Enter")
        wait_for(tab, "#messages", "Reached all_count 3 steps further on")
        tab.choose_file("#file", saved)
        wait_for(tab, "#messages", "Opened Likes-4.json")
        assert "violates every_like_counts" in read(tab, "#messages")


@needs_browser
def test_the_strings_of_a_model_stay_text(tab, file):
    file.write_text(ODD)
    with serve(file) as client:
        tab.open(client.url, dark=True)
        click(tab, "#initial .move", "start = 2")
        assert MARKUP in read(tab, ".move.action")
        assert "check() raises AssertionError" in read(tab, "#steps")
        click(tab, ".move.action", "onerror")
        click(tab, "#properties summary")
        for selector in ("#params", "#state table", "#steps .entry", "#properties .note", "#messages"):
            assert MARKUP in read(tab, selector), selector
        assert "start\t2" in read(tab, "#state table")
        assert "</text><img" in tab.evaluate("document.querySelector('#diagram').textContent")
        assert tab.read("img, parsererror") == []
    wait_for(tab, "#messages", "dscheck step does not reply")


@needs_browser
@pytest.mark.exhaustive
def test_the_code_shows_where_each_process_is(tab, file):
    def list_marked():
        return [" ".join(line.split()) for line in read(tab, "#code .current").split("\n")]

    file.write_text(ADDERS)
    with serve(file, "--deadlock") as client:
        tab.open(client.url)
        click(tab, ".move", "add(w1)")
        assert list_marked() == ["w1 ▸ 16 require(self.total == seen)", "w2 ▸ 21 seen = self.total"]
        file.write_text("\n" + ADDERS)
        wait_for(tab, "#messages", "Reloaded the model")
        assert read(tab, "#messages") == "Reloaded the model, with the run of 1 step"
        click(tab, ".move", "add(w2)")
        click(tab, ".move", "add(w2)")
        assert list_marked() == ["w1 ▸ 17 require(self.total == seen)"]
        assert "requires self.total == seen\nself.total = 1\nseen = 0" in read(tab, "#steps")
        assert "it is done" in read(tab, "#steps")
        assert "Adders deadlocks after 3 steps" in read(tab, "#messages")


@needs_browser
def test_a_laptop_shows_all_steps_of_rafts_counterexample(tab, tmp_path):
    saved = tmp_path / "found.json"
    assert dscheck("explore", "raft", "--mutant", "ForgetsItsVote", "--json", str(saved)).exit_code == 1
    with serve(saved) as client:
        tab.open(client.url, size=(1366, 680))
        tab.wait_until("document.querySelectorAll('#diagram .stripe').length === 9")
        assert tab.evaluate("diagram.scrollHeight <= diagram.clientHeight")
        assert tab.evaluate("diagram.getBoundingClientRect().bottom <= innerHeight")
