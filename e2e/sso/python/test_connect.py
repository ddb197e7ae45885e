"""Tokens through the Python package, ADBC and pyarrow. `skein login` has logged ann in."""

import os
import time
from types import SimpleNamespace

import pytest
import skein
import sqlalchemy as sa
from adbc_driver_flightsql import dbapi
from pyarrow import flight
from skein import signon

ADDRESS = os.environ["SKEIN_ADDR"]
ANN, BOB = "ann@example.com", "bob@example.com"
OF_ANN, OF_BOB = os.environ["TOKEN_OF_ANN"], os.environ["TOKEN_OF_BOB"]
BOSS = {"user": "boss", "password": "the password of boss"}

sa.dialects.registry.register("skein", "skein.sqlalchemy", "SkeinDialect")


def value(connection, query="SELECT current_user"):
    with connection.cursor() as cursor:
        return cursor.execute(query).fetchall()[0][0]


def user_of(*address, **options):
    with skein.connect(*address, **options) as connection:
        return value(connection)


def test_given_credentials_win(monkeypatch, tmp_path):
    assert user_of() == ANN
    assert user_of(token=OF_BOB) == user_of(token=lambda: OF_BOB) == BOB
    assert user_of(**BOSS) == "boss"
    (tmp_path / "token").write_text(OF_BOB + "\n")
    monkeypatch.setenv("SKEIN_TOKEN_FILE", str(tmp_path / "token"))
    assert user_of() == BOB
    monkeypatch.setenv("SKEIN_TOKEN", OF_BOB)
    with pytest.raises(skein.InterfaceError, match="only one"):
        skein.connect()
    monkeypatch.delenv("SKEIN_TOKEN_FILE")
    assert user_of() == BOB
    assert user_of(**BOSS) == "boss"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"token": OF_ANN[:-8]}, "28000"),
        ({"token": f"Bearer {OF_ANN}"}, "malformed"),
        ({"token": ""}, "empty"),
        ({"token": lambda: None}, "malformed"),
        ({"token": OF_ANN, "user": ANN}, "not both"),
        ({"token": OF_ANN, "path": ":memory:"}, "no login"),
        ({"address": ADDRESS.replace("127.0.0.1", "localhost")}, "28000"),
    ],
)
def test_refusals_show_no_token(options, message):
    with pytest.raises(skein.Error, match=message) as failure:
        skein.connect(**options)
    assert "eyJ" not in repr(failure.value) + str(failure.value)


@pytest.mark.parametrize(
    "options", [{"token": OF_ANN}, {"user": ANN, "password": OF_ANN}]
)
def test_a_token_needs_tls_beyond_this_machine(monkeypatch, options):
    monkeypatch.setattr(skein.connection._Session, "open", None)  # Nothing is sent.
    with pytest.raises(skein.InterfaceError, match="unencrypted"):
        skein.connect("gateway.invalid", **options)


@pytest.fixture
def hours(monkeypatch):
    """A function that moves the package's clock. The gateway's token lives for 8 hours."""
    clock = SimpleNamespace(time=time.time)
    monkeypatch.setattr(signon, "time", clock)
    return lambda n: setattr(clock, "time", lambda: time.time() + n * 3600)


def test_renewal_keeps_the_session_and_outlasts_failures(hours):
    answers = [OF_ANN, OSError("the provider is down"), OF_BOB, OF_ANN[:-8], OF_ANN]

    def source():
        if isinstance(answer := answers.pop(0), Exception):
            raise answer
        return answer

    with skein.connect(token=source) as c:
        assert "eyJ" not in repr(c) + repr(vars(c))
        c.execute("INSERT INTO geese VALUES (7)").close()
        for elapsed, left in (3, 4), (4.1, 3), (5, 3), (6.1, 2), (7.1, 1), (7.6, 0):
            hours(elapsed)
            assert value(c, "SELECT current_user FROM geese WHERE id = 7") == ANN
            assert len(answers) == left
        c.rollback()
        assert value(c, "SELECT count(*) FROM geese") == 1


@pytest.mark.parametrize(
    ("url", "user"),
    [
        (f"skein://{ADDRESS}", ANN),
        (f"skein://{ADDRESS}?token={OF_BOB}", BOB),
        (f"skein://:{OF_BOB}@{ADDRESS}", BOB),
    ],
    ids=["stored", "option", "password"],
)
def test_sqlalchemy(url, user):
    engine = sa.create_engine(url)
    assert "eyJ" not in repr(engine) + str(engine.url)
    for each in engine, sa.create_engine(engine.url):
        with each.connect() as c:
            assert c.scalar(sa.text("SELECT current_user")) == user
        each.dispose()


def test_adbc():
    options = {"adbc.flight.sql.authorization_header": f"Bearer {OF_BOB}"}
    with dbapi.connect(f"grpc://{ADDRESS}", db_kwargs=options, autocommit=True) as c:
        with c.cursor() as cursor:
            cursor.execute("SET application_name = 'kept'").fetchall()
        assert (value(c), value(c, "SHOW application_name")) == (BOB, "kept")


def test_pyarrow():
    with flight.connect(f"grpc://{ADDRESS}") as client:
        login = client.authenticate_basic_token("", OF_BOB)
        for header in login, (b"authorization", f"Bearer {OF_BOB}".encode()):
            assert client.list_actions(flight.FlightCallOptions(headers=[header]))
        with pytest.raises(flight.FlightUnauthenticatedError):
            client.list_actions()
