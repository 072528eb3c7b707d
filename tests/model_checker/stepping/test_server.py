"""The command `dscheck step`, and what its server accepts."""

from __future__ import annotations

import json
import os
import socket
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from model_checker.stepping.serving import FIXED, LIKES, serve
from support.command import dscheck

pytestmark = pytest.mark.slow
LOST_UPDATE = ("read(c1)", "read(c2)", "write(c1)", "write(c2)")
SHOW = json.dumps({"command": "show"})


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "likes.py").write_text(LIKES)
    return tmp_path / "likes.py"


@pytest.fixture(scope="module")
def client():
    with serve("raft", "--nodes", 3) as client:
        yield client


def test_the_page_needs_the_token(client):
    status, page, headers = client.request("GET", f"/?token={client.token}", Origin=None)
    assert (status, "Sequence diagram" in page) == (200, True)
    assert headers["Content-Security-Policy"].startswith("default-src 'none'")
    assert client.url.startswith("http://127.0.0.1:")
    for path in ("/", "/?token=", "/?token=%C3%A9", f"/?token={client.token[:-1]}"):
        assert client.request("GET", path, Origin=None)[0] == 403
    assert client.request("GET", f"/page.js?token={client.token}")[0] == 404
    assert (
        client.request("GET", f"/?token={client.token}", Host=f"other.test:{client.port}", Origin=None)[0]
        == 403
    )


@pytest.mark.parametrize("path", ["/command", "/progress"])
def test_a_command_needs_the_token_the_host_and_the_origin(client, path):
    local, other = f"localhost:{client.port}", f"other.test:{client.port}"
    assert client.request("POST", path, SHOW, Host=local, Origin=f"http://{local}")[0] == 200
    for headers in (
        {"X-Token": None},
        {"X-Token": "wrong"},
        {"Origin": None},
        {"Origin": "null"},
        {"Origin": f"http://127.0.0.1:{client.port + 1}"},
        {"Host": other, "Origin": f"http://{other}"},
    ):
        assert client.request("POST", path, SHOW, **headers)[0] == 403, headers


def test_bad_commands_change_nothing(client):
    version = client.send("show")["version"]
    for body in ("", "[", "[" * 100_000, "3", '{"command": "eval"}', '{"command": "go", "position": "1+1"}'):
        assert client.request("POST", "/command", body)[0] == 400
    assert client.send("take", index=0, version=version - 1)["version"] == version
    for command, fields, message in (
        ("take", {"index": -1, "version": version}, "no enabled step"),
        ("go", {"position": 7}, "no position 7"),
        ("walk", {"steps": 0}, "from 1 to"),
        ("search", {"kind": "goal", "name": "print(1)", "seconds": 1}, "has no goal 'print(1)'"),
        ("search", {"kind": "violation", "name": None, "seconds": float("nan")}, "not nan"),
        ("load", {"name": "x.json", "text": "{}"}, "x.json is damaged"),
    ):
        view = client.send(command, **fields)
        assert (view["position"], view["notice"]["role"]) == (0, "bad")
        assert message in view["notice"]["text"]


def test_a_search_can_be_stopped(client):
    with ThreadPoolExecutor() as pool:
        search = pool.submit(client.send, "search", kind="violation", name=None, seconds=3_600)
        while not search.done():
            client.request("POST", "/progress", '{"stop": true}')
    text = search.result()["notice"]["text"]
    assert text.startswith("Undecided")
    assert text.endswith("it was interrupted")


def test_an_edit_keeps_the_run_as_far_as_possible(file):
    with serve(file) as client:
        assert client.take(*LOST_UPDATE)["violations"]
        assert client.send("poll", version=client.view["version"]) == {}

        file.write_text("\n\n(" + LIKES)
        view = client.send("poll", version=client.view["version"])
        assert "likes.py, line 3" in view["fileError"]
        # The former model goes on working, and is explained by its own source.
        client.send("go", position=3)
        view = client.send("search", kind="violation", name=None, seconds=60)
        assert view["groups"][0]["disabled"][0]["source"] == "require(c.seen is None)"
        assert view["violations"][0]["lines"][2]["text"] == "  self.likes = 1"

        file.write_text(FIXED)
        view = client.send("show")
        assert (view["position"], view["fileError"], view["violations"]) == (3, "", [])
        assert "Step 4 of 4 is no longer possible: write(c2) is not enabled" in view["notice"]["text"]

        file.unlink()
        assert "there is no file" in client.send("show")["fileError"]
        file.write_text(LIKES)
        assert client.send("show")["violations"]

        # The size and the time of the file stay the same, as in a quick edit.
        times = file.stat()
        file.write_text(LIKES.replace("param(2)", "param(3)"))
        os.utime(file, ns=(times.st_atime_ns, times.st_mtime_ns))
        assert client.send("show")["params"] == "clients 3"

        file.write_text(LIKES.replace("return self.likes == self.clients", "return 'yes'"))
        view = client.send("show")
        assert "all_count" in view["error"]
        assert client.send("go", position=0)["position"] == 0


