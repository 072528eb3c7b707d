"""An archive with a checkpoint of each catalogue model. Together they use most of the notation."""

from __future__ import annotations

import json
from collections.abc import Hashable, Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

from dscheck import explore, models

ARCHIVE = "checkpoints.zip"
STATES = 150
_HEADER_BYTES = 16
_MARK = 3
"""`RecordKind::Checkpoint` in the engine."""
_CONTINUATION_BYTES = bytes(range(128, 256))


def write(release: Path) -> None:
    with TemporaryDirectory() as folder, ZipFile(release / ARCHIVE, "w") as archive:
        for name in models.names():
            explore(name, states=STATES, checkpoint=Path(folder, name), checkpoint_interval=1e-6, workers=1)
            for file in (f"{name}/search.json", f"{name}/journal"):
                archive.writestr(ZipInfo(file), Path(folder, file).read_bytes(), ZIP_DEFLATED)


def identify(release: Path) -> dict[str, Hashable]:
    """Return the content of each checkpoint, without the release's number and the elapsed times."""
    identities: dict[str, Hashable] = {}
    with ZipFile(release / ARCHIVE) as archive:
        for name in sorted({file.partition("/")[0] for file in archive.namelist()}):
            manifest = json.loads(archive.read(f"{name}/search.json"))
            del manifest["search"]["dscheck"]
            identities[name] = (json.dumps(manifest), *_read_records(archive.read(f"{name}/journal")))
    return identities


def _read_records(journal: bytes) -> Iterator[bytes]:
    """A mark ends with the elapsed time, as a varint, which is cut off."""
    while journal:
        end = _HEADER_BYTES + int.from_bytes(journal[:8], "little")
        record, journal = journal[_HEADER_BYTES:end], journal[end:]
        yield record[:-1].rstrip(_CONTINUATION_BYTES) if record[0] == _MARK else record


def extract(release: Path, name: str, into: Path) -> Path:
    """Return the folder of one model's checkpoint."""
    with ZipFile(release / ARCHIVE) as archive:
        archive.extractall(into, [f"{name}/search.json", f"{name}/journal"])
    return into / name
