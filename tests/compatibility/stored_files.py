"""Small files of every stored kind: the commands that write them, and the answers that they give."""

from __future__ import annotations

import json
import re
import shlex
import shutil
import sys
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import dscheck
from support.command import dscheck as run

INPUTS = Path(__file__).with_name("inputs")

_CONVERSIONS = {
    "register": ("jsonl", "jepsen-edn", "jepsen-json", "csv"),
    "append": ("jsonl", "jepsen-edn", "jepsen-json", "csv"),
    "transactions": ("dbcop", "plume", "timekiller"),
    "nil": ("awdit",),
    "queue": ("limo", "polylin"),
}
_CRASH = (
    "crash --folder data --check 'test $(cat saved) = old -o $(cat saved) = new' --fault kill --workers 1"
)
_SAVE = "sh -c 'echo new > draft; mv draft saved'"
_COMMANDS = [
    *(
        f"convert {{inputs}}/{name}.jsonl history-{name}.{format} --to {format} --lossy"
        for name, formats in _CONVERSIONS.items()
        for format in formats
    ),
    "explore two_phase_commit --mutant CommitsOnMajority --json result-catalogue.json",
    "explore peterson --mutant IgnoresVictim --json result-deadlock.json",
    "explore ./lamp.py:Overheats --json result-own.json",
    "explore ./lamp.py:Raises --json result-exception.json",
    "explore ./lamp.py:Flickers --json result-lasso.json",
    "prove ./lamp.py:Lamp --most 3 --json proof.json",
    "verify history-register.jsonl --json verification.json",
    "explore ./lamp.py:Lamp --states 7 --checkpoint-interval 0.000001 --checkpoint checkpoint-own",
    "explore two_phase_commit --states 100 --checkpoint-interval 0.000001 --checkpoint checkpoint-catalogue",
    "explore two_phase_commit --symmetry on --checkpoint checkpoint-symmetry",
    "explore two_phase_commit --states 100 --checkpoint-interval 0.000001 --disk . "
    "--checkpoint checkpoint-disk",
    "mutate ./lamp.py:Lamp --workers 1 --json mutation.json",
    "follow ./lamp.py:Lamp {inputs}/lamp.jsonl --json validation.json",
    "explore {inputs}/variants.py:CountsCampaigns --nodes 2 --states 500 --checkpoint-interval 0.000001 "
    "--checkpoint checkpoint-variant",
    "explore {inputs}/variants.py:ProcessesDuplicates --json result-variant.json",
    "sweep ./lamp.py:Lamp --most 3,4 --into sweep --json table.json",
    "record sqlite --for 0.2 --rate 50 --clients 2 --into run --verify",
    "stats history-register.jsonl --json statistics.json",
    "matrix sqlite --times 1 --isolation deferred --json matrix.json",
    "conform ./lamp.py:Lamp --json conformance.json -- sh {inputs}/lamp_adapter.sh",
    "simulate echo --nodes 1 --runs 1 --into simulated --json simulation.json -- sh {inputs}/echo_node.sh",
    "simulate unique-ids --nodes 1 --fault power --runs 10 --workers 1 --into simulated-power "
    "-- sh {inputs}/counter_node.sh",
    "record sqlite --for 1 --rate 10 --clients 2 --fault-command idle true true --fault-duration 0.05 "
    "--into run-faults",
    "record {inputs}/register_system.py --simulate --fault power --for 1s --runs 5 --workers 1 "
    "--into simulated-servers",
    "record {inputs}/application.py --simulate --fault kill:desk --for 1s --runs 5 --workers 1 "
    "--into simulated-application",
    f"{_CRASH} --json crash.json -- {_SAVE}",
    f"{_CRASH} --points 1 --checkpoint interrupted-crash -- {_SAVE}",
    "record {inputs}/register_system.py --simulate --for 1s --runs 1 --workers 1 "
    "--checkpoint interrupted-servers",
    "explore {inputs}/processes.py:Races --keep-going --json violations-processes.json",
    "explore {inputs}/processes.py:Total --states 100 --checkpoint-interval 0.000001 "
    "--checkpoint checkpoint-processes",
    "explore {inputs}/with_services.py:LostDeposit --json result-services-postgres.json",
    "explore {inputs}/with_services.py:LostDeposit --mariadb --json result-services-mariadb.json",
    "explore {inputs}/with_services.py:RepeatedJob --json result-services-queue.json",
    "explore {inputs}/with_services.py:Deposits --states 40 --checkpoint-interval 0.000001 "
    "--checkpoint checkpoint-services-postgres",
    "explore {inputs}/with_services.py:Deposits --mariadb --states 40 --checkpoint-interval 0.000001 "
    "--checkpoint checkpoint-services-mariadb",
    "explore {inputs}/with_services.py:Jobs --states 300 --checkpoint-interval 0.000001 "
    "--checkpoint checkpoint-services-queue",
    *(
        f"explore {{inputs}}/containers.py:{search} --checkpoint-interval 0.000001 "
        f"--checkpoint checkpoint-containers-{name}"
        for name, search in {
            "variables": "Orders --states 300",
            "direct": "Orders --states 300 --direct on",
            "uncompiled": "Orders --states 300 --direct on --compile off",
            "disk": "Orders --states 300 --disk .",
            "messages": "Gossip --states 400",
            "messages-direct": "Gossip --states 400 --direct on",
            "symmetry": "Gossip --symmetry on",
            "order-and-sharing": "Cache --states 300",
        }.items()
    ),
]
_SOURCES = {
    "servers": "register_system.py",
    "application": "application.py",
    "containers": "containers.py",
    "processes": "processes.py",
    "services": "with_services.py",
    "variant": "variants.py",
}
"""The source that a stored file needs, by a word in its name. All others need `lamp.py`."""