@pytest.mark.exhaustive
def test_an_imported_file_is_reloaded_too(file):
    file.with_name("amounts.py").write_text("STEP = 1\n")
    file.write_text("from amounts import STEP\n" + LIKES.replace("+ 1", "+ STEP"))
    with serve(file, "--clients", 1) as client:
        client.take("read(c1)", "write(c1)")
        file.with_name("amounts.py").write_text("STEP = 5\n")
        view = client.send("show")
        assert view["notice"]["details"] == ["step 2, write(c1): likes becomes 5 instead of 1"]
        assert view["params"] == "clients 1"

        file.with_name("later.py").write_text("STEP = (\n")
        file.with_name("amounts.py").write_text("from later import STEP\n")
        assert "later.py, line 1" in client.send("show")["fileError"]
        file.with_name("later.py").write_text("STEP = 1\n")
        assert client.send("show")["fileError"] == ""


@pytest.mark.exhaustive
def test_a_saved_result_names_its_model_and_parameters(file):
    assert dscheck("explore", file, "--clients", 3, "--json", "saved.json").exit_code == 1
    with serve("saved.json") as client:
        view = client.send("show")
        assert (view["params"], view["position"], len(view["violations"])) == ("clients 3", 4, 1)
        file.write_text(LIKES + "\n")
        client.send("show")
        file.write_text(LIKES.replace("self.make(", "1 / 0, self.make("))
        assert "line 14, in setup: ZeroDivisionError" in client.send("show")["fileError"]
    file.write_text(LIKES)
    with serve(file, "saved.json", "--clients", 2) as client:
        view = client.send("load", name="saved.json", text=file.with_name("saved.json").read_text())
        assert "it was saved with clients 3, and not 2" in view["notice"]["details"]


@pytest.mark.exhaustive
def test_one_of_several_violations_can_be_selected(file):
    file.write_text(LIKES + "\n    @always\n    def is_zero(self):\n        return self.likes == 0\n")
    assert dscheck("explore", file, "--keep-going", "--json", "saved.json").exit_code == 1
    with serve("saved.json", "--violation", "every_like_counts") as client:
        assert "violates every_like_counts" in client.send("show")["violations"][0]["headline"]


def test_wrong_arguments_are_refused(file, monkeypatch):
    dscheck("explore", file, "--json", "saved.json")
    dscheck("explore", "lost_update", "--json", "holds.json")
    file.with_name("sub").mkdir()
    with socket.create_server(("127.0.0.1", 0)) as taken:
        assert "cannot listen on port" in dscheck("step", file, "--port", taken.getsockname()[1]).output
    assert "has no counterexample" in dscheck("step", "holds.json").output
    assert "cannot read missing.json" in dscheck("step", "missing.json").output
    assert "sub is a folder" in dscheck("step", "sub").output
    monkeypatch.chdir("sub")
    assert "If you trust that code" in dscheck("step", "../saved.json").output


@pytest.mark.exhaustive
def test_the_browser_gets_the_url_of_a_mutant(tmp_path):
    pipe, browser = tmp_path / "pipe", tmp_path / "browser"
    os.mkfifo(pipe)
    browser.write_text(f"#!{sys.executable}\nimport sys\nopen({str(pipe)!r}, 'w').write(sys.argv[1])\n")
    browser.chmod(0o700)
    with serve("lease_lock", "--mutant", "ClaimsMutualExclusion", BROWSER=str(browser)) as client:
        assert pipe.read_text() == client.url
        assert client.send("show")["model"] == "ClaimsMutualExclusion"
