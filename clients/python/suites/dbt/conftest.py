"""Runs dbt's adapter tests against a server of their own, without network access."""

import os

import pytest
import servers
from exclusions import EXCLUDED

import skein

os.environ["DO_NOT_TRACK"] = "1"
os.environ["DBT_SEND_ANONYMOUS_USAGE_STATS"] = "false"
os.environ["DBT_VERSION_CHECK"] = "false"

pytest_plugins = ["dbt.tests.fixtures.project"]


def pytest_collection_modifyitems(items):
    for item in items:
        if reason := EXCLUDED.get(item.nodeid.partition("::")[2]):
            item.add_marker(pytest.mark.skip(reason=reason))


@pytest.fixture(scope="session")
def address():
    with servers.dev() as address:
        with skein.connect(address, autocommit=True) as c:
            for n in "123":  # The grantees of the tests of grants.
                c.execute(f"CREATE ROLE reader_{n}").close()
                os.environ[f"DBT_TEST_USER_{n}"] = f"reader_{n}"
        yield address


@pytest.fixture(scope="class")
def dbt_profile_target(address):
    host, port = address.split(":")
    return {"type": "skein", "host": host, "port": int(port), "threads": 4}


@pytest.fixture(scope="class")
def profile_user():
    """The role that owns what is created without a login."""
    return "skein"
