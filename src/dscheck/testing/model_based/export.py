"""Writes runs that cover a model to files in the Informal Trace Format, for another tool's test driver.

The files are `run-1.itf.json`, `run-2.itf.json` and so on. A conformance test performs the same runs before
its random ones.
"""

import re
from pathlib import Path
from typing import Final

from dscheck.checker.traces.itf import render_itf
from dscheck.common.account import Account, Doubt, Exercise
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.verdict import Verdict
from dscheck.testing.model_based.accounting import account_for_cover, measure_shares
from dscheck.testing.model_based.cover import Cover, CoverOptions
from dscheck.testing.model_based.result import Conformance, build_result
from dscheck.testing.model_based.walker import ModelWalker

RUN_FILE: Final = re.compile(r"run-\d+\.itf\.json")


def export_runs(walker: ModelWalker, options: CoverOptions, folder: Path, strictness: Account) -> Conformance:
    """Write a file for each run, in place of the folder's earlier ones. No implementation is tested.

    `strictness` is an account with only `strict` and the accepted doubts.
    """
    model, cover = walker.model, Cover(walker, options)
    walks = list(cover.generate_runs())
    digits = len(str(len(walks)))
    try:
        folder.mkdir(parents=True, exist_ok=True)
        for file in folder.iterdir():
            if RUN_FILE.fullmatch(file.name):
                file.unlink()
        for number, walk in enumerate(walks, 1):
            description = f"run {number} of {len(walks)} that cover the {options.kind} of {model}"
            text = render_itf(walker.build_trace(walk), description, params=model.params)
            (folder / f"run-{number:0{digits}}.itf.json").write_text(text, "utf-8")
    except OSError as error:
        raise DscheckError(f"cannot write {error.filename or folder}: {error.strerror}") from error

    account = account_for_cover(walker, cover) + strictness
    if not walks:
        doubt = Doubt("there is no run", "no action of the model is enabled at the start", name="no-step")
        account += Account(untested=(doubt,))
    steps = sum(len(walk.calls) for walk in walks)
    verdict = (account + Account(exercised=(Exercise("step", steps),))).verdict(complete=True)
    headline = f"wrote {plural(len(walks), 'run')} of {model} with {plural(steps, 'step')} to {folder}"
    if verdict is not Verdict.HOLDS:
        headline += f", but {account.obstacle}"
    return build_result(model, verdict, headline, shares=measure_shares(walker, cover), account=account)
