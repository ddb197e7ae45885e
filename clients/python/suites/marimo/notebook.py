import marimo

app = marimo.App(sql_output="pandas")


@app.cell
def _():
    from pathlib import Path

    import marimo as mo
    import pandas as pd

    import skein

    db = skein.open()
    return Path, db, mo, pd


@app.cell
def _(pd):
    nests = pd.DataFrame({"site": ["north", "south", "north"], "eggs": [4, 6, 3]})
    return (nests,)


@app.cell
def _(db, mo):
    mo.sql("CREATE TEMP TABLE wanted AS SELECT 'north' AS site", engine=db)


@app.cell
def _(db, mo):
    found = mo.sql("FROM nests JOIN wanted USING (site)", engine=db)
    return (found,)


@app.cell
def _(Path, db, mo):
    total = mo.sql("SELECT site, sum(eggs) AS n FROM found GROUP BY ALL", engine=db)
    Path("total.txt").write_text(f"{total.site[0]} {total.n[0]}")


if __name__ == "__main__":
    app.run()
