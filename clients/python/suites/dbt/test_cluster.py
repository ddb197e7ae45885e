"""Whole projects on four threads against three workers."""

import shutil
from datetime import date, datetime

import pytest
import servers
from dbt_project import Project


@pytest.fixture(scope="module")
def cluster():
    with servers.cluster() as address:
        yield address


def test_example_project(cluster, tmp_path, monkeypatch):
    project = Project(tmp_path, cluster, "geese")
    artifacts = shutil.ignore_patterns("target", "logs")
    example = servers.ROOT / "examples" / "dbt"
    shutil.copytree(example, tmp_path, ignore=artifacts, dirs_exist_ok=True)
    monkeypatch.setenv("SKEIN_ADDR", cluster)

    results = project.dbt("build", "--vars", "until: 2024-04-01")
    assert len({result.thread_id for result in results}) == 4
    assert project.rows("SELECT count(*) FROM sightings") == [(3,)]
    assert project.rows("SELECT * FROM migrants") == []

    results = project.dbt("build")
    assert len(results) == 14
    assert project.rows("SELECT * FROM migrants ORDER BY name") == [
        ("Akka", "Netherlands > Sweden"),
        ("Cora", "United Kingdom > Netherlands"),
    ]
    assert project.rows("SELECT * FROM monthly_counts ORDER BY month, site") == [
        (date(2024, 3, 1), "Land's End", 1),
        (date(2024, 3, 1), "Texel", 2),
        (date(2024, 4, 1), "Texel", 1),
        (date(2024, 4, 1), "Öland", 2),
    ]
    assert project.rows(
        "SELECT site, dbt_valid_to FROM whereabouts WHERE ring = 1 ORDER BY seen_at"
    ) == [("Texel", datetime.fromisoformat("2024-04-11 06:05")), ("Öland", None)]
    assert project.rows(
        "SELECT tablets, replicas FROM skein.tables WHERE table_name = 'sightings'"
    ) == [(3, 3)]


def test_threads_rebuild_tables_that_share_views(cluster, tmp_path):
    project = Project(tmp_path, cluster, "shared")
    tables = [f"t{n}" for n in range(8)]
    union = " union all ".join(f"select * from {{{{ ref('{t}') }}}}" for t in tables)
    for n in range(4):
        project.model(f"v{n}", union, "view", grants={"select": ["public"]})
        project.model(f"w{n}", "select * from {{ ref('v0') }}", "view")
    # The second run keeps the views. The later ones drop them from several threads.
    for value in 1, 2, "3", 4:
        for n, table in enumerate(tables):
            key = {"primary_key": "a"} if n % 2 else {}
            project.model(table, f"select {value!r} as a", **key)
        project.dbt("run")
        assert project.rows("SELECT * FROM w3") == [(value,)] * 8
    assert len(project.relations()) == 16


def test_large_seed_and_models(cluster, tmp_path):
    project = Project(tmp_path, cluster, "large")
    count = 500_000
    lines = (f"{n},bird {n}\n" for n in range(count))
    project.write("seeds/many.csv", "id,name\n" + "".join(lines))
    rows = "select * from {{ ref('many') }}"
    project.model("copied", rows)
    for name, strategy in ("merged", "merge"), ("replaced", "delete+insert"):
        config = {"incremental_strategy": strategy, "unique_key": "id"}
        project.model(name, rows, "incremental", primary_key="id", **config)
    project.dbt("build")
    project.dbt("run")
    for table in "many", "copied", "merged", "replaced":
        assert project.rows(f"SELECT count(DISTINCT name), sum(id) FROM {table}") == [
            (count, sum(range(count)))
        ]
