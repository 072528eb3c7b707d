"""The build backend: maturin's, with the manual in the wheel, and a one-line message if Rust is unusable.

If cargo is not on the PATH, maturin downloads a private toolchain, unless MATURIN_NO_INSTALL_RUST is set.
"""

import re
import shutil
import subprocess
import sys
import tomllib
from base64 import urlsafe_b64encode
from collections.abc import Callable
from functools import wraps
from hashlib import sha256
from pathlib import Path
from traceback import walk_tb
from typing import Any, NoReturn
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

import maturin

MANIFEST = tomllib.loads(Path(__file__).with_name("Cargo.toml").read_text("utf-8"))
MIN_RUST: str = MANIFEST["workspace"]["package"]["rust-version"]
INSTALLER = "puccinialin"
"""The package with which maturin installs Rust."""


def fail(problem: str) -> NoReturn:
    sys.exit(f"dscheck needs Rust {MIN_RUST} or later, but {problem}: see https://rustup.rs")


def check_cargo_version() -> None:
    output = subprocess.run(["cargo", "--version"], capture_output=True, text=True).stdout
    found = re.match(r"cargo (\d+)\.(\d+)", output)
    if found is None:
        fail("`cargo --version` failed")
    if [int(part) for part in found.groups()] < [int(part) for part in MIN_RUST.split(".")]:
        fail(f"found {found[0]}")


def get_requires_for_build_wheel(config_settings: Any = None) -> list[str]:
    """Return the packages that the build needs. Exit if it cannot have a recent Rust."""
    requirements: list[str] = maturin.get_requires_for_build_wheel(config_settings)
    if shutil.which("cargo"):
        check_cargo_version()
    elif INSTALLER not in requirements:
        fail("cargo was not found")
    return requirements


def is_from_installer(error: BaseException) -> bool:
    """Return whether the installer raised the error, or could not be imported."""
    if isinstance(error, ImportError) and error.name == INSTALLER:
        return True
    modules = (frame.f_globals.get("__name__", "") for frame, _ in walk_tb(error.__traceback__))
    return any(module.partition(".")[0] == INSTALLER for module in modules)


def explain_failed_installation(hook: Callable[..., str]) -> Callable[..., str]:
    """Wrap a hook of maturin, so that it exits with one line if Rust cannot be installed."""

    @wraps(hook)
    def run(*args: Any, **kwargs: Any) -> str:
        try:
            return hook(*args, **kwargs)
        except (Exception, SystemExit) as error:  # the installer exits on a platform that it does not know
            if not is_from_installer(error):
                raise
            is_exit = isinstance(error, SystemExit)
            reason = "unsupported platform" if is_exit else str(error).partition("\n")[0]
            fail(f"cargo was not found, and installing it failed ({reason or type(error).__name__})")

    return run


def build_wheel(wheel_directory: str, *args: Any, **kwargs: Any) -> str:
    """Add docs/ as dscheck/docs/. maturin would need a symbolic link, which a Windows checkout lacks."""
    name = explain_failed_installation(maturin.build_wheel)(wheel_directory, *args, **kwargs)
    with ZipFile(Path(wheel_directory, name)) as wheel:
        files = {entry: wheel.read(entry) for entry in wheel.infolist()}
    record = next(entry for entry in files if entry.filename.endswith(".dist-info/RECORD"))
    for page in sorted([*Path("docs").rglob("*.md"), *Path("docs/schemas").glob("*.json")]):
        path, content = f"dscheck/{page.as_posix()}", page.read_bytes()
        digest = urlsafe_b64encode(sha256(content).digest()).decode().rstrip("=")
        files[ZipInfo(path)] = content
        files[record] += f"{path},sha256={digest},{len(content)}\n".encode()
    with ZipFile(Path(wheel_directory, name), "w") as wheel:
        for entry, content in files.items():
            wheel.writestr(entry, content, ZIP_DEFLATED)
    return name


get_requires_for_build_editable = get_requires_for_build_sdist = get_requires_for_build_wheel
build_editable = explain_failed_installation(maturin.build_editable)
build_sdist = explain_failed_installation(maturin.build_sdist)
prepare_metadata_for_build_editable = explain_failed_installation(maturin.prepare_metadata_for_build_editable)
prepare_metadata_for_build_wheel = explain_failed_installation(maturin.prepare_metadata_for_build_wheel)
