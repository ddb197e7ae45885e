"""Tokens through Ibis and dbt. `skein login` has logged ann in."""

import os
from urllib.parse import urlparse

import pytest
from dbt.adapters.skein.credentials import SkeinCredentials
from skein.ibis import Backend

ADDRESS, OF_BOB = os.environ["SKEIN_ADDR"], os.environ["TOKEN_OF_BOB"]
CASES = [({}, "ann@example.com"), ({"token": OF_BOB}, "bob@example.com")]


@pytest.mark.parametrize(("options", "user"), CASES)
def test_ibis(options, user):
    url = urlparse(f"skein://:{options.get('token', '')}@{ADDRESS}")
    for backend in Backend().connect(ADDRESS, **options), Backend()._from_url(url):
        assert backend.raw_sql("SELECT current_user").fetchall() == [(user,)]
        assert "eyJ" not in repr(backend)
        backend.disconnect()


@pytest.mark.parametrize(("options", "user"), CASES)
def test_dbt(options, user):
    credentials = SkeinCredentials.from_dict({"host": ADDRESS, **options})
    assert "eyJ" not in repr(credentials) + repr(list(credentials.connection_info()))
    with credentials.connect() as c:
        assert c.execute("SELECT current_user").fetchall() == [(user,)]
