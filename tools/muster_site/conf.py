"""Sphinx's configuration for `make docs`.

The pages are plain Markdown that also reads well on GitHub and on a node. What only the site
needs, such as its navigation, is added here while they are read, and so are the generated parts.
"""

import re
import sys
import tomllib
from pathlib import Path
from typing import Any

from docutils import nodes  # type: ignore[import-untyped]
from sphinx.util import logging  # type: ignore[import-not-found]

_ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(_ROOT / folder) for folder in ("tools", "common", "client")]

from muster_pages import stubs  # noqa: E402 (needs the path)

_INDEXES = ("docs/index", "docs/reference/index", "contributing/README")
_MERMAID = _ROOT / "build/site-tools/node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js"

project = "muster"
release = tomllib.loads((_ROOT / "pyproject.toml").read_text("utf-8"))["project"]["version"]
extensions = ["myst_parser"]
root_doc = _INDEXES[0]
include_patterns = ["*.md", "docs/**.md", "contributing/**.md", "**/README.md"]
exclude_patterns = [".*", "**/.*", "build", "client", "dist", "docs/man"]
exclude_patterns += ["docs/cli.md", "docs/journal.md", "docs/messages.md"]  # they only point on
myst_heading_anchors = 4
smartquotes = False
highlight_language = "text"

html_theme = "furo"
html_title = f"muster {release}"
html_static_path = ["static", str(_MERMAID)]
html_extra_path = ["index.html"]
html_css_files = ["site.css"]
html_copy_source = html_show_copyright = html_use_index = False


def _build_navigation(index: str) -> str:
    """Return a hidden table of contents for each section of an index that lists pages."""
    trees = ""
    for section in re.split(r"(?m)^#+ ", index):
        if links := re.findall(r"(?m)^- \[(.+?)\]\((\S+)\.md\)", section):
            entries = "".join(f"{title.replace('`', '')} <{page}>\n" for title, page in links)
            caption = section.splitlines()[0]
            trees += f"\n```{{toctree}}\n:hidden:\n:caption: {caption}\n{entries}```\n"
    return trees


def _adapt_page(_app: Any, name: str, source: list[str]) -> None:
    def unlink_folder(link: re.Match[str]) -> str:
        return link[1] if ((_ROOT / name).parent / link[2]).is_dir() else link[0]

    text = stubs.read(_ROOT / f"{name}.md")
    text = re.sub(r"\[([^\]]+)\]\(([\w./-]+)\)", unlink_folder, text)
    text = text.replace("```mermaid\n", "```{code-block} text\n:class: diagram\n")
    source[0] = text + _build_navigation(text) if name in _INDEXES else text


def _check_tables(_app: Any, tree: Any) -> None:
    """Warn of rows that were not parsed as a table, which fails the build."""
    for paragraph in tree.findall(nodes.paragraph):
        if re.search(r"(?m)^\|.*\|$", paragraph.astext()):
            logging.getLogger(__name__).warning("a row is outside any table", location=paragraph)


def _set_metadata(_app: Any, environment: Any) -> None:
    for name in environment.found_docs:
        # Every page of the manual must be in the navigation. Others need only links to them.
        if not name.startswith("docs/"):
            environment.metadata[name]["orphan"] = ""
        # Decisions describe the past, and would crowd out the answers.
        if name.startswith("contributing/adr/0"):
            environment.metadata[name]["no-search"] = ""
    environment.metadata["docs/reference/messages"]["tocdepth"] = 2


def _add_diagrams(app: Any, _name: str, _template: str, page: dict[str, Any], _tree: Any) -> None:
    if 'class="diagram ' in page.get("body", ""):
        app.add_js_file(_MERMAID.name)
        app.add_js_file("diagrams.js")


def setup(app: Any) -> None:
    """Connect the hooks; Sphinx calls this."""
    app.connect("source-read", _adapt_page)
    app.connect("doctree-read", _check_tables)
    app.connect("env-updated", _set_metadata)
    app.connect("html-page-context", _add_diagrams)
