"""Save the rows of a history in the forms in which users have them."""

from __future__ import annotations

import bz2
import gzip
import io
import json
import lzma
import tarfile
import zipfile
from compression import zstd
from random import Random

import openpyxl

COMPRESSORS = {"": bytes, ".gz": gzip.compress, ".xz": lambda data: lzma.compress(data, preset=0)}
COMPRESSORS |= {".bz2": bz2.compress, ".zst": zstd.compress}
ENCODINGS = ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "cp1252")
NOISE = ("starting 3 clients", "", "PASS", "# run 7", "[WARN] read tcp 10.0.0.1:80: i/o timeout, retrying")
PREFIXES = ("client-1  | ", "2024/03/05 10:00:01 ", "[10:00:01] INFO ")
TIME_FORMATS = (
    lambda time: time,
    lambda time: str(time).replace(".", ","),
    lambda time: f"2024-03-05 10:00:{time:05.2f} +0000 UTC",
    lambda time: f"2024-03-05T11:00:{time:05.2f}+01:00[Europe/Paris]",
    lambda time: f"10:00:{time:05.2f}",
)


def vary_cells(rows: list[dict], random: Random) -> list[dict]:
    """Change the format of the times, and add an unused column."""
    format_time, extra = random.choice(TIME_FORMATS), random.choice([{}, {"host": "n1"}])
    return [row | {name: format_time(row[name]) for name in ("start", "end")} | extra for row in rows]


def quote(cell: object, separator: str) -> str:
    return f'"{cell}"' if separator in str(cell) else str(cell)


def with_noise(lines: list[str], random: Random, keep: int = 0) -> list[str]:
    """Insert other lines, except between the first `keep` lines."""
    lines = list(lines)
    for _ in range(random.randrange(3)):
        lines.insert(random.randint(keep, len(lines)), random.choice(NOISE))
    return random.sample(NOISE, random.randrange(3)) + lines


def as_delimited(rows: list[dict], random: Random) -> list[str]:
    separator = random.choice(",;\t")
    header, *lines = (
        separator.join(quote(cell, separator) for cell in cells)
        for cells in (rows[0], *map(dict.values, rows))
    )
    if random.random() < 0.3:
        lines.insert(random.randint(0, len(lines)), header)
    title = random.choice([[], [f"sep={separator}"], ["run-7" + separator * (len(rows[0]) - 1)]])
    return title + with_noise([header, *lines], random, keep=2)


def as_bars(rows: list[dict], random: Random) -> list[str]:
    header, *lines = (
        " | ".join(f"{cell:<4}" for cell in cells) for cells in (rows[0], *map(dict.values, rows))
    )
    rule, boxed = "+".join(["------"] * len(rows[0])), [f"| {line} |" for line in lines]
    query = f"mysql> select {', '.join(rows[0])} from history;"
    psql = [f" {header}", rule, *(f" {line}" for line in lines), f"({len(lines)} rows)"]
    mysql = [
        query,
        f"+{rule}+",
        f"| {header} |",
        f"+{rule}+",
        *boxed,
        f"+{rule}+",
        "4 rows in set (0.00 sec)",
    ]
    return random.choice([psql, mysql, ["# Run 7", f"| {header} |", "|" + ":--|" * len(rows[0]), *boxed]])


def as_log(lines: list[str], random: Random) -> list[str]:
    prefix = random.choice(("", *PREFIXES))
    lines = with_noise([prefix + line for line in lines], random)
    if random.random() < 0.3:
        return [json.dumps({"log": f"{line}\n", "stream": "stdout", "time": "10:00"}) for line in lines]
    return lines


def as_json(rows: list[dict], random: Random) -> list[str]:
    return as_log([json.dumps(row, ensure_ascii=False) for row in rows], random)


def as_logfmt(rows: list[dict], random: Random) -> list[str]:
    pairs = (" ".join(f"{name}={quote(cell, ' ')}" for name, cell in row.items()) for row in rows)
    return as_log([f'level=info msg="all done" {line}' for line in pairs], random)


def as_workbook(rows: list[list]) -> bytes:
    workbook, file = openpyxl.Workbook(), io.BytesIO()
    for row in rows:
        workbook.active.append(row)
    workbook.save(file)
    return file.getvalue()


def encode(lines: list[str], random: Random) -> bytes:
    end = random.choice(["\n", "\r\n", "\r"])
    return (end.join(lines) + random.choice([end, ""])).encode(random.choice(ENCODINGS))


def as_zip(files: dict[str, bytes]) -> bytes:
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return file.getvalue()


def as_tar(files: dict[str, bytes]) -> bytes:
    file = io.BytesIO()
    with tarfile.open(fileobj=file, mode="w:gz") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
    return file.getvalue()


def save_files(rows: list[dict], random: Random) -> dict[str, bytes]:
    """Return the files of a history in a random combination of forms."""
    rows = vary_cells(rows, random)
    parts = {"run": rows}
    if random.random() < 0.4:
        dropped = random.choice(["client", None])
        parts = {}
        for row in rows:
            parts.setdefault(row["client"], []).append({name: row[name] for name in row if name != dropped})
    if random.random() < 0.05:
        tables = {
            name: [["Run 7"], [*part[0]], *([*row.values()] for row in part)] for name, part in parts.items()
        }
        return {f"{name}.xlsx": as_workbook(table) for name, table in tables.items()}
    write = random.choice([as_delimited, as_bars, as_json, as_logfmt])
    suffix, compress = random.choice(list(COMPRESSORS.items()))
    return {
        f"{name}.txt{suffix}": compress(encode(write(part, random), random)) for name, part in parts.items()
    }
