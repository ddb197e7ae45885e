"""An extension of Python-Markdown that reads pages as GitHub does.

The generator's own parser differs from GitHub's in nested lists, in code inside lists, in `|` inside tables, and
in anchors. This extension replaces it with markdown-it, which follows CommonMark.
"""

import html
import re
from collections import Counter
from collections.abc import Iterable
from typing import Any
from xml.etree import ElementTree

from markdown import Extension, Markdown
from markdown.blockparser import BlockParser
from markdown_it import MarkdownIt
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_alias

LEXERS = {"sql": "postgresql", "": "text"}


def code_block(_renderer: Any, tokens: Any, index: int, *_: Any) -> str:
    """Render a code block in the form that the theme styles."""
    code, language = tokens[index].content, tokens[index].info.partition(" ")[0].lower()
    if language == "mermaid":
        return f'<pre class="mermaid" data-search-exclude=""><code>{html.escape(code)}</code></pre>'
    lexer = get_lexer_by_alias(LEXERS.get(language, language))
    kind = "highlight result" if code.startswith("┌") else "highlight"
    return str(highlight(code, lexer, HtmlFormatter(cssclass=kind, wrapcode=True)))


def raw_html(_renderer: Any, tokens: Any, index: int, *_: Any) -> str:
    """Drop comments. Refuse tags other than <br>, because GitHub hides a placeholder such as <name>."""
    text = re.sub(r"(?s)<!--.*?-->", "", tokens[index].content).strip()
    if text not in ("", "<br>"):
        raise ValueError(f"HTML in a page: {text}")
    return "<br/>" if text else ""


class Parser(BlockParser):  # type: ignore[misc]
    """Builds the whole tree of a page, with GitHub's anchors."""

    source = ""

    def run(self, lines: list[str]) -> list[str]:
        """Take the page's text, as the first preprocessor, so that the others cannot change it."""
        self.source = "\n".join(lines)
        return []

    def parseDocument(self, lines: Iterable[str]) -> ElementTree.ElementTree:
        """Parse a page."""
        parser = MarkdownIt("commonmark").enable(["table", "strikethrough"])
        for name in ("fence", "code_block"):
            parser.add_render_rule(name, code_block)
        for name in ("html_block", "html_inline"):
            parser.add_render_rule(name, raw_html)
        root = ElementTree.fromstring("<div>" + parser.render(self.source) + "</div>")
        seen: Counter[str] = Counter()
        for element in root.iter():
            if re.fullmatch("h[1-6]", element.tag):
                anchor = re.sub(
                    r"[^\w -]", "", "".join(element.itertext()).lower()
                ).replace(" ", "-")
                element.set(
                    "id", f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
                )
                seen[anchor] += 1
            # The serializer would take a literal "&lt;" for an entity.
            element.text = element.text and element.text.replace("&", "&amp;")
            element.tail = element.tail and element.tail.replace("&", "&amp;")
        return ElementTree.ElementTree(root)


class GitHubMarkdown(Extension):  # type: ignore[misc]
    """Installs the parser."""

    def extendMarkdown(self, md: Markdown) -> None:
        """Also remove the steps that the parser makes needless."""
        md.parser = Parser(md)
        md.preprocessors.register(md.parser, "gfm", 1000)
        md.treeprocessors.deregister("inline")
        md.treeprocessors.deregister("prettify")


makeExtension = GitHubMarkdown
