"""Warns of a write that reaches a registered frame in place of the stored table that it hides."""

from collections.abc import Iterator

from .. import notices
from .query import Query
from .runner import Runner
from .tokens import generated, quote, split

# The words before the table that a statement changes.
_VERBS = {
    *(("insert", "into"), ("replace", "into"), ("ignore", "into"), ("merge", "into")),
    *(("delete", "from"), ("alter", "table"), ("update",)),
}
_MODIFIERS = {"only", "if", "exists"}

_HIDDEN_TABLE = generated("""
    SELECT stored.table_schema, stored.table_name
    FROM information_schema.tables AS stored, information_schema.tables AS frame
    WHERE frame.table_schema ~ '^pg_temp_' AND lower(frame.table_name) = lower($1)
        AND stored.table_schema !~ '^pg_temp_' AND lower(stored.table_name) = lower($1)
        AND stored.table_schema = ANY (current_schemas(false))
    ORDER BY array_position(current_schemas(false), stored.table_schema) LIMIT 1""")


class HiddenTables:
    """The names of a session's registered frames, which come before its stored tables."""

    def __init__(self, runner: Runner) -> None:
        self._runner = runner
        self._frames: set[str] = set()

    def add(self, name: str) -> None:
        """Note a registered frame."""
        self._frames.add(name.lower())

    def discard(self, name: str) -> None:
        """Forget a frame."""
        self._frames.discard(name.lower())

    def warn(self, sql: str) -> None:
        """Warn of each frame that a text writes to, if it hides a stored table."""
        if not self._frames:
            return
        targets = (name for tokens in split(sql) for name in _targets(Query(tokens)))
        for name in dict.fromkeys(n for n in targets if n.lower() in self._frames):
            found = self._runner.run(Query.bind(_HIDDEN_TABLE, [name])).tuples()
            for stored in (".".join(map(quote, row)) for row in found):
                notices.warn_of(
                    f"the statement changes the registered frame {name}, which is "
                    f"temporary and hides the stored table {stored}. To change that "
                    f"table, write {stored}, or call unregister({name!r}) first."
                )


def _targets(query: Query) -> Iterator[str]:
    """Yield the unqualified names of the tables that a statement changes."""
    tokens = [token for token in query.tokens if token.key not in _MODIFIERS]
    query = Query(tokens)
    for i, token in enumerate(tokens):
        before = query.key(i - 2), query.key(i - 1)
        if not token.name or "." in (query.key(i - 1), query.key(i + 1)):
            continue
        loads = before == ("", "copy") and all(t.key != "to" for t in tokens)
        truncates = query.key(0) == "truncate"
        if before in _VERBS or before[1:] in _VERBS or loads or truncates:
            yield token.name
