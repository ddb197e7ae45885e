import os

import pytest
import servers

import skein

os.environ["RUNTIME__DLTHUB_TELEMETRY"] = "false"
os.environ["SKEIN_BINARY"] = servers.BINARY  # For embedded mode.


@pytest.fixture(scope="session")
def address():
    with servers.dev() as address:
        yield address


@pytest.fixture
def schema(address, request):
    """An empty schema for one test."""
    name = f"test_{abs(hash(request.node.nodeid))}"
    with skein.connect(address, autocommit=True) as c:
        c.execute(f"CREATE SCHEMA {name}").close()
        yield name
        c.execute(f"DROP SCHEMA {name} CASCADE").close()


@pytest.fixture
def connection(address, schema):
    with skein.connect(address, settings={"search_path": schema}) as c:
        yield c


@pytest.fixture
def engine(address, schema):
    import sqlalchemy as sa  # The environment of Ibis lacks it.

    engine = sa.create_engine(f"skein://{address}?search_path={schema}")
    yield engine
    engine.dispose()


@pytest.fixture(scope="session")
def local_database():
    with skein.open() as session:
        yield session


@pytest.fixture
def db(local_database):
    """A session of skein.open() in embedded mode, on an empty schema."""
    with local_database.cursor() as session:
        yield session.execute("CREATE SCHEMA own; SET search_path = own")
    local_database.execute("DROP SCHEMA own CASCADE")
