"""Finds the statements of a text that begin or end a transaction, or that write."""

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import Literal

Control = Literal["begin", "commit", "rollback"]

_CONTROLS: dict[str, Control] = {
    "begin": "begin",
    "start": "begin",
    "commit": "commit",
    "end": "commit",
    "rollback": "rollback",
    "abort": "rollback",
}
_KEYWORD = re.compile(rf"\b(?:{'|'.join(_CONTROLS)})\b", re.IGNORECASE)
_TOKEN = re.compile(
    r"""--[^\r\n]* | /\* | ;
    | [eE]'[^'\\]*(?:(?:\\.|'')[^'\\]*)*' | '[^']*' | "[^"]*"
    | (\$(?:[^\W\d]\w*)?\$).*?\1
    | \w[\w$]*""",
    re.VERBOSE | re.DOTALL,
)
_COMMENT_MARK = re.compile(r"/\*|\*/")
# ROLLBACK TRANSACTION TO is the longest beginning that matters.
_WORDS = 3
_ROW_WRITES = {"insert", "update", "delete", "merge"}
_WRITES = _ROW_WRITES | {
    *("create", "alter", "drop", "undrop", "truncate", "restore", "refresh"),
    *("comment", "grant", "revoke"),
}
_MAY_WRITE = re.compile(rf"\b(?:{'|'.join(_WRITES)}|copy|into)\b", re.IGNORECASE)
_PLAIN_WRITE = re.compile(rf"\s*(?:{'|'.join(_ROW_WRITES)})\b", re.IGNORECASE)


def controls(sql: object) -> list[Control | None]:
    """Return what each statement does to the transaction, or [] if none does anything."""
    if not isinstance(sql, str) or not _KEYWORD.search(sql):
        return []
    found = [
        None if "to" in words else _CONTROLS.get(words[0]) for words in _beginnings(sql)
    ]
    return found if any(found) else []


def leaves_writes(sql: object, before: bool) -> bool:
    """Return whether the open transaction has writes after a SQL text has run.

    before says whether the transaction had written already.
    """
    if not isinstance(sql, str):
        return before
    if not _KEYWORD.search(sql):
        if before or _PLAIN_WRITE.match(sql):
            return True
        if not _MAY_WRITE.search(sql):
            return False
    for words in _beginnings(sql, len(sql)):
        if _CONTROLS.get(words[0]) in ("commit", "rollback") and "to" not in words:
            before = False
        before = before or _writes(words)
    return before


def _writes(words: list[str]) -> bool:
    if words[0] == "copy":
        return "to" not in words
    if words[0] in ("with", "select"):
        return any(
            word == "into"
            or word in ("update", "delete")
            and last not in ("for", "key")
            for last, word in pairwise(words)
        )
    temporary = words[0] == "create" and {"temp", "temporary"} & set(words[:4])
    return words[0] in _WRITES and not temporary


def _beginnings(sql: str, limit: int = _WORDS) -> Iterator[list[str]]:
    """Yield the first words of each statement."""
    words: list[str] = []
    at, previous, in_body = 0, "", False
    while token := _TOKEN.search(sql, at):
        text, at = token[0].lower(), token.end()
        if text == "/*":
            at = _comment_end(sql, at)
        if text.startswith(("/*", "--")):
            continue
        if in_body:  # The END of a function's BEGIN ATOMIC is no commit.
            in_body = not (text == "end" and previous == ";")
        elif (previous, text) == ("begin", "atomic") and words[1:2] in (
            ["function"],
            ["or"],
        ):
            in_body = True
        elif text == ";":
            if words:
                yield words
            words = []
        elif len(words) < limit:
            words.append(text)
        previous = text
    if words:
        yield words


def _comment_end(sql: str, at: int) -> int:
    depth = 1
    for mark in _COMMENT_MARK.finditer(sql, at):
        depth += 1 if mark[0] == "/*" else -1
        if not depth:
            return mark.end()
    return len(sql)
