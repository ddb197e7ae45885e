"""A query that may need a survey of its dates runs when any other query does."""

import warnings

import pytest
from pyarrow import flight
from test_open_dates import APRIL_3

import skein
from skein.notices import KEY

pytestmark = pytest.mark.filterwarnings("ignore::skein.notices.NoticeWarning")

ENDLESS = (
    "SELECT max(typed + i::int % 2) FROM {}.v, generate_series(1, 1e12::bigint) g (i)"
)


@pytest.fixture
def cursor(address, schema):
    settings = {"search_path": schema, "skein.dialect": "duckdb"}
    with (
        skein.connect(address, autocommit=True, settings=settings) as c,
        c.cursor() as cursor,
    ):
        cursor.execute("CREATE TABLE t (id int PRIMARY KEY, day text)")
        cursor.execute(
            "INSERT INTO t VALUES (1, '2024-03-02'), (2, '03/04/2024'), (3, '25/04/2024')"
        )
        cursor.execute(
            "CREATE VIEW v AS SELECT id, TRY_CAST(day AS date) AS typed FROM t"
        )
        yield cursor


@pytest.fixture
def client(address):
    with flight.connect(f"grpc://{address}") as client:
        yield client


def plan(client, query):
    return (
        client.get_flight_info(flight.FlightDescriptor.for_command(query))
        .endpoints[0]
        .ticket
    )


def test_a_fetch_reads_the_rows_of_its_moment(cursor, client, schema):
    ticket = plan(client, f"SELECT typed FROM {schema}.v WHERE id IN (1, 4)")
    cursor.execute("INSERT INTO t VALUES (4, '2024-03-03')")
    assert client.do_get(ticket).read_all().num_rows == 2


def test_planning_does_not_run_the_query(cursor, client, schema):
    cursor.execute("DELETE FROM t WHERE id > 1")
    assert plan(client, ENDLESS.format(schema))


def test_the_stream_has_the_notice(cursor, client, schema):
    rows = client.do_get(
        plan(client, f"SELECT typed FROM {schema}.v WHERE id = 2")
    ).read_all()
    assert rows["typed"].to_pylist() == [APRIL_3]
    assert b"day first" in rows.schema.metadata[KEY]


def test_adbc_gets_the_notice(cursor):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        assert cursor.execute("SELECT typed FROM v WHERE id = 2").fetchall() == [
            (APRIL_3,)
        ]
    assert "day first" in str(caught[0].message)


def test_the_deadline_of_planning_does_not_bound_the_query(cursor, schema):
    cursor.execute("DELETE FROM t WHERE id > 1")
    cursor.adbc_statement.set_options(
        **{"adbc.flight.sql.rpc.timeout_seconds.query": "4"}
    )
    parts, _ = cursor.adbc_execute_partitions(ENDLESS.format(schema))
    assert len(parts) == 1


def test_rows_of_a_rolled_back_transaction_are_not_fetched(cursor):
    cursor.execute("BEGIN")
    cursor.execute("INSERT INTO t VALUES (4, '2024-03-03')")
    parts, _ = cursor.adbc_execute_partitions("SELECT typed FROM v WHERE id = 4")
    with cursor.connection.cursor() as other:
        other.execute("ROLLBACK")
    with pytest.raises(skein.Error, match="25P01"):
        cursor.adbc_read_partition(parts[0])
        cursor.fetchall()
