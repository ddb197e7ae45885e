import marimo
from marimo._sql.engines.sqlalchemy import SQLAlchemyEngine


def test_sql_cells_and_the_catalog(engine, schema):
    marimo.sql("CREATE TABLE t (id int PRIMARY KEY, name text)", engine=engine)
    marimo.sql("CREATE VIEW v AS SELECT id FROM t", engine=engine)
    marimo.sql("INSERT INTO t VALUES (7)", engine=engine)
    assert list(marimo.sql("SELECT id FROM v", engine=engine, output=False)["id"]) == [
        7
    ]

    (database,) = SQLAlchemyEngine(engine).get_databases(
        include_schemas=True, include_tables=True, include_table_details=True
    )
    assert database.name == "skein"
    (tables,) = (s.tables for s in database.schemas if s.name == schema)
    assert {t.name: [(c.name, c.type) for c in t.columns] for t in tables} == {
        "t": [("id", "integer"), ("name", "string")],
        "v": [("id", "integer")],
    }
