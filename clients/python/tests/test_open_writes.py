"""Writes whose rows could end in another column or table than the user expects."""

import pandas as pd
import polars as pl
import pytest

import skein

pytestmark = pytest.mark.filterwarnings("error::skein.NoticeWarning")

short = pd.DataFrame({"id": [1], "price": [80]})


@pytest.fixture
def shop(db):
    return db.execute("CREATE TABLE line (id int, discount int DEFAULT 0, Price int)")


def test_append_matches_a_shorter_frame_by_name(shop):
    frames = short, pl.DataFrame({"PRICE": [80], "id": [1]}), shop.sql("FROM short")
    for frame in frames:
        shop.append("line", frame)
    assert shop.table("line").fetchall() == [(1, 0, 80)] * 3


def test_append_matches_other_frames_by_position(shop):
    shop.append("line", pd.DataFrame({"price": [1], "id": [2], "discount": [3]}))
    with pytest.warns(skein.NoticeWarning, match="2 of the 3 columns"):
        shop.append("line", pd.DataFrame({"id": [4], "other": [5]}))
    assert shop.sql("FROM line ORDER BY id").fetchall() == [(1, 2, 3), (4, 5, None)]
    with pytest.raises(skein.CatalogException, match="nothing"):
        shop.append("nothing", short)


@pytest.mark.parametrize("by_name", [False, True])
def test_an_index_shifts_no_column(shop, by_name):
    full = short.assign(discount=5)[["id", "discount", "price"]]
    for frame in short, full:
        with pytest.warns(skein.NoticeWarning, match="index .* is not stored"):
            shop.append("line", frame.rename_axis("row"), by_name=by_name)
    shop.append("line", short.set_index("id"), by_name=by_name)
    found = shop.sql("FROM line ORDER BY discount").fetchall()
    assert found == [(1, 0, 80), (1, 0, 80), (1, 5, 80)]


def test_an_index_fills_the_first_column_if_the_others_fit(shop):
    frame = pd.DataFrame({"key": [7], "discount": [5], "price": [80]})
    shop.append("line", frame.set_index("key"))
    assert shop.table("line").fetchall() == [(7, 5, 80)]


def test_append_needs_no_select(shop):
    shop.execute("""CREATE ROLE clerk; GRANT USAGE ON SCHEMA own TO clerk;
        GRANT INSERT ON line TO clerk; SET ROLE clerk""")
    try:
        shop.begin().append("line", short).commit()
    finally:
        shop.execute("RESET ROLE; DROP OWNED BY clerk; DROP ROLE clerk")
    assert shop.table("line").fetchall() == [(1, 0, 80)]


@pytest.mark.parametrize(
    "write",
    [
        lambda db: db.execute("INSERT INTO line SELECT * FROM short"),
        lambda db: db.sql("INSERT INTO line FROM short RETURNING id"),
        lambda db: db.execute("INSERT INTO line VALUES (1, 80); SELECT 1"),
        lambda db: db.executemany("INSERT INTO line VALUES (?, ?)", [(1, 80)]),
        lambda db: db.sql("FROM short").insert_into("line"),
    ],
)
def test_a_short_insert_warns(shop, write):
    with pytest.warns(skein.NoticeWarning, match='"Price" gets its default') as caught:
        write(shop)
    assert [warning.filename for warning in caught] == [__file__]
    assert shop.table("line").fetchall() == [(1, 80, None)]


def test_inserts_that_shift_nothing_are_quiet(shop, connection):
    shop.execute("""INSERT INTO line BY NAME FROM short; INSERT INTO line (id, price) FROM short;
        INSERT INTO line SELECT id FROM short; INSERT INTO line DEFAULT VALUES;
        CREATE TABLE g (a int, b int GENERATED ALWAYS AS (a + 1) STORED);
        INSERT INTO g VALUES (1)""")
    assert len(shop.table("line")) == 4
    connection.execute("CREATE TABLE t (a int, b int)")
    assert connection.execute("INSERT INTO t VALUES (1)").rowcount == 1


@pytest.mark.parametrize(
    "write",
    [
        lambda db: db.execute("INSERT INTO sales VALUES (3, 4)"),
        lambda db: db.sql('UPDATE ONLY "Sales" SET price = 0'),
        lambda db: db.sql("DELETE FROM SALES; SELECT 1"),
        lambda db: db.sql("WITH d AS (DELETE FROM sales RETURNING id) FROM d"),
        lambda db: db.sql(
            "MERGE INTO sales USING short ON true WHEN MATCHED THEN DELETE"
        ),
        lambda db: db.sql("TRUNCATE TABLE sales"),
        lambda db: db.sql("ALTER TABLE IF EXISTS sales ADD note text"),
        lambda db: db.executemany("INSERT INTO sales VALUES (?, ?)", [(3, 4)]),
        lambda db: db.append("sales", short),
        lambda db: db.sql("FROM short").insert_into("sales"),
    ],
)
def test_a_write_to_a_frame_that_hides_a_table_warns(db, write):
    db.register("sales", short).execute("CREATE TABLE sales AS FROM sales")
    with pytest.warns(skein.NoticeWarning, match='"own"."sales"') as caught:
        write(db)
    assert [warning.filename for warning in caught] == [__file__]
    assert db.sql("FROM own.sales").fetchall() == [(1, 80)]


def test_a_table_that_the_same_text_creates(db):
    db.register("Sales", short)
    with pytest.warns(skein.NoticeWarning, match="unregister"):
        db.execute("CREATE TABLE sales AS FROM sales; DELETE FROM sales")


def test_other_writes_are_quiet(db):
    db.register("sales", short).execute("UPDATE sales SET id = 2")
    db.execute("CREATE TABLE sales AS FROM sales; INSERT INTO own.sales FROM sales")
    db.execute("DELETE FROM pg_temp.sales")
    db.unregister("sales").append("sales", short)
    assert db.sql("SELECT sum(id) FROM sales").fetchall() == [(5,)]
