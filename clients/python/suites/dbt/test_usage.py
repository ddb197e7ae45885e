"""Profiles, commands and interrupts, which dbt's own tests leave out."""

import shutil
import signal
import subprocess
import sys
import time
from datetime import timedelta
from pathlib import Path

import pytest
import servers
import yaml
from dbt_project import Project

import skein
from dbt.include.skein import PACKAGE_PATH

DBT = [sys.executable, "-c", "from dbt.cli.main import cli; cli()"]


@pytest.fixture
def own(tmp_path, address, request):
    project = Project(tmp_path, address, request.node.name)
    project.rows(f"CREATE SCHEMA {project.schema}")
    return project


def wait_for(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def test_init_writes_a_profile_that_works(tmp_path, address):
    host, port = address.split(":")
    (tmp_path / "dbt_project.yml").write_text("name: p\nprofile: p\n")
    # dbt offers only installed adapters, but it also takes a project's own template.
    shutil.copy(Path(PACKAGE_PATH) / "profile_template.yml", tmp_path)
    answers = f"{host}\n{port}\n\n\n\nfresh\n\n"
    for command in "init", "debug":
        subprocess.run(
            [*DBT, command, "--profiles-dir", tmp_path],
            cwd=tmp_path,
            input=answers.encode(),
            start_new_session=True,  # The password prompt would read the terminal.
            check=True,
        )
    target = yaml.safe_load((tmp_path / "profiles.yml").read_text())["p"]["outputs"]
    assert (target["dev"]["type"], target["dev"]["schema"]) == ("skein", "fresh")


def test_the_first_gateway_that_answers_is_used(tmp_path, address, capsys):
    (closed,) = servers.free_addresses(1)
    Project(tmp_path, [closed, address], "s").dbt("debug", "--connection")
    Project(tmp_path, closed, "s", retries=0).dbt(
        "debug", "--connection", succeeds=False
    )
    assert "no gateway answers" in capsys.readouterr().out


def test_a_user_with_few_privileges_over_tls(tmp_path, capsys):
    cert, key = str(tmp_path / "cert.pem"), str(tmp_path / "key.pem")
    subprocess.run(
        [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "rsa:2048",
            "-nodes",
            "-subj",
            "/CN=test",
        ]
        + ["-addext", "subjectAltName=IP:127.0.0.1", "-out", cert, "-keyout", key],
        check=True,
    )
    (address,) = servers.free_addresses(1)
    dev = ["dev", "--data", str(tmp_path / "data"), "--flight", address]
    dev += ["--tls-cert", cert, "--tls-key", key]
    with servers.running(dev), skein.connect(address, tls_ca=cert) as c:
        c.cursor().executescript(
            "CREATE USER boss SUPERUSER PASSWORD 'a long secret';"
            "CREATE USER etl PASSWORD 'another secret';"
            "CREATE SCHEMA sales AUTHORIZATION etl; REVOKE pg_all_access FROM PUBLIC"
        )
    with servers.running([*dev, "--auth", "users"]):
        login = {"user": "etl", "tls_ca": cert}
        project = Project(tmp_path, address, "sales", password="wrong", **login)
        project.dbt("debug", "--connection", succeeds=False)
        project = Project(
            tmp_path, address, "sales", password="another secret", **login
        )
        project.write("seeds/s.csv", "n\n1\n")
        sql = "select n, current_user as who from {{ ref('s') }}"
        project.model("m", sql, "incremental", primary_key="n", unique_key="n")
        project.dbt("build")
        project.dbt("build")
        (shown,) = project.dbt("show", "--inline", "select * from {{ ref('m') }}")
        assert [tuple(row) for row in shown.agate_table] == [(1, "etl")]
        catalog = project.dbt("docs", "generate")
        assert catalog.nodes["model.p.m"].metadata.owner == "etl"
        project.dbt("debug", "--connection")
    assert "another secret" not in capsys.readouterr().out


def test_an_interrupt_cancels_the_running_statements(own):
    own.rows("CREATE TABLE endless AS SELECT 1 AS n")
    sql = "select max(md5(n::text)) as n from generate_series(1, 100000000000) n"
    own.model("endless", sql)
    own.write("tests/endless_test.sql", sql)
    running = "SELECT 1 FROM skein.queries WHERE statement LIKE '%max(md' || '5%'"
    with subprocess.Popen([*DBT, *own.arguments("build")]) as dbt:
        try:
            wait_for(lambda: len(own.rows(running)) == 2)
            dbt.send_signal(signal.SIGINT)
            assert dbt.wait(60) != 0
        finally:
            dbt.kill()
    wait_for(lambda: not own.rows(running))
    assert own.rows("SELECT * FROM endless") == [(1,)]


def test_source_freshness(own):
    own.rows("CREATE TABLE new AS SELECT now() AS t")
    own.rows("CREATE TABLE old AS SELECT now()::timestamp(9) - interval '2 days' AS t")
    limit = {"error_after": {"count": 1, "period": "day"}}
    source = {
        "name": own.schema,
        "config": {"loaded_at_field": "t", "freshness": limit},
        "tables": [{"name": "new"}, {"name": "old"}],
    }
    own.write("models/sources.yml", {"sources": [source]})
    results = own.dbt("source", "freshness", succeeds=False)
    assert {r.node.name: r.status for r in results} == {"new": "pass", "old": "error"}
    assert max(r.age for r in results) >= timedelta(days=2).total_seconds()


def test_materialized_views(own):
    own.rows("CREATE TABLE t AS SELECT 1 AS n")
    own.model("m", f"select n from {own.schema}.t", "materialized_view")
    own.dbt("run")
    own.rows("UPDATE t SET n = 2")
    own.dbt("run")
    assert own.rows("SELECT * FROM m") == [(2,)]
    own.model("m", f"select -n as n from {own.schema}.t", "materialized_view")
    own.dbt("run", "--full-refresh")
    assert own.rows("SELECT * FROM m") == [(-2,)]
    assert own.relations()["m"] == "MATERIALIZED VIEW"


def test_rollup_keeps_its_frozen_periods(own):
    sql = f"select day, count(*) as n from {own.schema}.t group by 1"
    own.rows("CREATE TABLE t AS SELECT date '2020-01-01' AS day")
    own.model("m", sql, "materialized_view", freeze_after="2 days")
    own.dbt("run")
    own.rows("DELETE FROM t")
    assert "frozen periods" in own.errors("run", "--full-refresh")["m"]
    for kind in "table", "incremental":
        own.model("m", sql, kind)
        assert "frozen periods" in own.errors("run")["m"]
    for config in (
        {"freeze_after": "1 year"},
        {"freeze_after": "1 year", "on_configuration_change": "fail"},
        {"refresh": "incremental"},
    ):
        own.model("m", sql, "materialized_view", **config)
        own.dbt("run")
        assert own.rows("SELECT n FROM m") == [(1,)]


def test_refresh_options_follow_the_configuration(own):
    def configure(**config):
        sql = f"select sum(n) as n from {own.schema}.t"
        own.model("m", sql, "materialized_view", **config)

    def status(columns="refresh, refresh_every::text"):
        where = "table_schema = current_schema"
        return own.rows(f"SELECT {columns} FROM skein.materialized_views WHERE {where}")

    own.rows("CREATE TABLE t AS SELECT 1 AS n")
    configure(refresh="incremental", refresh_every="1 hour")
    own.dbt("run")
    own.rows("CREATE VIEW reader AS SELECT * FROM m")
    own.rows("INSERT INTO t VALUES (2)")
    configure(
        refresh="incremental", refresh_every="60 min", on_configuration_change="fail"
    )
    own.dbt("run")
    assert status("last_mode") == [("incremental",)]

    configure(on_configuration_change="fail")
    assert "on_configuration_change is fail" in own.errors("run")["m"]
    configure(on_configuration_change="continue")
    own.dbt("run")
    assert status() == [("incremental", "01:00:00")]

    for config, expected in (
        ({"refresh_every": "2 hours"}, ("full", "02:00:00")),
        ({}, ("full", None)),
        ({"refresh": "incremental"}, ("incremental", None)),
    ):
        own.rows("INSERT INTO t VALUES (1)")
        configure(**config)
        own.dbt("run")
        assert status() == [expected]
        assert own.rows("SELECT * FROM reader") == own.rows("SELECT sum(n) FROM t")


def test_scheduled_views_follow_rebuilt_models(own):
    live = {"refresh": "incremental", "refresh_every": "50 ms"}
    own.model("t", "select 1 as n")
    own.model("v", "select n from {{ ref('t') }}", "view")
    own.model("m", "select sum(n) from {{ ref('v') }}", "materialized_view", **live)
    own.dbt("run")
    own.model("t", "select 2 as n")
    own.dbt("run", "-s", "t")
    wait_for(lambda: own.rows("SELECT * FROM m") == [(2,)])
    own.model("v", "select -n as n from {{ ref('t') }}", "view")
    own.dbt("run", "-s", "v")
    wait_for(lambda: own.rows("SELECT * FROM m") == [(-2,)])
    own.model("t", "select 2.5 as n")
    own.dbt("run")
    own.rows("INSERT INTO t VALUES (1)")
    wait_for(lambda: own.rows("SELECT * FROM m") == [(-3.5,)])


def test_a_run_does_not_conflict_with_scheduled_refreshes(own):
    # The clock keeps the view busy, and the hook gives dbt's transaction a snapshot.
    own.rows("CREATE TABLE runs (n int)")
    hook = f"insert into {own.schema}.runs select count(*) from {own.schema}.runs"
    for every in "10 ms", "10 ms", "20 ms":
        config = {"refresh_every": every, "pre_hook": hook}
        own.model("m", "select now() as t", "materialized_view", **config)
        own.dbt("run")
    assert own.rows("SELECT n FROM runs, m ORDER BY n") == [(0,), (1,), (2,)]


def test_contracts_declare_constraints(own):
    def contract(name, *columns):
        config = {"contract": {"enforced": True}}
        return {"name": name, "config": config, "columns": list(columns)}

    def column(name, kind, **constraint):
        return {"name": name, "data_type": kind, "constraints": [constraint]}

    key = column("id", "int", type="primary_key")
    price = column("price", "numeric(6,2)", type="check", expression="price > 0")
    link = column(
        "id", "int", type="foreign_key", to="ref('parent')", to_columns=["id"]
    )
    models = [contract("parent", key, price), contract("child", link)]
    own.write("models/m.yml", {"models": models})
    own.model("parent", "select 1.5 as price, 1 as id", tablets=2)
    own.model("child", "select id from {{ ref('parent') }}")
    own.dbt("run")
    own.dbt("run")
    assert "REFERENCES" in own.rows("SHOW CREATE TABLE child")[0][0]
    own.model("parent", "select -1.5 as price, 1 as id")
    assert "23514" in own.errors("run")["parent"]
    assert own.rows("SELECT * FROM parent") == [(1, 1.5)]


def test_revoking_from_public(own):
    grants = f"SELECT 1 FROM skein.grants WHERE object_schema = '{own.schema}' AND grantee = 'PUBLIC'"
    for grantees in ["public"], []:
        own.model("m", "select 1 as n", grants={"select": grantees})
        own.dbt("run")
        assert len(own.rows(grants)) == len(grantees)


def test_macros_get_python_values(own):
    uuid = "123e4567-e89b-12d3-a456-426614174000"
    sql = f"select '{uuid}'::uuid as u, interval '1 day' as i, array[1] as a, 1 as n, 2 as n"
    (shown,) = own.dbt("show", "--inline", sql)
    assert tuple(shown.agate_table[0]) == (uuid, "1 day, 0:00:00", "[1]", 1, 2)
