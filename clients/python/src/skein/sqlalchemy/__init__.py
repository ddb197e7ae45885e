"""The SQLAlchemy dialect for URLs that begin with skein://."""

from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING

from sqlalchemy.dialects.postgresql import ARRAY, JSONB, Insert, insert

from .version import IS_1_4

if IS_1_4 and not TYPE_CHECKING:
    from .dialect14 import SkeinDialect14 as SkeinDialect
else:
    from .dialect import SkeinDialect

__all__ = ["ARRAY", "JSONB", "Insert", "SkeinDialect", "insert"]

# Alembic knows only the dialects whose support has been imported.
if find_spec("alembic"):
    import_module(".migration", __name__)
