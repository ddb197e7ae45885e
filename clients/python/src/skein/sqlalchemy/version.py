"""The installed version of SQLAlchemy."""

import sqlalchemy

IS_1_4 = sqlalchemy.__version__.startswith("1.")