def write(folder: Path) -> None:
    """Fill the folder.  A command that the release does not have writes nothing."""
    folder.mkdir()
    model = (INPUTS / "lamp.py").read_text("utf-8")
    if "eventually" not in dscheck.__all__:  # 2658974
        model = model.partition("\n\nclass Flickers")[0].replace(" eventually,", "")
    (folder / "lamp.py").write_text(model, "utf-8")
    with chdir(folder):
        _create_data_folder()
        for command in _COMMANDS:
            done = _run_command(command)
            if done.exit_code not in (0, 1, 3) and "Raises" not in command:
                print(f"exit code {done.exit_code}: {command}")
        if "Stepper" in dscheck.__all__:
            stepper = dscheck.Stepper("./lamp.py:Lamp")
            stepper.walk(3, seed=0)
            stepper.save("result-stepped.json")
    # These are copied only now, since a sweep depends on the files beside its model.
    for name in _SOURCES.values():
        shutil.copy(INPUTS / name, folder)
    shutil.rmtree(folder / "__pycache__", ignore_errors=True)
    shutil.rmtree(folder / "data")
    for file in (*folder.rglob("*.json"), *folder.rglob("*.html")):
        text = file.read_text("utf-8").replace(f"{Path(dscheck.__file__).parents[1]}/", "")
        text = text.replace(sys.prefix, "venv").replace(sys.base_prefix, "/usr")
        text = text.replace(str(Path(sys.base_prefix).resolve()), "/usr")
        text = re.sub(r'("/etc/\w+": "[^"]*?\\n)[^"]*', r"\1", text)  # one line of a table, such as the users
        text = re.sub(r"/\S*…\S*/(?=lamp_adapter)", "", text)  # a long command is shortened
        text = text.replace(f"{INPUTS}/", "").replace(f"{folder}/", "").replace(str(folder), ".")
        file.write_text(text.replace(f"{INPUTS.parents[2]}/", ""), "utf-8")


def _create_data_folder() -> None:
    """Create the folder of the crash tests."""
    Path("data").mkdir()
    Path("data/saved").write_text("old\n", "utf-8")


def _run_command(command: str) -> Any:
    return run(*(word.format(inputs=INPUTS) for word in shlex.split(command)))


def answers(folder: Path) -> dict[str, Any]:
    """The answer for each stored file or folder. A release resumes its own fault tests only in place."""
    paths = (path for path in sorted(folder.iterdir()) if not path.name.startswith("interrupted"))
    return {path.name: answer(path) for path in paths if path.suffix != ".py"}


