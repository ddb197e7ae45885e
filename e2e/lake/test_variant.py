"""A table with a variant column."""

import json

import pyarrow as pa
import pyarrow.parquet as pq


def test_only_the_variant_is_refused(lake):
    path = lake.root / "variant"
    (path / "_delta_log").mkdir(parents=True)
    variant = {"metadata": b"\1\0\0", "value": b"\0"}
    pq.write_table(pa.table({"v": [variant], "s": ["a"]}), path / "f")
    fields = [{"name": "v", "type": "variant"}, {"name": "s", "type": "string"}]
    schema = json.dumps({"type": "struct", "fields": fields})
    actions = [
        {"protocol": {"minReaderVersion": 3, "readerFeatures": ["variantType"]}},
        {"metaData": {"format": {"provider": "parquet"}, "schemaString": schema}},
        {"add": {"path": "f"}},
    ]
    (path / f"_delta_log/{0:020}.json").write_text("\n".join(map(json.dumps, actions)))
    scan = f"FROM read_delta('{path}')"
    assert lake.rows(f"SELECT s FROM (SELECT * {scan}) t") == [("a",)]
    assert lake.rows(f"SELECT count(*) {scan}") == [(1,)]
    for sql in (scan, f"SELECT count(v) {scan}", f"SELECT s {scan} WHERE v IS NULL"):
        error = lake.error(sql)
        assert "0A000" in error and '"variant" of column "v"' in error
