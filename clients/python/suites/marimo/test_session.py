"""SQL cells whose engine is a session of skein.open()."""

import os
import shutil
import subprocess
import sys
from datetime import timedelta
from pathlib import Path

import marimo
import pandas as pd
import pytest

NOTEBOOK = Path(__file__).with_name("notebook.py")


def cell(db, sql):
    frame = marimo.sql(sql, engine=db, output=False)
    return None if frame is None else [list(frame[name]) for name in frame.columns]


def test_cells_share_the_session(db):
    db.register("eggs", pd.DataFrame({"n": [4]}))
    assert cell(db, "SET TimeZone = 'Asia/Tokyo'") is None
    cell(db, "CREATE TEMP TABLE t AS SELECT n, TIMESTAMPTZ '2024-03-01' AS m FROM eggs")
    (n,), (m,) = cell(db, "FROM t")
    assert (n, m.month) == (4, 3)
    assert len(db.table("t")) == 1


def test_a_cell_reads_variables(db):
    nests = pd.DataFrame({"n": [4, 6]})
    large = db.sql("FROM nests WHERE n > 5")
    both = marimo.sql("FROM nests, large ORDER BY 1", engine=db, output=False)
    assert list(both["n"]) == list(nests.n)
    assert list(both["n_1"]) == [large.fetchone()[0]] * 2


def test_a_transaction_spans_cells(db):
    for sql in (
        "CREATE TABLE t (n int)",
        "BEGIN",
        "INSERT INTO t VALUES (1)",
        "ROLLBACK",
    ):
        cell(db, sql)
    assert cell(db, "SELECT count(*) FROM t") == [[0]]


def test_a_cell_leaves_a_pending_result(db):
    db.execute("SELECT 1")
    assert cell(db, "SELECT INTERVAL '1 year'") == [[timedelta(360)]]
    assert db.fetchall() == [(1,)]


@pytest.mark.parametrize("kernel", [False, True])
def test_a_notebook(kernel, tmp_path):
    copy = shutil.copy(NOTEBOOK, tmp_path)  # marimo writes a cache beside it.
    export = ["-m", "marimo", "export", "html", copy, "-o", "page.html"]
    subprocess.run(
        [sys.executable, *(export if kernel else [copy])],
        cwd=tmp_path,
        env=os.environ | {"MARIMO_SKIP_UPDATE_CHECK": "1", "HOME": str(tmp_path)},
        timeout=120,
        check=True,
    )
    assert (tmp_path / "total.txt").read_text() == "north 7"
