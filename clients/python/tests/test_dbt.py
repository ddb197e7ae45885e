"""Quick tests of the dbt adapter. The long ones are in suites/dbt."""

import json
from datetime import UTC, date, datetime
from decimal import Decimal

import pytest
from dbt_project import Project


@pytest.fixture
def project(tmp_path, address, schema):
    return Project(tmp_path, address, schema)


def test_views_outlive_rebuilds_and_failures(project):
    project.model("t", "select 1 as a, 2 as b")
    project.model("v", "select a from {{ ref('t') }}", "view")
    project.model("w", "select a from {{ ref('v') }}", "view")
    project.dbt("run")

    project.model("t", "select 3 as a", primary_key="a")
    project.dbt("run", "-s", "t")
    assert project.rows("SELECT * FROM w") == [(3,)]

    # This table could not serve the views, and its second row fails.
    project.model("t", "select 'x' as a from generate_series(1, 2)", primary_key="a")
    assert "23505" in project.errors("run")["t"]
    assert project.rows("SELECT * FROM w") == [(3,)]

    project.model("t", "select 'x' as a", "view")
    project.model("v", "select a from {{ ref('t') }}")
    project.dbt("run")
    assert project.relations() == {"t": "VIEW", "v": "BASE TABLE", "w": "VIEW"}
    assert project.rows("SELECT * FROM w") == [("x",)]


def test_table_options(project):
    rows = "select n, n % 3 as m from generate_series(1, 9) n"
    project.model("plain", rows, tablets=2, replicas=1, auto_split=False)
    indexes = [{"columns": ["m"]}, {"columns": ["n"], "unique": True}]
    project.model(
        "hashed",
        rows,
        primary_key=["n", "m"],
        partition_by="m",
        partition_kind="tenant",
        tablets=4,
        buckets=8,
        indexes=indexes,
    )
    project.model(
        "ranged", rows, partition_by="n", partition_method="range", splits=[3, 6]
    )
    project.rows("CREATE TABLE own_rows AS SELECT 1 AS n")
    project.model("own_rows", "select n + 1 as n from {{ this }}", primary_key="n")
    project.model("wrong", rows, indexes=[{"column": "m"}])
    assert list(project.errors("run")) == ["wrong"]
    assert project.rows(
        "SELECT table_name, partition_columns, tablets, ddl LIKE '%auto_split = false%' "
        "FROM skein.tables WHERE table_schema = current_schema AND tablets > 1 ORDER BY 1"
    ) == [
        ("hashed", "m", 4, False),
        ("plain", None, 2, True),
        ("ranged", "n", 3, False),
    ]
    ((ddl,),) = project.rows("SHOW CREATE TABLE hashed")
    for part in "PRIMARY KEY (n, m)", "UNIQUE (n)", "INDEX", "buckets = 8", "tenant":
        assert part in ddl
    assert project.rows("SELECT sum(n) FROM ranged") == [(45,)]
    assert project.rows("SELECT * FROM own_rows") == [(2,)]


def test_sort_key(project):
    rows = 'select n, n % 3 as "M" from generate_series(1, 9) n'
    project.model("a", rows, sort_key=['"M"', "n desc"])
    project.model(
        "b", rows, "incremental", sort_key="n", primary_key="n", unique_key="n"
    )
    project.model("c", rows, "materialized_view", sort_key="n")
    for _ in range(2):
        project.dbt("run")
        assert project.rows(
            "SELECT sort_key FROM skein.tables "
            "WHERE table_schema = current_schema ORDER BY table_name"
        ) == [('"M", n DESC',), ("n",), ("n",)]


def test_a_keyed_table_reads_itself_through_views(project):
    project.rows("CREATE TABLE t AS SELECT 1 AS n")
    project.rows("CREATE VIEW near AS SELECT n FROM t")
    project.rows("CREATE VIEW far AS SELECT n FROM near")
    project.model("t", "select n + 1 as n from {{ this.schema }}.far", primary_key="n")
    project.dbt("run")
    assert project.rows("SELECT * FROM t") == [(2,)]


def test_incremental_models_follow_their_columns(project):
    strategies = {"a": "append", "d": "delete+insert", "m": "merge"}

    def run(sql):
        for name, strategy in strategies.items():
            project.model(
                name,
                sql,
                "incremental",
                incremental_strategy=strategy,
                unique_key=["j", "k"],
                on_schema_change="sync_all_columns",
            )
        project.dbt("run")

    project.model("v", "select * from {{ ref('m') }}", "view")
    run("select 1 j, k, 0 gone, 5 n from generate_series(1, 2) k")
    run("select 1 j, 2 k, 'x' n, repeat('y', 300) \"it's\", array[row(1, 'a')] s")
    old, new = (1, "5", None, None), (2, "x", 300, [{"f1": 1, "f2": "a"}])
    query = 'SELECT k, n, length("it\'s"), s FROM {} ORDER BY k, n'
    assert project.rows(query.format("a")) == [old, (2, "5", None, None), new]
    for name in "dmv":
        assert project.rows(query.format(name)) == [old, new]


