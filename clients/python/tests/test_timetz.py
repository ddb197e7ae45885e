from datetime import time, timedelta, timezone

import pyarrow as pa


def test_texts_and_times_fill_a_timetz(connection):
    cursor = connection.execute("SET TIME ZONE 'Asia/Kolkata'")
    cursor.execute("CREATE TABLE t (v timetz(0), list timetz[])")
    texts = pa.table({"v": ["01:00:00.7+03"], "list": [["01:00+01", "02:00"]]})
    times = pa.table({"v": [time(12)], "list": [[time(4)]]})
    cursor.adbc_ingest("t", texts, mode="append")
    cursor.adbc_ingest("t", times, mode="append")
    aware = time(9, 30, tzinfo=timezone(timedelta(hours=2)))
    cursor.execute("INSERT INTO t VALUES (?, ?)", (aware, [aware]))
    assert cursor.execute("SELECT * FROM t ORDER BY v").fetchall() == [
        ("01:00:01+03", ["01:00:00+01", "02:00:00+05:30"]),
        ("12:00:00+05:30", ["04:00:00+05:30"]),
        ("09:30:00+02", ["09:30:00+02"]),
    ]
