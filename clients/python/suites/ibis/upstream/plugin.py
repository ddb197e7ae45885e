"""Runs the backend tests in Ibis's package against a server of their own."""

import sys
from fnmatch import fnmatchcase

import ibis
import pytest
import servers
import tables
from excluded import EXCLUDED, IGNORED, LITERALS
from ibis.backends import conftest
from ibis.backends.tests.base import BackendTest

import skein.ibis


class SkeinTest(BackendTest):
    deps = ()
    address = None

    @classmethod
    def name(cls):
        return "skein"

    @classmethod
    def connect(cls, *, tmpdir, worker_id, **options):
        return ibis.skein.connect(cls.address, **options)

    def _load_data(self, **_):
        tables.load(self.connection)


# Ibis looks for a backend and its test class only inside its own package.
conftest._get_backend_conf = {"skein": SkeinTest}.__getitem__
sys.modules["ibis.backends.skein"] = skein.ibis
# Collecting the tests of all other backends would take long.
for fixture in "backend", "backend_cls", "backend_no_data", "ddl_backend":
    function = getattr(conftest, fixture).__wrapped__
    only = [pytest.param("skein", marks=pytest.mark.skein)]
    setattr(conftest, fixture, pytest.fixture(function, params=only, scope="session"))


@pytest.fixture(scope="session", autouse=True)
def server():
    with pytest.MonkeyPatch.context() as patch:
        # The tests expect two scans of a table to return its rows in one order.
        patch.setenv("GOMAXPROCS", "1")
        with servers.dev() as SkeinTest.address:
            yield


@pytest.fixture(scope="session")
def worker_id():
    return "master"


@pytest.hookimpl(tryfirst=True)
def pytest_ignore_collect(collection_path):
    return collection_path.name in IGNORED or None


def pytest_collection_modifyitems(items):
    for item in items:
        if item.originalname in LITERALS:
            item.add_marker(pytest.mark.xfail(raises=KeyError))
        for reason, names in EXCLUDED.items():
            if any(
                name == item.originalname
                or fnmatchcase(item.name, name.replace("[", "[[]"))
                for name in names
            ):
                item.add_marker(pytest.mark.xfail(reason=reason, strict=True))
