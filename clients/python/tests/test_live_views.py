"""Materialized views that keep themselves current in embedded mode."""

from servers import wait_for

import skein

TOTALS = "SELECT n % 2 AS odd, sum(n) FROM t GROUP BY 1"


def totals(db, view):
    return db.execute(f"SELECT * FROM {view} ORDER BY 1").fetchall()


def test_views_continue_in_a_reopened_directory(tmp_path):
    with skein.open(tmp_path) as db:
        db.execute("CREATE TABLE t AS SELECT n FROM generate_series(1, 4) n")
        for name, every in ("manual", ""), ("live", ", refresh_every = '50 ms'"):
            options = f"refresh = 'incremental'{every}"
            db.execute(f"CREATE MATERIALIZED VIEW {name} WITH ({options}) AS {TOTALS}")
        db.execute("INSERT INTO t VALUES (5)")
        wait_for(lambda: totals(db, "live") == [(0, 6), (1, 9)])
    with skein.open(tmp_path) as db:
        db.execute("DELETE FROM t WHERE n % 2 = 0")
        wait_for(lambda: totals(db, "live") == [(1, 9)])
        assert totals(db, "manual") == [(0, 6), (1, 4)]
        db.execute("REFRESH MATERIALIZED VIEW manual")
        assert totals(db, "manual") == [(1, 9)]
        status = "SELECT last_mode FROM skein.materialized_views WHERE table_name = ?"
        assert db.execute(status, ["manual"]).fetchall() == [("incremental",)]
