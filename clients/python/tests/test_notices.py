import json
import warnings

import pytest
import servers
from adbc_driver_flightsql import dbapi
from pyarrow import flight

import skein

AMBIGUOUS, PLAIN = "day,n\n03/04/2024,1\n", "day,n\nsoon,1\n"
QUERY = "SELECT * FROM read_csv('a.csv')"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    root = tmp_path_factory.mktemp("files")
    with servers.dev("--file-roots", str(root)) as address:
        yield address, root


def test_each_execution_warns_of_its_own_notices(server):
    address, root = server
    with skein.connect(address, autocommit=True) as c, c.cursor() as cursor:
        cursor.execute("CREATE TABLE t (day text, n int)")
        insert = f"INSERT INTO t {QUERY} WHERE n = ?"
        for run in [
            lambda: cursor.execute(QUERY).fetchall(),
            lambda: cursor.execute(QUERY).fetch_arrow(),
            lambda: cursor.execute(insert, [1]),
            lambda: cursor.executemany(insert, [[1], [2]]),
            lambda: cursor.executescript(f"INSERT INTO t {QUERY}; SELECT 1"),
            lambda: cursor.adbc_execute_partitions(QUERY),
        ]:
            for content in [PLAIN, AMBIGUOUS, PLAIN]:
                (root / "a.csv").write_text(content)
                with warnings.catch_warnings(record=True) as caught:
                    warnings.simplefilter("always")
                    run()
                assert [
                    (w.category, w.filename, "date_format" in str(w.message))
                    for w in caught
                ] == [(skein.NoticeWarning, __file__, True)] * (content == AMBIGUOUS)
        assert cursor.execute("SELECT count(*) FROM t").fetchone() == (9,)


def test_a_truncating_division_warns(server):
    address, _ = server
    mean = "SELECT sum(n) / count(*) FROM (VALUES (1::bigint), (2)) v(n) WHERE n > ?"
    with skein.connect(address, autocommit=True) as c, c.cursor() as cursor:
        for _ in range(2):
            with pytest.warns(skein.NoticeWarning, match="numeric_rules") as caught:
                assert cursor.execute(mean, [0]).fetchone() == (1,)
            assert len(caught) == 1
        c.cursor().execute("SET skein.division_notice = off").close()
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            assert cursor.execute(mean, [0]).fetchone() == (1,)


def test_plain_drivers_read_the_notices(server):
    address, root = server
    (root / "a.csv").write_text(AMBIGUOUS)

    def told(schema):
        return "date_format" in json.loads(schema.metadata[b"skein.notices"])[0]

    with dbapi.connect(f"grpc://{address}", autocommit=True) as c, c.cursor() as cursor:
        for statement in [QUERY, f"CREATE TABLE plain AS {QUERY}"]:
            assert told(cursor.execute(statement).fetch_arrow_table().schema)
        assert cursor.rowcount == 1
    with flight.connect(f"grpc://{address}") as client:
        assert told(client.do_get(flight.Ticket(QUERY)).read_all().schema)
        insert = flight.FlightDescriptor.for_command(f"INSERT INTO plain {QUERY}")
        assert told(client.get_flight_info(insert).schema)
