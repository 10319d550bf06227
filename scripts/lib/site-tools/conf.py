# conf.py - the settings with which scripts/site runs Sphinx.
#
# The pages are plain Markdown, and have no markup for Sphinx.  README.md is the home page, and the
# navigation is made from the list in docs/README.md.  The other Markdown files of the source become
# pages too, so that links to them work, but they are neither in the navigation nor in the search.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   scripts/lib/site-tools/conf.py

import posixpath
import re
import subprocess
import sys
from pathlib import Path

from sphinx.application import Sphinx
from sphinx.util import logging

TOP = Path(__file__).resolve().parents[3]
INDEX = "docs/README.md"

# A line of an index: an item of a list, or a row of a table, that begins with a link to a page
ENTRY = re.compile(r"^[-|] \[(.+?)\]\(([\w./-]+)\.md\)", re.MULTILINE)

# An address on another host, in a place from which a browser loads without a click
OTHER_HOST = re.compile(
    r"""(?:<(?!a\s)\w+\s[^>]*?\b(?:src|srcset|href|data)=|url\(|@import\s)["']?((?:https?:)?//[^"')\s>]+)"""
)


def source_files() -> list[str]:
    """Return the files that git has or would add, relative to the top of the source."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    return subprocess.check_output(command, cwd=TOP, text=True).split("\0")


# Sphinx imports sections.py from this folder.
sys.path.append(str(Path(__file__).parent))

project = "pg_quorum"
copyright = "2026, pg_quorum developers"
extensions = ["myst_parser", "sections"]
root_doc = "README"

include_patterns = [name for name in source_files() if name.endswith(".md")]
exclude_patterns = [name for name in source_files() if (TOP / name).is_symlink()]
exclude_patterns += [".git", "**/node_modules"]

# Read Markdown as GitHub does.
myst_heading_anchors = 6
myst_enable_extensions = ["html_image"]
myst_disable_syntax = ["myst_line_comment", "myst_block_break", "myst_target", "myst_role"]
smartquotes = False
highlight_language = "none"

# Examples in SQL have commands of psql, which the highlighter does not know.
suppress_warnings = ["misc.highlighting_failure"]

html_theme = "furo"
html_title = "pg_quorum"
html_copy_source = False
html_use_index = False
templates_path = ["templates"]
html_static_path = ["static"]
html_css_files = ["site.css"]


def entries(page: str, text: str) -> dict[str, str]:
    """Return the pages that a part of an index lists, each with its title."""
    folder = posixpath.dirname(page)
    return {posixpath.normpath(f"{folder}/{path}"): title for title, path in ENTRY.findall(text)}


def navigation_line(target: str, title: str) -> str:
    """Return an entry of the navigation.  Sphinx calls the home page "self" there."""
    return f"{title} <self>" if target == root_doc else f"{title} </{target}>"


def navigation(page: str, text: str) -> str:
    """Return Sphinx's markup for the navigation below an index.  Its headings become captions."""
    markup = ""
    for part in re.split(r"^(?=## )", text, flags=re.MULTILINE):
        heading = re.match(r"## (.*)", part)
        lines = [navigation_line(target, title) for target, title in entries(page, part).items()]
        if lines:
            caption = [f":caption: {heading[1]}"] if heading else []
            markup += "\n".join(["", "```{toctree}", ":hidden:", *caption, "", *lines, "```", ""])
    return markup


def with_navigation(text: str, markup: str) -> str:
    """Put the navigation after the title, because it would otherwise belong to the last section."""
    title, rest = text.split("\n", 1)
    return f"{title}\n{markup}\n{rest}"


def place_page(app: Sphinx, page: str, source: list[str]) -> None:
    """Add the navigation to the home page or an index, or mark a page that is not in it.

    Sphinx warns of each unmarked page that the navigation lacks.
    """
    contents = (TOP / INDEX).read_text()
    is_extra = not page.startswith("docs/") and page not in entries(INDEX, contents)
    if page == root_doc:
        source[0] = with_navigation(source[0], navigation(INDEX, contents))
    elif is_extra or f"{page}.md" == INDEX:
        # The index has a word of each page, and would be among the results of most searches.
        app.env.metadata[page].update({"orphan": "", "no-search": ""})
    elif page.startswith("docs/") and page.endswith("/README"):
        source[0] = with_navigation(source[0], navigation(page, source[0]))


def unlink_folders(app: Sphinx, page: str, source: list[str]) -> None:
    """Keep only the text of each link to a folder of the source, for which the site has no page."""

    def replace(link: re.Match[str]) -> str:
        return link[1] if ((TOP / page).parent / link[2]).is_dir() else link[0]

    source[0] = re.sub(r"\[([^]]+)\]\(([\w./-]+)\)", replace, source[0])


def finish(app: Sphinx, error: Exception | None) -> None:
    """Write the start page, and warn of all that the site would load from another host."""
    if error:
        return
    start = f'<!doctype html><meta http-equiv="refresh" content="0; url={root_doc}.html">\n'
    (app.outdir / "index.html").write_text(start)
    for file in [*app.outdir.rglob("*.html"), *app.outdir.rglob("*.css")]:
        for address in OTHER_HOST.findall(file.read_text()):
            logging.getLogger(__name__).warning("%s loads %s from another host", file, address)


def setup(app: Sphinx) -> None:
    """Register the functions above.  Sphinx calls this."""
    app.connect("source-read", place_page)
    app.connect("source-read", unlink_folders)
    app.connect("build-finished", finish)
