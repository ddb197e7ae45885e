"""Uses sessions and pandas through ADBC without any driver option.

python examples/defaults_adbc.py grpc://127.0.0.1:8815
"""

import sys

import adbc_driver_flightsql.dbapi as flightsql
import pandas


def main(uri: str) -> None:
    with (
        flightsql.connect(uri, autocommit=True) as connection,
        connection.cursor() as cursor,
    ):
        cursor.execute("SET TIME ZONE 'Asia/Tokyo'")
        cursor.execute("SHOW TimeZone")
        assert cursor.fetchall() == [("Asia/Tokyo",)]

        cursor.execute("CREATE SCHEMA defaults")
        connection.adbc_current_db_schema = "defaults"
        names = [
            "jobs",
            "nodes",
            "settings",
            "tables",
            "users",
        ]  # System tables have these names too.
        for name in names:
            pandas.DataFrame({"id": [1, 2]}).to_sql(name, connection, index=False)
        cursor.execute(
            "SELECT table_name FROM information_schema.tables WHERE table_schema = 'defaults' ORDER BY 1"
        )
        assert cursor.fetchall() == [(name,) for name in names]
        assert connection.adbc_get_table_schema("users").names == ["id"]
        cursor.execute("DROP SCHEMA defaults CASCADE")

    # A gateway without authentication ignores the login.
    login = {"username": "ann", "password": "unchecked"}
    with (
        flightsql.connect(uri, db_kwargs=login, autocommit=True) as connection,
        connection.cursor() as cursor,
    ):
        cursor.execute("CREATE TEMP TABLE mine AS SELECT CURRENT_USER AS name")
        cursor.execute("SELECT name FROM mine")
        assert cursor.fetchall() == [("anonymous",)]
    print("the defaults work")


if __name__ == "__main__":
    main(sys.argv[1])