def answer(path: Path, *, audits: bool = True) -> Any:
    """Open a copy of a stored file with the command that reads it, or that wrote it if none reads it.

    Without `audits`, a resumed search is not audited. That can take most of its time, and changes no count.
    """
    with TemporaryDirectory() as folder, chdir(folder):
        shutil.copy(path.with_name(_choose_model_file(path.name)), ".")
        (shutil.copytree if path.is_dir() else shutil.copy)(path, path.name)
        match path.name.partition("-")[0].removesuffix(".json"):
            case "history" | "run":
                operations = dscheck.read(path.name)
                rows = (operations.operation(row) for row in range(len(operations)))
                fields = (
                    "process",
                    "function",
                    "key",
                    "argument",
                    "result",
                    "outcome",
                    "invoked",
                    "returned",
                )
                shown = [" ".join(repr(getattr(row, field)) for field in fields) for row in rows]
                return {"operations": shown, **_verdicts(_json("verify", path.name)), **_plan(path)}
            case "result":
                done = run("replay", path.name, "--dot", "trace.dot")
                return {"exit_code": done.exit_code, "replayed": Path("trace.dot").exists()}
            case "violations":
                names = [one["finding"]["name"] for one in json.loads(path.read_bytes())["violations"]]
                return {name: run("replay", path.name, "--violation", name).exit_code for name in names}
            case "checkpoint":
                limit = () if "symmetry" in path.name else ("--states", 10_000)
                found = _json("resume", path.name, *limit, *(() if audits else ("--audit", "none")))
                return {name: found["covered"][name] for name in ("states", "transitions", "levels")}
            case "sweep":
                table = _json("sweep", "./lamp.py:Lamp", "--most", "3,4", "--into", "sweep")
                stored = [json.loads(file.read_bytes()) for file in path.iterdir()]
                return [[one["result"]["verdict"], one["result"] in stored] for one in table["searches"]]
            case "simulated" if path.name.endswith(("servers", "application")):
                done = run("replay", path.name)
                print(done.output, file=sys.stderr)  # pytest shows it if the answer differs
                return {"exit_code": done.exit_code, **_host_files(path)}
            case "simulated":
                node = "counter_node.sh" if "power" in path.name else "echo_node.sh"
                done = run("replay", path.name, "--", "sh", INPUTS / node)
                print(done.output, file=sys.stderr)
                return {"exit_code": done.exit_code, **_host_files(path)}
            case "mutation" | "validation" | "statistics" | "matrix" | "conformance" | "simulation" | "table":
                # Nothing reads these, but their command may replace them.
                shutil.copy(path.with_name("history-register.jsonl"), ".")
                return _repeat_command(path)
            case "crash":
                _create_data_folder()
                return _repeat_command(path)
            case "interrupted":
                _create_data_folder()
                more = ("--points", 100) if "crash" in path.name else ("--runs", 2)
                done = run("resume", path.name, *more)
                print(done.output, file=sys.stderr)
                return {"exit_code": done.exit_code}
            case "proof":
                return {"exit_code": _json("prove", "./lamp.py:Lamp", "--most", 3)["exit_code"]}
            case _:
                return _verdicts(_json("verify", path.with_name("history-register.jsonl")))


def _repeat_command(path: Path) -> dict[str, Any]:
    command = next(command for command in _COMMANDS if path.name in command.split())
    return {"exit_code": _run_command(command).exit_code}


def _choose_model_file(name: str) -> str:
    return next((file for word, file in _SOURCES.items() if word in name), "lamp.py")


def _host_files(run_folder: Path) -> dict[str, Any]:
    """A replay would ignore a list that it cannot read. Runs before release 0.6.0 have none."""
    if not (run_folder / "host-files.json").exists():
        return {}
    from dscheck.simulation.search.host_files import HostFiles

    saved = HostFiles.read(run_folder)
    return {"host_files": len(saved.digests), "tables": list(saved.tables)}


def _plan(run_folder: Path) -> dict[str, Any]:
    """What `record --plan` would repeat. Runs before release 0.4.0 have no plan."""
    if not (run_folder / "plan.json").exists():
        return {}
    from dscheck.recording.plan_file import read_plan

    saved = read_plan(run_folder)
    steps = [f"{step.fault} at {step.time} for {step.duration} on {step.nodes}" for step in saved.plan.steps]
    return {"plan": [saved.system, saved.workload, saved.load_options["clients"], saved.commands, steps]}


def _json(*arguments: object) -> Any:
    done = run(*arguments, "--json", "answer.json")
    assert done.exit_code in (0, 1, 3), done.output
    return json.loads(Path("answer.json").read_bytes())


def _verdicts(verification: dict[str, Any]) -> dict[str, Any]:
    return {"verdict": verification["verdict"], "datatype": verification["history"]["datatype"]}
