"""Secrets are masked in each of their encodings, and nothing else is."""

from __future__ import annotations

import json
import shlex
from base64 import b64encode
from collections.abc import Callable
from html import escape
from pathlib import Path
from urllib.parse import quote, quote_plus

import pytest

from dscheck.common import redaction
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.redaction import mask, mask_folder, mask_json, mask_variables, register_passed, restore
from dscheck.recording.assertions.statements import _format as format_operand

TOKEN = "sk_made_up_4711_abcdef"
AWKWARD = "zebra \"é'/<&+\\quux"


@pytest.fixture(autouse=True)
def forget_passed_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(redaction, "_passed", {})


@pytest.mark.parametrize(
    ("name", "value", "secret"),
    [
        ("PAYMENTS_API_KEY", TOKEN, TOKEN),
        ("ANY_NAME", TOKEN, TOKEN),
        ("PGPASSWORD", "s3cret", "s3cret"),
        ("SHOP_TOKEN", "swordfish", "swordfish"),
        ("SECRET_KEY_BASE", "0a1b2c3d4e", "0a1b2c3d4e"),
        ("AWS_SECRET_ACCESS_KEY", "/Jalr/K7MDENG+bPx", "/Jalr/K7MDENG+bPx"),
        ("SHOP_AUTH", "Bearer made-up-4711", "made-up-4711"),
        ("DATABASE_URL", "postgresql://ann:open%2Fsesame@db/test", "open/sesame"),
        ("DATABASE_URL", "postgresql://ann:root@db/test", "postgresql://ann:root@db/test"),
        ("SENTRY_DSN", "https://0a1b2c3d4e@errors.test/1", "0a1b2c3d4e"),
        ("ETCDCTL_USER", "ann:s3cret", "s3cret"),
        ("SIGNING_KEY", "-----BEGIN KEY-----\nMIIBVQIBADANBg\nkqhkiG9w0BAQEF\n", "kqhkiG9w0BAQEF"),
    ],
)
def test_secrets_of_the_environment_are_masked(monkeypatch: pytest.MonkeyPatch, name, value, secret):
    monkeypatch.delenv("PYTEST_CURRENT_TEST")  # it quotes the parameters
    monkeypatch.setenv(name, value)
    masked = mask(f"got {secret}.")
    assert secret not in masked
    assert masked.startswith(f"got ***{name}")
    assert mask(masked) == masked
    assert restore(masked, "plan.json") == f"got {secret}."


