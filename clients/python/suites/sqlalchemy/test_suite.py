from sqlalchemy.testing import provision, suite
from sqlalchemy.testing.suite import *


@provision.temp_table_keyword_args.for_db("skein")
def _temporary(config, engine):
    return {"prefixes": ["TEMPORARY"]}


@provision.set_default_schema_on_connection.for_db("skein")
def _set_schema(config, connection, schema):
    connection.execute(f"SET search_path = {schema}").close()
    connection.commit()


class ServerSideCursorsTest(suite.ServerSideCursorsTest):
    def _is_server_side(self, cursor):
        """The suite recognizes only the cursors of SQLAlchemy's own drivers."""
        return cursor.streams
