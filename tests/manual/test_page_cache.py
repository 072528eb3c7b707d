"""The site's generated pages are reused until one of their inputs changes."""

from __future__ import annotations

from pathlib import Path
from runpy import run_path

from support.source_tree import ROOT


def test_pages_are_generated_again_only_after_a_change(tmp_path: Path) -> None:
    load_or_generate = run_path(str(ROOT / "docs/generator/page_cache.py"))["load_or_generate"]
    folder, source = tmp_path / "cache", tmp_path / "model.py"
    source.write_text("one", "utf-8")
    assert load_or_generate(folder, [source], lambda: {"a.md": "first"}) == {"a.md": "first"}
    assert load_or_generate(folder, [source], lambda: {"a.md": "second"}) == {"a.md": "first"}
    source.write_text("two", "utf-8")
    assert load_or_generate(folder, [source], lambda: {"a.md": "third"}) == {"a.md": "third"}
    assert len(list(folder.iterdir())) == 1
