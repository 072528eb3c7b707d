"""Unmodified servers in Node, Go and Java, with their usual drivers."""

import os
import shutil
import subprocess
from functools import partial
from pathlib import Path

import pytest

from dscheck.testing import concurrently, database, serve
from faults.recording.available import system_param
from handlers.checks import connect, fails, passes

pytestmark = [pytest.mark.server, pytest.mark.exhaustive]

JARS = ["/usr/share/java/postgresql.jar", "/usr/share/java/mariadb-java-client.jar"]
BUILDS = {
    "node": (["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts"], ["node", "shop.js"]),
    "go": (["go", "build", "-mod=mod", "-o", "shop", "shop.go"], ["./shop"]),
    "java": (["javac", "Shop.java"], ["java", "-cp", ":".join([".", *JARS]), "Shop"]),
}


@pytest.fixture(scope="module", params=BUILDS)
def program(request, tmp_path_factory):
    """The folder and the command of a server that is built."""
    build, command = BUILDS[request.param]
    is_installed = shutil.which(build[0]) and (request.param != "java" or all(map(os.path.exists, JARS)))
    if not is_installed and not os.environ.get("DSCHECK_REQUIRE_SYSTEMS"):
        pytest.skip(f"needs {build[0]}, and for Java the JDBC drivers")
    folder = tmp_path_factory.mktemp(request.param)
    shutil.copytree(Path(__file__).with_name("servers"), folder, dirs_exist_ok=True)
    subprocess.run(build, cwd=folder, check=True, capture_output=True)
    return folder, command


@pytest.fixture(scope="module", params=[system_param("postgres"), system_param("mariadb")])
def db(request):
    with database(request.param) as db:
        with connect(db) as run:
            run("CREATE TABLE coupon (owner varchar(9))")
            run("INSERT INTO coupon VALUES (NULL)")
            run("CREATE TABLE audit (name varchar(9))")
            run("CREATE TABLE prices (amount int)")
        yield db


def race(check, program, db, route, pool=4):
    folder, command = program
    with serve(command, cwd=folder, env={"DATABASE_URL": db.url, "POOL": pool}) as app:
        return check(
            lambda: concurrently(lambda: app.post(f"/{route}/ann"), lambda: app.post(f"/{route}/bob")), db
        )


@pytest.mark.parametrize("route", ["racy", "parallel_racy"])
def test_race_is_found(program, db, route):
    report = race(fails, program, db, route)
    assert "No serial order" in report
    assert report.count("SELECT owner FROM coupon -> NULL") == 2


@pytest.mark.parametrize("route", ["locked", "mutex", "parallel", "late"])
def test_correct_route_passes(program, db, route):
    summary = race(passes, program, db, route)
    assert "complete" in summary.splitlines()[0]
    assert "left out" not in summary


def serve_shared(store, **variables):
    if not shutil.which("node"):
        pytest.skip("needs Node")
    script = Path(__file__).with_name("servers") / "shared.js"
    return serve(["node", script], env={"REDIS_PORT": store.port, **variables})


def test_requests_on_a_shared_connection_are_in_their_own_columns():
    with database("redis") as store, serve_shared(store) as app:
        report = fails(lambda: concurrently(lambda: app.post("/ann"), lambda: app.post("/bob")), store)
    columns = {
        name: {line.index("SET") for line in report.splitlines() if f"SET owner {name}" in line}
        for name in ("ann", "bob")
    }
    [header] = [line for line in report.splitlines() if line.strip().startswith("handler 1  ")]
    assert columns == {"ann": {header.index("handler 1")}, "bob": {header.index("handler 2")}}


def test_periodic_event_loop_causes_no_alarm():
    """Its short timers hide the one for a write after the response."""
    with database("redis") as store, serve_shared(store, INTERVAL=10) as app:
        handlers = [partial(app.post, "/late")] * 2
        summary = passes(lambda: concurrently(*handlers), store, allow_vacuous=True)
    assert "which are only a sample" in summary
    assert "not compared" not in summary


def test_pool_of_one_connection_prevents_the_race(program, db):
    assert "complete for any number" in race(passes, program, db, "racy", pool=1)
