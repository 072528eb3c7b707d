"""Warnings of a sleep, a missing call, and a missing `await` or `yield from`."""

import gc
import sys
import warnings
from textwrap import indent

import pytest

from dscheck import Verdict, explore
from dscheck.checker import catalogue
from support.doubts import list_mistakes

MODEL = """
import asyncio, contextlib, functools, gc, time
from time import sleep as nap
from dscheck import *

class Wallet:
    def save(self): ...

    def flush(self):
        self.save

    def union(self): ...

    def wait(self, sleep):
        sleep(0)

    async def pay(self): ...

    def lock(self):
        yield

    @property
    def size(self):
        return 1

IS_SLOW = False
blink = functools.partial(time.sleep, 0)
doze = lambda: time.sleep(0)

def lock_new():
    return Wallet().lock()

def retry(sleep=time.sleep):
    sleep(0)

@contextlib.contextmanager
def transaction():
    yield

def rows():
    try: yield 1
    finally: pass

def back_off():
    nap(0)

class Shop(Model):
    done: bool = var(False)
    wallet = var(Wallet())

    {header} run(self):
        self.done = True
{body}
        {end}

    @always
    def is_valid(self):
        return self.done in (False, True)
"""
ACTION = {"header": "@action\n    def", "end": ""}
PROCESS = {"header": "@process\n    def", "end": "pass; yield"}
COROUTINE = {"header": "@process\n    async def", "end": ""}


def search(folder, kind, body, **options):
    (file := folder / "ineffective_calls.py").write_text(MODEL.format(body=indent(body, " " * 8), **kind))
    return explore(catalogue.load_class(file, ""), strict=True, **options)


@pytest.mark.parametrize(
    ("kind", "body", "advice"),
    [
        (PROCESS, "time.sleep(0)", "write `yield`"),
        (PROCESS, "back_off()", "call back_off with `yield from`"),
        (PROCESS, "from time import sleep\nsleep(0)", "write `yield`"),
        (PROCESS, "doze()", "write `yield`"),
        (PROCESS, "retry()", "write `yield`"),
        (PROCESS, "for row in rows(): yield; break", "skipped if this loop ends early"),
        (PROCESS, "blink()", "write `yield`"),
        (PROCESS, "Wallet().wait(nap)", "call wait with `yield from`"),
        (ACTION, "Wallet().flush()", "add ()"),
        (PROCESS, "lock_new()", "write `yield from`"),
        (PROCESS, "transaction()", "write `with`"),
        (ACTION, "self.wallet.save", "add ()"),
        (ACTION, "paid = getattr(self.wallet, 'pay')()", "write `await`"),
        (COROUTINE, "nap(0)", "await asyncio.sleep"),
        (ACTION, "wallet = Wallet()\nwallet.save", "add ()"),
        (ACTION, "if Wallet().save: pass", "add ()"),
        (ACTION, "Wallet().pay()", "write `await`"),
        (ACTION, "for pay in [Wallet().pay]: pay()", "this call of pay never runs"),
        (COROUTINE, "Wallet().pay()", "write `await`"),
        (ACTION, "Wallet().lock()", "write `yield from`"),
        (PROCESS, "def wait(): yield\nwait()", "write `yield from`"),
    ],
)
@pytest.mark.sampled(12, ci=2)
def test_a_slip_gets_one_warning(kind, body, advice, tmp_path):
    result = search(tmp_path, kind, body)
    [warning] = list_mistakes(result)
    assert advice in warning
    assert result.verdict is Verdict.UNDECIDED


@pytest.mark.parametrize(
    ("kind", "body"),
    [
        (ACTION, "back_off()"),
        (PROCESS, "time.sleep(0)\nyield"),
        (PROCESS, "nap = abs\nnap(0)"),
        (PROCESS, "retry(abs); retry(sleep=abs)"),
        (PROCESS, "if IS_SLOW: nap(1)"),
        (PROCESS, "yield from (None or lock_new())"),
        (PROCESS, "if not self.done: nap(1)"),
        (ACTION, "Wallet().union()"),
        (PROCESS, "for row in rows(): yield"),
        (ACTION, "Wallet().size"),
        (ACTION, "try: Wallet().save\nexcept AttributeError: pass"),
        (ACTION, "list(Wallet().lock())"),
    ],
)
@pytest.mark.sampled(12, ci=2)
def test_similar_correct_code_gets_none(kind, body, tmp_path):
    assert search(tmp_path, kind, body).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_disabled_step_may_drop_its_coroutine(direct, tmp_path):
    body = "gc.collect(1)\npaying = Wallet().pay()\nrequire(choose([False, True]))\npaying.close()"
    assert search(tmp_path, ACTION, body, direct=direct).verdict is Verdict.HOLDS
    gc.collect()  # the last ones, of which Python would warn in another test


def test_python_warns_of_coroutines_again_after_a_search(tmp_path):
    before = warnings._warn_unawaited_coroutine, sys.get_coroutine_origin_tracking_depth()
    search(tmp_path, ACTION, "Wallet().pay()")
    assert (warnings._warn_unawaited_coroutine, sys.get_coroutine_origin_tracking_depth()) == before
