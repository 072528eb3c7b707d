"""An archive with the saved counterexample of each mutant in the catalogue."""

from __future__ import annotations

import json
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

import dscheck
from dscheck import explore, models
from dscheck.checker.catalogue import model_class

ARCHIVE = "counterexamples.zip"


def write(release):
    with ZipFile(release / ARCHIVE, "w") as archive:
        for name in models.names():
            for mutant in model_class(name).mutants:
                saved = explore(mutant(**mutant.caught.params)).to_json()
                if saved["trace"] is not None:  # an unreached goal has none
                    text = json.dumps(saved).replace(f"{Path(dscheck.__file__).parents[1]}/", "")
                    archive.writestr(ZipInfo(f"{name}:{mutant.__name__}"), text, ZIP_DEFLATED)


def list_names(release):
    with ZipFile(release / ARCHIVE) as archive:
        return archive.namelist()


def identify(release):
    with ZipFile(release / ARCHIVE) as archive:
        return {name: _select_replayed(json.loads(archive.read(name))) for name in archive.namelist()}


def _select_replayed(saved):
    """Return what a replay reads of a result. That excludes costs, and places in the source."""
    finding = [saved["finding"][field] for field in ("kind", "name", "arguments", "reasons", "failure")]
    model = [saved["model"]["params"], saved["model"].get("revision") or saved["dscheck"]]
    return json.dumps([saved["schema"], model, saved["request"]["properties"], finding, saved["trace"]])


def read(release, name):
    with ZipFile(release / ARCHIVE) as archive:
        return json.loads(archive.read(name))
