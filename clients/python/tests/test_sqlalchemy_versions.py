"""What the dialect does alike with SQLAlchemy 1.4 and 2."""

from datetime import date, datetime, timedelta
from decimal import Decimal
from uuid import UUID

import pytest
import sqlalchemy as sa
from sqlalchemy import Column, Integer, Table, Text, orm
from sqlalchemy.dialects import postgresql

from skein.sqlalchemy import JSONB, insert
from skein.sqlalchemy.version import IS_1_4


@pytest.fixture
def c(engine):
    with engine.begin() as c:
        yield c


def create(c, *columns, name="t", **options):
    table = Table(name, sa.MetaData(), *columns, **options)
    table.create(c)
    return table


def test_the_url_names_the_database(engine):
    assert engine.url.database == "skein"


def test_constants_before_the_first_connection(engine):
    constant = sa.literal("a\\b").compile(
        engine, compile_kwargs={"literal_binds": True}
    )
    assert str(constant) == "'a\\b'"


def test_parameters(c):
    t = create(c, Column("n", Integer, primary_key=True), Column("doc", JSONB))
    c.execute(t.insert(), [{"n": n, "doc": {"a,b": [n]}} for n in range(6)])
    rest = t.c.doc["a,b", 0].as_integer() % 2
    query = sa.select(rest, sa.func.sum(t.c.n)).group_by(rest).order_by(rest).limit(5)
    for chosen, sums in ([1, 2, 3], [(0, 2), (1, 4)]), ([4], [(0, 4)]), ([], []):
        assert (
            c.execute(query.where(t.c.n.in_(chosen), t.c.doc.has_key("a,b"))).all()
            == sums
        )
    upsert = (
        insert(t)
        .values(n=1)
        .on_conflict_do_update(index_elements=["n"], set_={"doc": 7})
    )
    assert c.scalar(upsert.returning(t.c.doc)) == 7
    assert c.scalar(sa.text("SELECT '%' || :a || :a"), {"a": "x"}) == "%xx"
    assert c.exec_driver_sql("SELECT '%%' || ?", ("x",)).scalar() == "%%x"
    assert c.exec_driver_sql("SELECT '%(a)s'").scalar() == "%(a)s"


@pytest.mark.parametrize("name", ["""a'b"c, d.e""", "50% ? $1 :x \\", "%(x)s \\ %s"])
def test_names_and_values_stay_text(c, name):
    t = create(
        c,
        Column("id " + name, Integer, primary_key=True, key="id"),
        Column(name, Text, server_default=name, comment=name, key="v", unique=True),
        name=name,
        comment=name,
    )
    assert c.execute(t.insert()).inserted_primary_key == (1,)
    c.execute(t.insert().returning(t), [{"v": name + "1"}, {"v": name + "2"}])
    inline = sa.bindparam(None, name, literal_execute=True)
    query = t.select().where(t.c.v.in_([name]), t.c.v == inline, t.c.id == 1)
    assert c.execute(query).all() == [(1, name)]
    found = Table(name, sa.MetaData(), autoload_with=c)
    assert (found.comment, found.c[name].comment) == (name, name)
    assert c.execute(found.select().where(found.c[name] == name)).all() == [(1, name)]


def test_types(c):
    values = [
        (sa.JSON, {"a": [1, None]}),
        (postgresql.UUID(as_uuid=True), UUID(int=7)),
        (postgresql.UUID(as_uuid=False), str(UUID(int=7))),
        (sa.Interval, timedelta(days=-4, microseconds=1)),
        (sa.Numeric(30, 2), Decimal("1234567890123456789012345678.91")),
        (sa.Float, 0.1),
        (sa.Enum("a", "b", name="letter"), "b"),
        (sa.DateTime(timezone=True), datetime.fromisoformat("2024-01-02 03:00+02:00")),
        (sa.LargeBinary, b"\x00\xff"),
        (sa.ARRAY(sa.Date), [date(2024, 2, 29), None]),
    ]
    t = create(c, *(Column(f"c{n}", kind) for n, (kind, _) in enumerate(values)))
    row = {f"c{n}": value for n, (_, value) in enumerate(values)}
    c.execute(t.insert(), [row, row])
    assert c.execute(t.select()).mappings().all() == [row, row]
    reflected = [
        column["type"].compile(c.dialect) for column in sa.inspect(c).get_columns("t")
    ]
    assert reflected == [column.type.compile(c.dialect) for column in t.c]


