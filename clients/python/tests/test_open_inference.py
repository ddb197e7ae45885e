"""The types that the sessions of open() infer for text files."""

import warnings
from datetime import datetime, time

import pytest

import skein
from skein.notices import NoticeWarning

BUS = "line,day,leaves\n1,2024-03-01,9:30\n2,2024-03-01,10:30\n3,2024-03-02,\n"


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "bus.csv").write_text(BUS)


def test_times_compare_as_times(db, tmp_path):
    (tmp_path / "bus.json").write_text('{"at":"9:30","all":["9:30"]}\n{"at":"10:30"}')
    with warnings.catch_warnings():
        warnings.simplefilter("error", NoticeWarning)
        assert db.sql("SELECT max(leaves) FROM 'bus.csv'").fetchone() == (time(10, 30),)
        assert db.sql(
            """SELECT max("at"), max("all") FROM 'bus.json'"""
        ).fetchone() == (
            time(10, 30),
            [time(9, 30)],
        )
        late = "SELECT line, day + leaves FROM 'bus.csv' WHERE leaves > '9:45'"
        assert db.sql(late).fetchall() == [(2, datetime(2024, 3, 1, 10, 30))]
        labels = (
            "SELECT line || ' at ' || leaves FROM 'bus.csv' ORDER BY leaves LIMIT 1"
        )
        assert db.sql(labels).fetchall() == [("1 at 9:30",)]
        db.execute("""CREATE TABLE bus AS FROM 'bus.csv'; INSERT INTO bus FROM 'bus.csv';
            CREATE MATERIALIZED VIEW last AS SELECT max(leaves) FROM 'bus.csv';
            REFRESH MATERIALIZED VIEW last""")
        assert db.sql("SELECT min(leaves) FROM bus").fetchone() == (time(9, 30),)
        assert db.table("last").fetchall() == [(time(10, 30),)]


def test_other_dialects_keep_text(db):
    db.execute("SET skein.dialect = postgresql")
    assert db.sql("SELECT leaves FROM 'bus.csv' LIMIT 1").fetchall() == [("9:30",)]


def test_a_mistake_keeps_its_error(db):
    with pytest.raises(skein.BinderException, match="arrives"):
        db.sql("SELECT hour(leaves), arrives FROM 'bus.csv'")


@pytest.fixture
def big(tmp_path):
    """A file whose only fraction lies just after the first block, where no sample looks."""
    row = "a" * 100 + ",1\n"
    text = "name,n\n" + row * 11_000 + "b,1.5\n" + row * 160_000
    (tmp_path / "big.csv").write_text(text)


def test_a_preview_leaves_no_wrong_type(db, big):
    head = db.sql("FROM 'big.csv' LIMIT 5")
    assert head.types[1] == "BIGINT" and "bigint" in repr(head)
    assert [n for _, n in head.fetchall()] == [1] * 5
    assert db.sql("SELECT max(n) FROM 'big.csv'").fetchall() == [(1.5,)]
    assert db.sql("FROM 'big.csv' LIMIT 5").types[1] == "DOUBLE"


@pytest.mark.parametrize(
    "statement",
    [
        "SELECT n FROM 'big.csv' LIMIT 0",
        "SELECT n FROM 'big.csv' WHERE name = 'b' LIMIT 5",
        "SELECT n FROM 'big.csv' ORDER BY n DESC LIMIT 5",
        "SELECT DISTINCT n FROM 'big.csv' LIMIT 5",
        "SELECT n FROM 'big.csv' LIMIT 5 OFFSET 10999",
        "SELECT n FROM 'big.csv' USING SAMPLE 9 LIMIT 5",
        "SELECT n FROM 'big.csv' QUALIFY row_number() OVER (ORDER BY n DESC) = 1 LIMIT 5",
        "SELECT n FROM (FROM 'big.csv' OFFSET 10999) LIMIT 5",
        "SELECT n FROM read_csv('big.csv', sample_size = -1) LIMIT 5",
        "CREATE TABLE t AS SELECT n FROM 'big.csv' LIMIT 5; FROM t",
        "CREATE VIEW v AS SELECT n FROM 'big.csv' LIMIT 5; FROM v",
        "PREPARE p AS SELECT n FROM 'big.csv' LIMIT 5; EXECUTE p",
    ],
)
def test_other_statements_examine_all_rows(db, big, statement):
    assert db.sql(statement).types == ["DOUBLE"]


@pytest.mark.parametrize("way", ["register", "variable", "to_table"])
def test_a_stored_preview_has_the_types_of_all_rows(db, big, way):
    with db.cursor() as other:
        head = (other if way == "variable" else db).sql("FROM 'big.csv' LIMIT 5")
        if way == "register":
            db.register("t", head)
        elif way == "variable":
            db.execute("CREATE TABLE t AS FROM head")
        else:
            head.to_table("t")
    assert db.table("t").types[1] == "DOUBLE"


def test_a_copied_result_keeps_its_order(db):
    db.register("t", db.sql("FROM range(5) ORDER BY range DESC"))
    assert db.table("t").fetchall() == [(4,), (3,), (2,), (1,), (0,)]


@pytest.mark.parametrize(
    ("usual", "late", "first"),
    [
        ("1.200", "1.200,5", 1200),
        ("007", "8", "007"),
        ("03/04/2024", "x", "03/04/2024"),
    ],
)
def test_a_preview_has_the_values_of_the_file(db, tmp_path, usual, late, first):
    row = "a" * 100 + f"\t{usual}\n"
    text = "name\tn\n" + row * 11_000 + f"b\t{late}\n" + row * 160_000
    (tmp_path / "big.csv").write_text(text)
    assert db.sql("SELECT n FROM 'big.csv' LIMIT 1").fetchall() == [(first,)]


@pytest.mark.parametrize("clause", ["LIMIT 1101", "LIMIT 1 OFFSET 1100"])
def test_a_preview_reaches_a_text_after_the_first_block(db, tmp_path, clause):
    row = "a" * 1000 + ",1\n"
    (tmp_path / "big.csv").write_text("name,n\n" + row * 1100 + "b,x\n" + row * 16_000)
    assert db.sql("SELECT n FROM 'big.csv' LIMIT 1").fetchall() == [(1,)]
    assert db.sql(f"SELECT n FROM 'big.csv' {clause}").fetchall()[-1] == ("x",)
