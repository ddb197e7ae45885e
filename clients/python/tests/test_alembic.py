import io
from pathlib import Path

import pytest
import sqlalchemy as sa
from alembic import command
from alembic.autogenerate import compare_metadata
from alembic.config import Config
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy import Column
from sqlalchemy.dialects import postgresql

from skein.sqlalchemy import JSONB

ENV = """
from alembic import context
from sqlalchemy.dialects import postgresql
from sqlalchemy import create_engine, pool

url, model = context.config.attributes["url"], context.config.attributes["model"]
with create_engine(url, poolclass=pool.NullPool).connect() as connection:
    context.configure(connection, target_metadata=model, compare_server_default=True)
    with context.begin_transaction():
        context.run_migrations()
"""


@pytest.fixture
def engine(address, schema):
    url = f"skein://{address}?search_path={schema}"
    return sa.create_engine(url, poolclass=sa.pool.NullPool, future=True)


@pytest.fixture
def config(engine, tmp_path):
    config = Config(tmp_path / "alembic.ini")
    command.init(config, str(tmp_path / "scripts"))
    (tmp_path / "scripts" / "env.py").write_text(ENV)
    config = Config(tmp_path / "alembic.ini")
    config.attributes["url"] = engine.url
    return config


def model(second):
    metadata = sa.MetaData()
    sa.Table(
        "flocks",
        metadata,
        Column("id", sa.Integer, primary_key=True),
        Column("name", sa.String(40 if second else 20), nullable=not second),
        Column("size", sa.BigInteger if second else sa.Integer, server_default="1"),
        Column(
            "note", sa.String, server_default="it's", comment="new" if second else None
        ),
        Column("seen", sa.DateTime(timezone=True), server_default=sa.func.now()),
        Column("wild", sa.Boolean, server_default=sa.true()),
        Column("price", sa.Numeric, server_default="1.5"),
        Column("mass", sa.Float),
        Column("code", sa.CHAR(2)),
        Column("colour", sa.Enum("grey", "white", name="colour")),
        Column("tags", sa.ARRAY(sa.String(5))),
        Column("doc", JSONB, server_default="{}"),
        Column("token", postgresql.UUID, server_default=sa.func.gen_random_uuid()),
        Column("rest", sa.Interval),
        Column("added", sa.Date, index=True) if second else Column("dropped", sa.Text),
        *([sa.UniqueConstraint("name", name="one_name")] if second else []),
        comment="second" if second else "first",
        skein_tablets=2,
    )
    if second:
        sa.Table(
            "geese",
            metadata,
            Column("id", sa.BigInteger, sa.Identity(start=5), primary_key=True),
            Column("flock", sa.ForeignKey("flocks.id", ondelete="CASCADE")),
            Column("twice", sa.BigInteger, sa.Computed("flock * 2")),
            sa.CheckConstraint("flock > 0", name="positive"),
            sa.Index("by_flock", "flock", "id", unique=True),
        )
    return metadata


def test_autogenerate_upgrade_and_downgrade(config, engine):
    def migrate(second):
        config.attributes["model"] = model(second)
        command.revision(config, autogenerate=True)
        command.upgrade(config, "head")
        command.check(config)

    migrate(second=False)
    with engine.begin() as c:
        c.execute(sa.text("INSERT INTO flocks (name) VALUES ('north')"))
    migrate(second=True)
    with engine.begin() as c:
        added = sa.text("INSERT INTO geese (flock) SELECT id FROM flocks RETURNING *")
        assert c.execute(added).all() == [(5, 1, 2)]
    command.downgrade(config, "-1")
    with engine.connect() as c:
        context = MigrationContext.configure(c)
        assert compare_metadata(context, model(second=False)) == []
        assert c.scalar(sa.text("SELECT name FROM flocks")) == "north"
    command.downgrade(config, "base")
    assert sa.inspect(engine).get_table_names() == ["alembic_version"]


def test_a_failed_revision_changes_nothing(config, engine):
    config.attributes["model"] = model(second=False)
    command.revision(config, autogenerate=True)
    command.upgrade(config, "head")
    with engine.begin() as c:
        c.execute(sa.text("INSERT INTO flocks (name) VALUES ('north')"))
        first = c.scalar(sa.text("SELECT * FROM alembic_version"))
    config.attributes["model"] = model(second=True)
    script = Path(command.revision(config, autogenerate=True).path)
    failing = '    op.execute("SELECT 1 / 0 FROM geese UNION ALL SELECT 1 / 0")\n\ndef downgrade'
    script.write_text(script.read_text().replace("def downgrade", failing))
    with pytest.raises(sa.exc.DataError):
        command.upgrade(config, "head")
    with engine.connect() as c:
        options = {"compare_server_default": True}
        context = MigrationContext.configure(c, opts=options)
        assert c.get_isolation_level() == "READ COMMITTED"
        assert compare_metadata(context, model(second=False)) == []
        assert context.get_current_revision() == first
        assert c.scalar(sa.text("SELECT name FROM flocks")) == "north"


def test_operations_that_autogenerate_does_not_write(engine, schema):
    with engine.begin() as c:
        op = Operations(MigrationContext.configure(c))
        t = op.create_table("t", Column("a", sa.Text, nullable=False))
        op.bulk_insert(t, [{"a": "1"}, {"a": "2"}])
        op.rename_table("t", "u", schema=schema)
        op.alter_column("u", "a", type_=sa.Integer, postgresql_using="a::integer")
        op.alter_column(
            "u", "a", server_default=sa.Identity(start=3), existing_server_default=None
        )
        with op.batch_alter_table("u") as batch:
            batch.alter_column("a", new_column_name="id")
            batch.create_primary_key("key", ["id"])
        c.execute(sa.text("INSERT INTO u DEFAULT VALUES"))
        assert sorted(c.scalars(sa.text("SELECT id FROM u"))) == [1, 2, 3]


def test_offline_script(engine):
    script = io.StringIO()
    options = {"as_sql": True, "output_buffer": script, "literal_binds": True}
    context = MigrationContext.configure(url=engine.url, opts=options)
    op = Operations(context)
    with context.begin_transaction():
        t = op.create_table("t", Column("a", sa.Text, index=True))
        op.execute("CREATE SEQUENCE s")
        op.bulk_insert(t, [{"a": "5% of 'a'"}])
    with engine.execution_options(isolation_level="AUTOCOMMIT").connect() as c:
        c.exec_driver_sql(script.getvalue())
        assert c.scalar(t.select()) == "5% of 'a'"