def test_a_failed_node_undoes_its_hooks_and_its_change_of_columns(project):
    project.rows("CREATE TABLE log (entry text)")
    log = f"insert into {project.schema}.log values "

    def write(columns, post_hook):
        sql = f"select 1 as id, {columns}"
        changing = {"on_schema_change": "sync_all_columns", "post_hook": post_hook}
        clear = "{% if is_incremental() %}delete from {{ this }}{% endif %}"
        project.model("i", sql, "incremental", pre_hook=clear, **changing)
        committing = log + "('c'); commit; begin"
        project.model("c", sql, "incremental", pre_hook=committing, **changing)
        config = {"unique_key": "id", "strategy": "check", "check_cols": "all"}
        config |= {"pre_hook": log + "('s')", "post_hook": post_hook}
        project.write(
            "snapshots/s.sql",
            f"{{% snapshot s %}}{{{{ config({config!r}) }}}}{sql}{{% endsnapshot %}}",
        )

    entries = "SELECT entry, count(*) FROM log GROUP BY 1 ORDER BY 1"
    write("1 as n", "select 1")
    project.dbt("build")
    write("2::bigint as n, 2 as added", "select 1 / 0")
    assert set(project.errors("build")) == {"i", "c", "s"}
    assert project.rows("SELECT * FROM i") == [(1, 1)]
    assert project.rows(entries) == [("c", 2), ("s", 1)]

    write("3 as n, 3 as added, 3 as more", "select 1")
    project.dbt("build")
    assert project.rows("SELECT * FROM i") == [(1, 3, 3, 3)]
    assert project.rows("SELECT n, more FROM s ORDER BY n") == [(1, None), (3, 3)]
    assert project.rows(entries) == [("c", 3), ("s", 2)]


def test_seeds(project):
    project.write(
        "seeds/odd.csv",
        'select,"a ""b"" %s ?",big,ratio,none,day,at,flag,zip,price\n'
        '1,"it\'s 5% $1 ?\n\\n",3000000000,0.5,,2024-03-01,2024-03-01T12:00:00+02:00,true,007,1.10\n'
        "2.0,,1e3,2,null,,,,,\n",
    )
    project.write("seeds/empty.csv", "a,b\n")
    types = {"zip": "varchar(3)", "price": "numeric(4,2)"}
    config = {"column_types": types, "primary_key": '"select"', "tablets": 2}
    project.write("seeds/s.yml", {"seeds": [{"name": "odd", "config": config}]})
    project.dbt("seed")
    at = datetime(2024, 3, 1, 10, tzinfo=UTC)
    first = (1, "it's 5% $1 ?\n\\n", 3000000000, 0.5, None, date(2024, 3, 1), at, True)
    expected = [(*first, "007", Decimal("1.10")), (2, None, 1000, 2.0, *[None] * 6)]
    assert project.rows("SELECT * FROM odd ORDER BY 1") == expected
    assert project.rows("SELECT a, b FROM empty") == []

    project.write("seeds/odd.csv", "select,zip,price\n3,toolong,1\n")
    for flags in [], ["--full-refresh"]:
        assert "22001" in project.errors("seed", *flags)["odd"]
        assert project.rows("SELECT * FROM odd ORDER BY 1") == expected


def test_hooks_share_the_transaction_of_their_model(project):
    project.rows("CREATE TABLE log (entry text)")
    project.rows("CREATE TABLE failing AS SELECT 1 AS n")
    log = f"insert into {project.schema}.log values "
    project.model(
        "failing",
        "select 2 as n",
        pre_hook=[{"sql": log + "('outside')", "transaction": False}, log + "('in')"],
        post_hook="select 1 / (n - 2) from {{ this }}",
    )
    project.model(
        "fine", "select 1 as n", post_hook=log + "('once'); analyze {{ this }}"
    )
    project.rows("CREATE TABLE headed AS SELECT 1 AS n")
    header = f"analyze {project.schema}.log;"
    project.model("headed", "select null::int as n", primary_key="n", sql_header=header)
    assert set(project.errors("run")) == {"failing", "headed"}
    assert project.rows("SELECT * FROM headed") == [(1,)]
    assert project.rows("SELECT * FROM failing") == [(1,)]
    assert project.rows("SELECT * FROM log ORDER BY 1") == [("once",), ("outside",)]


def test_names_and_descriptions_stay_text(tmp_path, address, schema):
    odd = 'it\'s "100%" ? $1 $$;'
    project = Project(tmp_path, address, schema, settings={"application_name": odd})
    quoted = odd.replace('"', '""')
    project.model(
        "m",
        f"select current_setting('application_name') as \"{quoted}\"",
        "incremental",
        alias=odd,
        persist_docs={"relation": True, "columns": True},
        grants={"select": ["public"]},
    )
    column = {"name": odd, "quote": True, "description": odd}
    model = {"name": "m", "description": odd, "columns": [column]}
    project.write("models/m.yml", {"models": [model]})
    project.dbt("run")
    project.dbt("run")
    assert project.rows(f'SELECT * FROM "{quoted}"') == [(odd,), (odd,)]
    project.dbt("docs", "generate", "--no-compile")
    node = json.loads((tmp_path / "target/catalog.json").read_text())["nodes"][
        "model.p.m"
    ]
    assert node["metadata"]["comment"] == node["columns"][odd]["comment"] == odd


def test_macros_for_postgres_come_before_the_defaults(tmp_path, address, schema):
    project = Project(tmp_path, address, schema, numeric_rules="postgresql")
    prefixes = ["skein", "postgres", "default"]
    macros = [
        f"{{% macro {prefix}__m{i}() %}}"
        f"{{{{ adapter.verify_database(target.database) }}}}'{prefix}'{{% endmacro %}}"
        for i in range(3)
        for prefix in prefixes[i:]
    ]
    project.write("macros/m.sql", "\n".join(macros))
    columns = "".join(f"{{{{ adapter.dispatch('m{i}')() }}}} m{i}, " for i in range(3))
    project.model("t", f"select {columns} current_setting('numeric_rules') as rules")
    project.dbt("run")
    assert project.rows("SELECT * FROM t") == [(*prefixes, "postgresql")]
