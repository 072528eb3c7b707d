"""MkDocs hooks: add the generated pages, expand the navigation, and check that pages are self-contained.

The pages come from `catalogue`, which knows nothing of MkDocs: another tool would be given the same files.
"""

from __future__ import annotations

import logging
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import catalogue
import json_fields
import options
import page_cache
import pictures
from mkdocs.structure.files import File

if TYPE_CHECKING:
    from mkdocs.config.defaults import MkDocsConfig
    from mkdocs.structure.files import Files

_log: Final = logging.getLogger("mkdocs.hooks.dscheck")
_CACHE: Final = Path(__file__).parents[2] / "dist" / "site-cache"
_REFERENCES: Final = {"reference/command-line.md": options.render, "reference/json.md": json_fields.render}
_NAMED_FENCE: Final = re.compile(r"^```(\w+) ([\w.-]+)$", re.MULTILINE)
_FETCHED: Final = re.compile(
    r"<(?:script|link|img|iframe|object|source)\b[^>]*\b(?:src|href|data)=[\"']?(?:https?:)?//[^>]*>"
)


def on_config(config: MkDocsConfig) -> None:
    """Add the catalogue's pages to the navigation."""
    config.nav = _expanded(config.nav or [])


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Add the generated files."""
    pages = page_cache.load_or_generate(_CACHE, catalogue.list_inputs(), lambda: catalogue.pages(_log.info))
    for path, content in {**pictures.styles(), **pages}.items():
        files.append(File.generated(config, path, content=content))


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    """Add a page's generated part, and show a file's name above the block that a reader saves under it."""
    if render := _REFERENCES.get(page.file.src_uri):
        markdown += f"\n{render()}\n"
    named = _NAMED_FENCE.sub(r'``` { .\1 title="\2" }', markdown)
    return (
        named.replace(catalogue.OVERVIEW_MARKER, catalogue.overview())
        if catalogue.OVERVIEW_MARKER in named
        else named
    )


def on_post_page(output: str, page: Any, **_: Any) -> None:
    """Warn where a page would fetch something from elsewhere."""
    for found in _FETCHED.findall(output):
        _log.warning("%s fetches what is not part of the site: %s", page.file.src_uri, found)


def _expanded(nav: list[Any]) -> list[Any]:
    """Replace the entry `catalogue/` with the generated pages."""
    found: list[Any] = []
    for entry in nav:
        if isinstance(entry, dict):
            found += [{key: _expanded(of) if isinstance(of, list) else of} for key, of in entry.items()]
        elif entry == "catalogue/":
            found += catalogue.navigation()
        else:
            found.append(entry)
    return found