def test_a_token_under_any_name_is_secret_once_a_program_gets_it(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("SHOP", "made-up-4711")
    assert mask("made-up-4711") == "made-up-4711"
    register_passed({"SHOP": "made-up-4711"})
    assert mask(b"\xffmade-up-4711") == b"\xff***SHOP***"


@pytest.mark.parametrize("name", ["SHOP_SECRET", "SHOP"])
@pytest.mark.parametrize(
    "value",
    [
        *("", "1", "true", "20000000", "10.0.0.1:20001", "read", "process", "postgres", "linearizable"),
        *("repeatable-read", "/run/secrets/key12", "./Data/Node12", "data/node12.db", __file__),
    ],
)
def test_ordinary_values_stay(name: str, value: str):
    register_passed({name: value})
    assert mask(f"got {value}.") == f"got {value}."


def test_settings_stay_in_a_plan():
    variables = {
        "LANG": "en_US.UTF-8",
        "TZ": "America/Los_Angeles",
        "BUG": "stale-read",
        "JAVA_OPTS": "-Xmx512m -Xss1m",
        "API": "http://localhost:8080/v1",
        "AUTH_BACKEND": "database",
        "HAS_TOKEN": "1",
    }
    register_passed(variables)
    assert mask_variables(variables) == variables


@pytest.mark.parametrize(
    "encode",
    [
        *(quote, quote_plus, json.dumps, repr, escape, shlex.quote),
        lambda text: json.dumps(json.dumps(text)),
        lambda text: escape(repr(text.encode())),
    ],
)
def test_encodings_are_masked(monkeypatch: pytest.MonkeyPatch, encode: Callable[[str], str]):
    monkeypatch.setenv("DB_PASSWORD", AWKWARD)
    assert "zebra" not in mask(encode(AWKWARD))


@pytest.mark.parametrize("user", ["", "a", "an", "ann"])
def test_a_basic_header_is_masked(monkeypatch: pytest.MonkeyPatch, user: str):
    monkeypatch.setenv("DB_PASSWORD", "s3cret")
    before, _, after = mask(b64encode(f"{user}:s3cret".encode())).split(b"***")
    assert len(before) <= 4 * (len(user) + 1) // 3 + 1
    assert len(after.rstrip(b"=")) <= 1


def test_a_truncated_token_is_masked(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("SHOP_KEY", TOKEN)
    assert mask(f"{TOKEN[:14]}… {TOKEN[:12]}...") == "***SHOP_KEY:cut14***… ***SHOP_KEY:cut12***..."


@pytest.mark.parametrize("cut", [lambda text: shorten(text, 400), lambda text: format_operand([text])])
def test_shortening_leaves_no_part_of_a_secret(cut, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("SHOP_KEY", secret := "Zq7/Zq8+Zq9ZqRZq4bZq")
    for start in range(0, 500, 7):
        assert "Zq" not in mask(cut(f"{'.' * start}{secret}".ljust(520, ".")))


def test_json_keeps_its_structure_and_its_distinct_values(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("SHOP_KEY", TOKEN)
    monkeypatch.setenv("DB_PASSWORD", AWKWARD)
    monkeypatch.setenv("FIELD_SECRET", "datatype")
    register_passed({"SHOP_KEY": "made-up-4711"})
    values = [TOKEN, f"{TOKEN}x", TOKEN[:12], "made-up-4711", AWKWARD, quote(AWKWARD), escape(AWKWARD)]
    text = mask_json(json.dumps({"datatype": values}))
    assert not any(word in text for word in ("made", "zebra"))
    assert len(set(json.loads(text)["datatype"])) == len(values)


def test_a_plan_has_only_the_name_of_a_secret(monkeypatch: pytest.MonkeyPatch):
    variables = {"SHOP": "made-up-4711", "DB_PASSWORD": "root", "DEBUG": "1"}
    register_passed(variables)
    assert mask("root: DB_PASSWORD=root") == "root: DB_PASSWORD=***DB_PASSWORD***"
    stored = mask_variables(variables)
    assert stored == {"SHOP": "***SHOP***", "DB_PASSWORD": "***DB_PASSWORD***", "DEBUG": "1"}
    monkeypatch.setattr(redaction, "_passed", {})
    monkeypatch.setenv("DB_PASSWORD", "root")
    with pytest.raises(DscheckError, match=r"plan\.json needs the variable SHOP, .*: set SHOP in"):
        restore(stored, "plan.json")
    monkeypatch.setenv("SHOP", "made-up-4711")
    assert restore(stored, "plan.json") == variables


def test_a_folder_is_masked(monkeypatch: pytest.MonkeyPatch, tmp_path: Path):
    monkeypatch.setenv("SHOP_KEY", TOKEN)
    (folder := tmp_path / "run").joinpath("n0").mkdir(parents=True)
    for file in (folder / "history.jsonl", folder / "n0.log", folder / "n0/data", tmp_path / ".env"):
        file.write_text(f'"{TOKEN}"\n')
    (folder / "n0/link").symlink_to(tmp_path / ".env")
    mask_folder(folder)
    assert (folder / "history.jsonl").read_text() == (folder / "n0.log").read_text() == '"***SHOP_KEY***"\n'
    assert (folder / "n0/data").read_text() == f'"{"*" * len(TOKEN)}"\n'
    assert TOKEN in (tmp_path / ".env").read_text()
