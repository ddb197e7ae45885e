"""JSON files whose rows are not objects, compared with DuckDB."""

import gzip
import json

import duckdb
import pytest

ROWS = 200_000


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ('[["name","people"],\n["Alder","120"]]', ""),
        ("[1,2.5,null]", ""),
        ('["2024-01-01"]', ""),
        ('[1,"a",null,{"a":1},[2]]', ""),
        ("[1,2]\n[3]\n", ""),
        ('"a"\n"b"', ""),
        ("42", ""),
        ("[]", ""),
        ('[{"a":1},null,{"a":2}]', ""),
        ('{"a":1}\nnull\n', ", records = true"),
        ("[1,2]", ", format = 'newline_delimited'"),
        ("[1,2]", ", format = 'unstructured', records = 'auto'"),
        ("[1,2]", ", format = 'array', columns = {x: 'INT'}"),
        ('[{"a":1},{"b":2}]', ", records = false, columns = {x: 'JSON'}"),
    ],
)
def test_small_files(lake, tmp_path, text, options):
    path = lake.root / f"{tmp_path.name}.json"
    path.write_text(text)
    sql = f"FROM read_json('{path}'{options})"
    assert lake.table(sql).to_pylist() == duckdb.sql(sql).to_arrow_table().to_pylist()


@pytest.mark.parametrize("name", ["lines.jsonl", "array.json", "array.json.gz"])
def test_large_files(lake, name):
    rows = [[i, i % 7] if i % 100 else None for i in range(ROWS)]
    text = "\n".join(map(json.dumps, rows)) if "lines" in name else json.dumps(rows)
    path, table = lake.root / name, name.replace(".", "_")
    path.write_bytes(gzip.compress(text.encode()) if "gz" in name else text.encode())
    lake.execute(f"CREATE TABLE copied_{table} (pair int[])")
    lake.execute(f"COPY copied_{table} FROM '{path}'")
    assert lake.cli("load", path, "--table", table, "--create").returncode == 0
    want = [(ROWS, sum(row[0] * row[1] for row in rows if row))]
    for source in (f"'{path}'", f"copied_{table}", table):
        sql = f"SELECT count(*), sum(r[1] * r[2]) FROM {source} t(r)"
        assert lake.rows(sql) == want


def test_a_late_row_decides_the_columns(lake):
    path = lake.root / "late.jsonl"
    objects = '{"a": 1}\n' * ROWS
    path.write_text(objects + "null\n")
    assert lake.rows(f"SELECT count(*), sum(a) FROM '{path}'") == [(ROWS + 1, ROWS)]
    path.write_text(objects + "5\n")
    assert lake.rows(f"SELECT count(\"json\") FROM '{path}'") == [(ROWS + 1,)]
    error = lake.error(f"FROM read_json('{path}', records = true)")
    assert f"line {ROWS + 1}: the record is a JSON number" in error
    skipping = f"SELECT count(*), sum(a) FROM read_json('{path}', ignore_errors = true)"
    assert lake.rows(skipping) == [(ROWS, ROWS)]
