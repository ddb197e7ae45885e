"""A server's refusal of a login keeps its SQLSTATE, through every tool."""

import ibis
import pytest
import servers
import sqlalchemy as sa
from dbt_project import Project

import skein

REFUSALS = {"full": "53300", "barred": "28000", "unknown": "28P01"}
PASSWORD = "test only"


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    """The address of a server with logins. The user full has no connection left."""
    (address,) = servers.free_addresses(1)
    dev = ["dev", "--data", str(tmp_path_factory.mktemp("data")), "--flight", address]
    users = "boss SUPERUSER", "full CONNECTION LIMIT 1", "barred NOLOGIN"
    with servers.running(dev), skein.connect(address, autocommit=True) as c:
        for user in users:
            name, options = user.split(" ", 1)
            c.execute(
                f"""CREATE USER "{name}" {options} PASSWORD '{PASSWORD}'"""
            ).close()
    with (
        servers.running([*dev, "--auth", "users"]),
        skein.connect(address, user="full", password=PASSWORD),
    ):
        yield address


@pytest.mark.parametrize("user", REFUSALS)
@pytest.mark.parametrize("tool", [skein.connect, ibis.skein.connect])
def test_connect(guarded, user, tool):
    (dead,) = servers.free_addresses(1)
    for gateways in [guarded], [dead, guarded], [guarded, dead]:
        with pytest.raises(skein.OperationalError) as failure:
            tool(gateways, user=user, password=PASSWORD)
        assert failure.value.sqlstate == REFUSALS[user]
        assert "no gateway answers" not in str(failure.value)


def test_a_full_gateway_is_passed_over(guarded):
    with (
        servers.dev() as other,
        skein.connect([guarded, other], user="full", password=PASSWORD) as c,
    ):
        assert c.execute("SELECT 1").fetchall() == [(1,)]


@pytest.mark.parametrize("user", REFUSALS)
def test_sqlalchemy(guarded, user):
    engine = sa.create_engine(f"skein://{user}:{PASSWORD}@{guarded}")
    with pytest.raises(sa.exc.OperationalError) as failure:
        engine.connect()
    assert failure.value.orig.sqlstate == REFUSALS[user]


def test_dbt(guarded, tmp_path, capsys):
    project = Project(tmp_path, guarded, "s", user="full", password=PASSWORD, retries=0)
    project.dbt("debug", "--connection", succeeds=False)
    output = capsys.readouterr().out
    assert "SQLSTATE 53300" in output
    assert "08006" not in output
