"""The names of tables and views."""

from dataclasses import dataclass

from dbt.adapters.base import BaseRelation

_MAX_NAME_BYTES = 63


@dataclass(frozen=True, eq=False, repr=False)
class SkeinRelation(BaseRelation):
    """A table, a view or a materialized view."""

    # A subquery needs no alias, so `--empty` works with a model's own aliases.
    require_alias: bool = False

    def relation_max_name_length(self) -> int:
        """Return the bytes that a name can have."""
        return _MAX_NAME_BYTES

    def temporary(self, suffix: str) -> "SkeinRelation":
        """Return a temporary table named after this relation, cut to fit the suffix."""
        room = _MAX_NAME_BYTES - len(suffix.encode())
        stem = str(self.identifier).encode()[:room].decode(errors="ignore")
        return self.create(identifier=stem + suffix, type=self.Table)
