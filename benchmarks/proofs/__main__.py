"""Counts the models that `prove` proves for all sizes, and gives the CPU time of each attempt.

    python -m benchmarks.proofs [NAME...]

The models of the catalogue and the standard benchmarks are tried without their own lemmas. A model counts if
some parameter is free. Each is tried once, since its result repeats.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from pathlib import Path
from time import process_time

from benchmarks.process import format_row
from dscheck import Model
from dscheck.checker.catalogue import model_class, names
from dscheck.checker.proof.all_sizes.strategy import infer_proof
from dscheck.checker.proof.automatic import ALL_SIZES

WIDTHS = (34, 6, 7)


def without_lemmas(cls: type[Model]) -> type[Model]:
    return type(cls.__name__, (cls,), dict.fromkeys(declared.name for declared in cls().declared("lemma")))


def list_folder(folder: str) -> Iterator[tuple[str, type[Model]]]:
    for file in sorted((Path(__file__).parent / folder).glob("[a-z]*.py")):
        yield f"{folder}/{file.stem}", model_class(str(file))


def list_groups() -> dict[str, list[tuple[str, type[Model]]]]:
    return {
        "catalogue": [(name, without_lemmas(model_class(name))) for name in names()],
        "standard benchmarks": list(list_folder("standard")),
        "with lemmas": list(list_folder("with_lemmas")),
    }


def try_model(name: str, model: Model) -> bool:
    properties, start = [declared.name for declared in model.declared("always")], process_time()
    if not properties:
        print(name.ljust(sum(WIDTHS)), "no invariant")
        return False
    inference = infer_proof(model, properties, ALL_SIZES.seconds, lambda: None)
    is_proved = inference.is_proved and bool(inference.free)
    outcome = f"free: {', '.join(inference.free)}" if is_proved else inference.obstacle
    lemmas = str(len(inference.lemmas)) if is_proved else ""
    print(
        format_row([name, f"{process_time() - start:.1f}", lemmas], WIDTHS).ljust(sum(WIDTHS)),
        outcome,
        flush=True,
    )
    return is_proved


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME")
    wanted = parser.parse_args().names
    print(format_row(["model", "CPU s", "lemmas"], WIDTHS), "outcome")
    for title, models in list_groups().items():
        if results := [try_model(name, cls()) for name, cls in models if not wanted or name in wanted]:
            print(f"{title}: {sum(results)} of {len(results)} are proved")


if __name__ == "__main__":
    main()