def test_reflection(c, schema):
    c.exec_driver_sql(
        """CREATE TABLE p (id int PRIMARY KEY, u text UNIQUE, CHECK (id > 0)) WITH (tablets = 2);
        CREATE TABLE t (p int REFERENCES p ON DELETE CASCADE);
        CREATE INDEX by_p ON t (p);
        CREATE VIEW v AS SELECT u FROM p"""
    )
    found = sa.inspect(c)
    assert sorted(found.get_table_names(schema)) == ["p", "t"]
    assert found.get_view_names(schema) == ["v"]
    assert "SELECT u FROM" in found.get_view_definition("v")
    assert found.get_pk_constraint("p")["constrained_columns"] == ["id"]
    assert found.get_unique_constraints("p")[0]["column_names"] == ["u"]
    assert "id > 0" in found.get_check_constraints("p")[0]["sqltext"]
    assert found.get_foreign_keys("t", schema)[0]["options"] == {"ondelete": "CASCADE"}
    assert [index["name"] for index in found.get_indexes("t")] == ["by_p"]
    assert found.get_table_options("p")["skein_tablets"] == 2
    with pytest.raises(sa.exc.NoSuchTableError):
        found.get_columns("missing")


def test_enum_types(c, schema):
    c.exec_driver_sql("CREATE TYPE \"Mood\" AS ENUM ('sad', 'it''s ok')")
    c.exec_driver_sql('CREATE TABLE t (m "Mood", ms "Mood"[])')
    t, labels = Table("t", sa.MetaData(), autoload_with=c), ["sad", "it's ok"]
    assert (t.c.m.type.name, t.c.m.type.enums, t.c.ms.type.item_type.enums) == (
        "Mood",
        labels,
        labels,
    )
    c.execute(t.insert().returning(t), [{"m": m, "ms": [m]} for m in labels])
    query = t.select().where(t.c.m.in_(labels), t.c.m >= "sad").order_by(t.c.m)
    assert c.execute(query).all() == [(m, [m]) for m in labels]
    mood = {"name": "Mood", "schema": schema, "visible": True, "labels": labels}
    assert sa.inspect(c).get_enums() == sa.inspect(c).get_enums(schema) == [mood]
    c.exec_driver_sql("SET search_path = public")
    assert sa.inspect(c).get_enums("public") == []
    assert mood | {"visible": False} in sa.inspect(c).get_enums("*")


def test_partial_and_expression_indexes(c):
    n, s = Column("n", Integer), Column("s", Text)
    create(
        c,
        n,
        s,
        sa.Index("a", n, unique=True, postgresql_where=n > 0),
        sa.Index("b", sa.func.lower(s), n),
    )
    if IS_1_4:
        with pytest.warns(sa.exc.SAWarning, match="Skipped the index b"):
            (partial,) = sa.inspect(c).get_indexes("t")
    else:
        partial, computed = sa.inspect(c).get_indexes("t")
        assert computed["column_names"] == [None, "n"]
        assert computed["expressions"] == ["lower(s)", "n"]
    assert partial["dialect_options"] == {"postgresql_where": "(n > 0)"}


def test_orm_with_a_savepoint(engine):
    class Goose(orm.declarative_base()):
        __tablename__ = "geese"
        id = Column(Integer, primary_key=True)
        name = Column(Text, unique=True)

    Goose.metadata.create_all(engine)
    with orm.Session(engine) as s:
        s.add_all([Goose(name="Akka"), Goose(name="Caja")])
        with pytest.raises(sa.exc.IntegrityError), s.begin_nested():
            s.add(Goose(name="Akka"))
        s.commit()
        s.add(Goose(name="Dag"))
        s.flush()
        s.rollback()
        assert sorted(s.query(Goose.id, Goose.name)) == [(1, "Akka"), (2, "Caja")]


@pytest.mark.parametrize(
    ("default", "other", "kept"),
    [("AUTOCOMMIT", "READ COMMITTED", [0, 2]), ("READ COMMITTED", "AUTOCOMMIT", [1])],
)
def test_the_pool_restores_the_isolation_level(engine, default, other, kept):
    pooled = sa.create_engine(
        engine.url, isolation_level=default, pool_pre_ping=True, future=True
    )
    with pooled.begin() as c:
        t = create(c, Column("n", Integer))
    for n, options in enumerate([{}, {"isolation_level": other}, {}]):
        with pooled.connect().execution_options(**options) as c:
            c.execute(t.insert(), {"n": n})
    with pooled.connect() as c:
        assert sorted(c.scalars(t.select())) == kept
        c.rollback()
        with pytest.raises(sa.exc.ArgumentError):
            c.execution_options(isolation_level="SNAPSHOT")
    pooled.dispose()
