"""Tables with many files, of which only those exist that a statement should open."""

import json

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from deltalake import DeltaTable, write_deltalake


def many_files(lake, name, files, existing):
    """Return a table in which file i has the one row (i, i % 100)."""
    path = lake.root / name
    write_deltalake(path, pa.table({"id": [0], "day": [0]}), partition_by=["day"])
    with (path / f"_delta_log/{1:020}.json").open("w") as log:
        for i in range(1, files):
            # 100,000 such paths fit the plans of three workers only if compressed.
            name = f"f{i}" if existing(i) else "folder/" * 80 + str(i)
            add = {"path": name, "size": 1, "partitionValues": {"day": str(i % 100)}}
            if existing(i):
                pq.write_table(pa.table({"id": [i]}), path / name)
                add["size"] = (path / name).stat().st_size
            add |= {"modificationTime": 1, "dataChange": True}
            print(json.dumps({"add": add | {"stats": '{"numRecords":1}'}}), file=log)
    return path, f"read_delta('{path}')"


@pytest.mark.parametrize("files", [200, 100_100])
def test_counts_and_joins(lake, files):
    path, t = many_files(lake, f"many{files}", files, lambda i: i % 100 == 7)
    DeltaTable(path).create_checkpoint()
    for count in "count(*)", "count(1)":
        assert lake.rows(f"SELECT {count} FROM {t}") == [(files,)]
    got = lake.rows(
        f"SELECT day, count(*) FROM {t} WHERE day > 0 GROUP BY 1 ORDER BY 1"
    )
    assert got == [(day, files // 100) for day in range(1, 100)]
    assert "does not exist" in lake.error(f"SELECT count(id) FROM {t} WHERE day < 3")
    lake.execute(f"CREATE TABLE wanted{files} AS SELECT 7::bigint AS day")
    join = f"{t} JOIN wanted{files} USING (day)"
    assert lake.rows(f"SELECT count(*) FROM {join}") == [(files // 100,)]
    assert lake.rows(f"SELECT sum(id) FROM {join}") == [(sum(range(7, files, 100)),)]


def test_limits(lake):
    _, t = many_files(lake, "limited", 1500, lambda _: True)
    assert "1024 read" in str(lake.rows(f"EXPLAIN SELECT * FROM {t} LIMIT 10"))
    for rest, rows in {
        "LIMIT 10": 10,
        "LIMIT 200 OFFSET 1200": 200,
        "OFFSET 100": 1400,
        "WHERE id % 100 = 1 LIMIT 15": 15,
    }.items():
        assert len(set(lake.rows(f"SELECT id + 1, day FROM {t} {rest}"))) == rows, rest
    for n in 1, 1300:
        assert len(lake.rows(f"SELECT day FROM {t} LIMIT ?", n)) == n
    assert lake.rows(f"SELECT id FROM {t} ORDER BY id DESC LIMIT 1") == [(1499,)]
    for count, rows in {
        "count(id)": 1500,
        "count(DISTINCT day)": 100,
        "count(*) FILTER (WHERE id >= 1400)": 100,
    }.items():
        assert lake.rows(f"SELECT {count} FROM {t}") == [(rows,)], count
