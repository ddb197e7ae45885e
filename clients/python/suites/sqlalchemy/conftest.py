"""Runs SQLAlchemy's dialect compliance suite against a server of its own."""

from contextlib import ExitStack
from fnmatch import fnmatchcase

import pytest
import servers
from excluded import EXCLUDED
from sqlalchemy.testing.plugin import pytestplugin
from sqlalchemy.testing.plugin.pytestplugin import *

import skein


def pytest_sessionstart(session):
    stack = ExitStack()
    session.config.add_cleanup(stack.close)
    address = stack.enter_context(servers.dev())
    with skein.connect(address, autocommit=True) as c:
        c.execute("CREATE SCHEMA test_schema; CREATE SCHEMA test_schema_2").close()
    session.config.option.dburi = [f"skein://{address}"]
    pytestplugin.pytest_sessionstart(session)


def exclusion(item):
    """Return the reason for which a test is excluded, or None."""
    # The suite appends the dialect and its version to the name of each class.
    test = f"{item.cls.__name__.partition('_')[0]}.{item.name}"
    for reason, names in EXCLUDED.items():
        for name in names:
            if "[" in name and fnmatchcase(test, name.replace("[", "[[]") + "*"):
                return reason
            if test == name or test.startswith((name + ".", name + "[")):
                return reason
    return None


def pytest_collection_finish(session):
    for item in session.items:
        if reason := exclusion(item):
            item.add_marker(pytest.mark.xfail(reason=reason, strict=True))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item):
    report = yield
    if report.skipped and not exclusion(item):
        report.outcome = "failed"
        report.longrepr = f"skipped without a reason in excluded.py: {report.longrepr}"
    return report
