# sections.py - an extension of Sphinx that writes sections.json, the text that the search reads.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   scripts/lib/site-tools/sections.py

import json
from collections.abc import Iterator

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.search.en import SearchEnglish


def one_line(node: nodes.Node) -> str:
    """Return the text of a node without its line breaks."""
    return " ".join(node.astext().split())


def passages(parent: nodes.Node) -> Iterator[str]:
    """Yield the paragraphs, examples and rows of tables in a section, but not in its subsections."""
    for node in parent.children:
        if isinstance(node, nodes.row):
            yield " | ".join(one_line(cell) for cell in node.children)
        elif isinstance(node, nodes.paragraph | nodes.literal_block):
            yield one_line(node)
        elif not isinstance(node, nodes.section | nodes.system_message):
            yield from passages(node)


def sections(app: Sphinx, page: str) -> Iterator[dict[str, object]]:
    """Yield the sections of a page, in the form that static/search-index.js describes."""
    for section in app.env.get_doctree(page).findall(nodes.section):
        yield {
            "url": f"{app.builder.get_target_uri(page)}#{section['ids'][0]}",
            "page": one_line(app.env.titles[page]),
            "heading": one_line(section.children[0]),
            "passages": list(passages(section)),
        }


def write_sections(app: Sphinx, error: Exception | None) -> None:
    """Write the sections of all pages that are not marked with no-search."""
    if error:
        return
    pages = sorted(page for page in app.env.found_docs if "no-search" not in app.env.metadata[page])
    manual = {
        "stopWords": sorted(SearchEnglish.stopwords),
        "sections": [section for page in pages for section in sections(app, page)],
    }
    (app.outdir / "sections.json").write_text(json.dumps(manual))


def setup(app: Sphinx) -> None:
    """Register the function above.  Sphinx calls this."""
    app.connect("build-finished", write_sections)
