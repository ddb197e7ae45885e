"""Reads a result past the gateway: an endpoint for each tablet, at its worker.

    python examples/direct_adbc.py grpc://127.0.0.1:8815
"""

import sys

import adbc_driver_flightsql.dbapi as flight_sql

ROWS, TABLETS = 100_000, 4


def main(uri):
    with flight_sql.connect(uri, autocommit=True) as connection, connection.cursor() as cursor:
        cursor.execute("DROP TABLE IF EXISTS direct_python")
        cursor.execute(f"CREATE TABLE direct_python (id BIGINT PRIMARY KEY) PARTITION BY HASH (id) WITH (tablets = {TABLETS})")
        cursor.execute(f"INSERT INTO direct_python SELECT * FROM generate_series(1, {ROWS})")
        cursor.execute("SET skein.direct_endpoints = on")
        cursor.execute("SELECT id FROM direct_python")  # the driver reads all endpoints at the same time
        together = cursor.fetch_arrow_table().num_rows
        # Or one by one, each perhaps by another process.
        endpoints, _ = cursor.adbc_execute_partitions("SELECT id FROM direct_python")
        apart = 0
        for endpoint in endpoints:
            cursor.adbc_read_partition(endpoint)
            apart += cursor.fetch_arrow_table().num_rows
    print(f"{together} rows together, {apart} from {len(endpoints)} endpoints")


if __name__ == "__main__":
    main(sys.argv[1] if len(sys.argv) > 1 else "grpc://127.0.0.1:8815")
