import enum
import subprocess
import sys
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from uuid import UUID

import pandas
import polars
import pytest
import servers
import sqlalchemy as sa
from sqlalchemy import Column, Integer, Table, Text, orm
from sqlalchemy.dialects import postgresql

import skein
from skein.sqlalchemy import JSONB, insert
from skein.sqlalchemy.url import connect_arguments


@pytest.fixture
def c(engine):
    with engine.connect() as c:
        yield c


def create(c, *columns, name="t", **options):
    table = Table(name, sa.MetaData(), *columns, **options)
    table.create(c)
    return table


def test_url_options():
    url = "skein://ann:a%40b@[::1]:1/skein?host=b:2&host=c&tls_ca=ca.pem&tls=true"
    assert connect_arguments(sa.make_url(url + "&ddl_commits=no&TimeZone=CET")) == {
        "address": "[::1]:1,b:2,c",
        "user": "ann",
        "password": "a@b",
        "tls": True,
        "tls_ca": "ca.pem",
        "ddl_commits": False,
        "settings": {"TimeZone": "CET"},
    }


@pytest.mark.parametrize("tail", ["/sales", "?tls=maybe", "?tls=1&tls=0"])
def test_bad_urls(address, tail):
    with pytest.raises(sa.exc.ArgumentError):
        sa.create_engine(f"skein://{address}{tail}")


def test_time_with_zone(c):
    t = create(
        c,
        Column("zoned", sa.Time(timezone=True)),
        Column("rounded", postgresql.TIME(timezone=True, precision=1)),
        Column("plain", postgresql.TIME(precision=3)),
    )
    opens = time(9, 30, 0, 500000, timezone(timedelta(hours=2)))
    closes = time(18, tzinfo=timezone(-timedelta(hours=3, minutes=30)))
    c.execute(t.insert(), {"zoned": closes, "rounded": opens, "plain": time(1)})
    row = c.execute(t.select().where(t.c.zoned == closes)).one()
    assert list(map(str, row)) == [str(closes), str(opens), "01:00:00"]
    reflected = [column["type"] for column in sa.inspect(c).get_columns("t")]
    assert [(k.timezone, k.precision) for k in reflected] == [
        (True, None),
        (True, 1),
        (False, 3),
    ]


def test_unknown_url_option(address):
    with pytest.raises(sa.exc.ProgrammingError, match="sslmode"):
        sa.create_engine(f"skein://{address}?sslmode=require").connect()


def test_next_gateway(address):
    (closed,) = servers.free_addresses(1)
    url = f"skein://{closed}?host={address}&TimeZone=Asia/Tokyo"
    with sa.create_engine(url, poolclass=sa.NullPool).connect() as c:
        assert c.scalar(sa.text("SHOW TimeZone")) == "Asia/Tokyo"


def test_the_pool_replaces_a_connection_whose_token_is_void(tmp_path):
    (address,) = servers.free_addresses(1)
    dev = ["dev", "--data", str(tmp_path), "--flight", address]
    with servers.running(dev), skein.connect(address) as c:
        c.execute("CREATE USER ann SUPERUSER PASSWORD 'same'").close()
    engine = sa.create_engine(f"skein://ann:same@{address}", pool_pre_ping=True)
    with servers.running([*dev, "--auth", "users"]):
        engine.connect().close()
        with skein.connect(address, user="ann", password="same") as c:
            c.execute("ALTER USER ann PASSWORD 'same'").close()
        with engine.connect() as c:
            assert c.scalar(sa.text("SELECT current_user")) == "ann"
        engine.dispose()


def test_restart_with_passwords(tmp_path):
    (address,) = servers.free_addresses(1)
    dev = ["dev", "--data", str(tmp_path), "--flight", address]
    with (
        servers.running(dev),
        sa.create_engine(f"skein://{address}", poolclass=sa.NullPool).begin() as c,
    ):
        c.execute(sa.text("CREATE USER ann SUPERUSER PASSWORD 'a@b'"))
    dev += ["--auth", "users"]
    url = f"skein://ann:a%40b@{address}?application_name=kept"
    pinged, plain = sa.create_engine(url, pool_pre_ping=True), sa.create_engine(url)
    setting = sa.text("SHOW application_name")
    with servers.running(dev):
        pinged.connect().close()
        stopped, restarted = plain.connect(), plain.connect()
        restarted.execute(setting)
    with stopped, pytest.raises(sa.exc.OperationalError) as failure:
        stopped.execute(setting)
    assert failure.value.connection_invalidated
    with servers.running(dev):
        with restarted, pytest.raises(sa.exc.OperationalError) as failure:
            restarted.execute(setting)
        assert failure.value.connection_invalidated
        for engine in pinged, plain:
            with engine.connect() as c:
                assert c.scalar(setting) == "kept"
            engine.dispose()


def test_autocommit_after_a_ping(engine):
    pinged = sa.create_engine(engine.url, pool_pre_ping=True)
    with pinged.begin() as c:
        t = create(c, Column("n", Integer))
    with pinged.connect().execution_options(isolation_level="AUTOCOMMIT") as c:
        c.execute(t.insert(), {"n": 1})
    with pinged.connect() as c:
        c.execute(t.insert(), {"n": 2})
    with pinged.connect() as c:
        assert c.scalars(t.select()).all() == [1]
    pinged.dispose()


@pytest.mark.parametrize(
    ("level", "seen"), [("READ COMMITTED", 1), ("REPEATABLE READ", 0)]
)
def test_isolation_level(engine, level, seen):
    with engine.begin() as c:
        t = create(c, Column("n", Integer))
    count = sa.select(sa.func.count()).select_from(t)
    with engine.connect().execution_options(isolation_level=level) as reader:
        assert reader.get_isolation_level() == level
        assert reader.scalar(count) == 0
        with engine.begin() as c:
            c.execute(t.insert(), {"n": 1})
        assert reader.scalar(count) == seen
        assert reader.get_isolation_level() == level
    with engine.connect() as a, engine.connect() as b:
        assert a.get_isolation_level() == b.get_isolation_level() == "REPEATABLE READ"


def test_job_queue(engine):
    with engine.begin() as c:
        t = create(c, Column("id", Integer, primary_key=True), Column("by", Integer))
        c.execute(t.insert(), [{"id": i} for i in range(3)])
    free = sa.select(t.c.id).where(t.c.by.is_(None)).order_by(t.c.id).limit(2)
    take = t.update().where(t.c.id.in_(free.with_for_update(skip_locked=True)))
    with engine.begin() as a, engine.begin() as b:
        assert sorted(a.scalars(take.values(by=1).returning(t.c.id))) == [0, 1]
        assert b.scalars(take.values(by=2).returning(t.c.id)).all() == [2]
    with engine.begin() as a, engine.begin() as b:
        for c in a, b:
            assert len(c.execute(t.select().with_for_update(read=True)).all()) == 3


def test_orm_session(engine):
    class Base(orm.DeclarativeBase):
        pass

    class Flock(Base):
        __tablename__ = "flocks"
        __table_args__ = ({"skein_tablets": 4},)
        id: orm.Mapped[int] = orm.mapped_column(sa.Identity(), primary_key=True)
        name: orm.Mapped[str] = orm.mapped_column(unique=True)
        seen: orm.Mapped[datetime] = orm.mapped_column(server_default=sa.func.now())
        geese: orm.Mapped[list["Goose"]] = orm.relationship(
            cascade="all, delete-orphan"
        )

    class Goose(Base):
        __tablename__ = "geese"
        id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
        flock = orm.mapped_column(sa.ForeignKey("flocks.id"), index=True)
        mass: orm.Mapped[float]
        version: orm.Mapped[int] = orm.mapped_column()
        __mapper_args__ = {"version_id_col": version}  # noqa: RUF012

    Base.metadata.create_all(engine)
    with orm.Session(engine) as s:
        flocks = [Flock(name=f"f{n}") for n in range(1100)]
        flocks[0].geese = [Goose(mass=3), Goose(mass=3.5)]
        s.add_all(flocks)
        s.flush()
        stored = dict(s.execute(sa.select(Flock.id, Flock.name)).all())
        assert {f.id: f.name for f in flocks} == stored
        assert isinstance(flocks[0].seen, datetime)
        with pytest.raises(sa.exc.IntegrityError), s.begin_nested():
            s.add(Goose(mass=9))
            s.flush()
            s.add(Flock(name="f0"))
        s.commit()
        first = s.get(Flock, 1, with_for_update=True)
        for goose in first.geese:
            goose.mass += 1
        s.commit()
        assert sorted((g.mass, g.version) for g in s.query(Goose)) == [(4, 2), (4.5, 2)]
        s.delete(first)
        s.commit()
        assert s.query(Goose).count() == 0
    Base.metadata.drop_all(engine)
    assert sa.inspect(engine).get_table_names() == []


def test_upserts_and_returning(c):
    t = create(c, Column("k", Text, primary_key=True), Column("n", Integer))
    new = insert(t)
    add = new.on_conflict_do_update(
        index_elements=["k"], set_={"n": t.c.n + new.excluded.n}
    )
    c.execute(add, [{"k": "a", "n": 1}, {"k": "a", "n": 2}])
    rows = c.execute(add.returning(t), [{"k": "a", "n": 4}, {"k": "b", "n": 1}])
    assert sorted(rows) == [("a", 7), ("b", 1)]
    skip = new.values(k="a").on_conflict_do_nothing(constraint="t_pkey")
    assert c.execute(skip.returning(t)).all() == []
    assert c.scalar(t.update().where(t.c.k == "b").values(n=5).returning(t.c.n)) == 5
    assert sorted(c.scalars(t.delete().returning(t.c.n))) == [5, 7]


class Colour(enum.Enum):
    GREY = 1


ID = UUID(int=7)
VALUES = [
    (sa.JSON, {"a?": [1, None]}),
    (JSONB, ["x"]),
    (sa.Uuid, ID),
    (sa.Uuid(as_uuid=False), str(ID)),
    (sa.Interval, timedelta(days=-400_000, microseconds=1)),
    (sa.Numeric(30, 2), Decimal("1234567890123456789012345678.91")),
    (sa.Enum(Colour), Colour.GREY),
    (postgresql.ENUM("a", "b", name="letter"), "b"),
    (sa.DateTime(timezone=True), datetime(2024, 1, 2, 3, tzinfo=timezone.max)),
    (
        postgresql.TIMESTAMP(precision=3),
        datetime.fromisoformat("2024-01-02 03:04:05.678"),
    ),
    (sa.Time, time(1, 2, 3, 4)),
    (sa.LargeBinary, b"\x00\xff"),
    (sa.ARRAY(sa.String(3)), ["a,b", None, '"']),
    (sa.ARRAY(Integer, dimensions=2), [[1, 2], [3, 4]]),
    (sa.ARRAY(Integer), []),
    (sa.ARRAY(sa.Numeric(4, 1)), [Decimal("1.5")]),
    (sa.ARRAY(sa.Uuid), [ID, None]),
    (sa.ARRAY(sa.Interval), [timedelta(hours=25)]),
    (sa.ARRAY(sa.Enum(Colour)), [Colour.GREY]),
    (sa.ARRAY(JSONB, dimensions=1), [{"a": 1}]),
]


def test_types(c):
    t = create(c, *(Column(f"c{n}", kind) for n, (kind, _) in enumerate(VALUES)))
    row = {f"c{n}": value for n, (_, value) in enumerate(VALUES)}
    nulls = dict.fromkeys(row)
    c.execute(t.insert(), row)
    c.execute(t.insert(), [nulls, row])
    returned = c.execute(t.insert().returning(t), [nulls, row]).mappings().all()
    assert returned == [nulls, row]
    assert c.execute(t.select()).mappings().all().count(row) == 3
    equal = [t.c[name] == value for name, value in row.items() if name != "c0"]
    assert len(c.execute(t.select().where(*equal)).all()) == 3
    reflected = [column["type"] for column in sa.inspect(c).get_columns("t")]
    declared = [column.type.compile(c.dialect) for column in t.c]
    assert [kind.compile(c.dialect) for kind in reflected] == declared


def test_operators_with_parameters(c):
    t = create(c, Column("doc", JSONB), Column("tags", postgresql.ARRAY(Text)))
    c.execute(t.insert(), {"doc": {"a, b": [{"n": 2}]}, "tags": ["x", "y"]})
    n = t.c.doc["a, b", 0, "n"].as_integer() + 1
    conditions = [
        t.c.doc.has_key("a, b"),
        t.c.doc.has_any(postgresql.array(["a, b"])),
        t.c.doc.contains({"a, b": []}),
        t.c.doc["a, b"][0]["n"].astext == "2",
        t.c.tags.contains(["y"]),
        t.c.tags[1] == "x",
        sa.any_(t.c.tags) == "y",
    ]
    assert c.scalar(sa.select(n).where(*conditions).group_by(n)) == 3


@pytest.mark.parametrize(
    ("kind", "sent", "stored"),
    [
        (sa.Numeric(38, 1), [2**70, 1], [2**70, 1]),
        (sa.Numeric(3, 1), [Decimal.from_float(0.1), 1.5], [Decimal("0.1"), 1.5]),
        (
            sa.Date,
            [date(2024, 1, 1), "2024-01-02"],
            [date(2024, 1, 1), date(2024, 1, 2)],
        ),
        (
            sa.DateTime,
            [date(2024, 1, 1), datetime.fromisoformat("2024-01-02 03:00")],
            [datetime.fromisoformat(t) for t in ("2024-01-01", "2024-01-02 03:00")],
        ),
    ],
)
def test_values_without_a_common_arrow_type(c, kind, sent, stored):
    t = create(c, Column("n", Integer), Column("v", kind))
    c.execute(t.insert(), [{"n": n, "v": v} for n, v in enumerate(sent)])
    assert c.scalars(sa.select(t.c.v).order_by(t.c.n)).all() == stored


def test_integer_beyond_bigint(c):
    assert c.scalar(sa.text("SELECT :n"), {"n": 2**63}) == 2**63


def test_value_without_a_sql_type(c):
    with pytest.raises(sa.exc.ProgrammingError, match="type object has no SQL type"):
        c.execute(sa.text("SELECT :v"), {"v": object()})


def test_fetch_with_ties(c):
    n = sa.func.generate_series(0, 9).column_valued() // 2
    query = sa.select(n).order_by(n)
    assert c.scalars(query.fetch(2, with_ties=True).offset(1)).all() == [0, 1, 1]
    for negative in (
        query.fetch(-1, with_ties=True),
        query.fetch(1, with_ties=True).offset(-1),
    ):
        with pytest.raises(sa.exc.DataError, match="must not be negative"):
            c.execute(negative)


def test_results_outlive_their_connection_unless_they_stream(engine):
    query = sa.text("SELECT generate_series(1, 20000)")
    with engine.begin() as c:
        result = c.execute(query)
        parts = c.execute(query, execution_options={"yield_per": 8000}).partitions(8000)
        assert [len(part) for part in parts] == [8000, 8000, 4000]
    assert len(result.all()) == 20000


def test_reflects_what_the_search_path_finds(c, schema):
    c.exec_driver_sql("CREATE TABLE public.t (elsewhere int)")
    for statement in [
        "CREATE TABLE t (a int)",
        "CREATE TEMP TABLE scratch (a int)",
        "CREATE VIEW v AS SELECT a FROM t",
        "CREATE MATERIALIZED VIEW m AS SELECT a FROM t",
        "CREATE SEQUENCE s",
    ]:
        c.exec_driver_sql(statement)
    found = sa.inspect(c)
    assert schema in found.get_schema_names()
    assert found.get_table_names() == ["t"]
    assert found.get_temp_table_names() == ["scratch"]
    assert found.get_view_names() == ["v"]
    assert found.get_materialized_view_names() == ["m"]
    assert found.get_sequence_names() == ["s"]
    assert "SELECT a FROM" in found.get_view_definition("m")
    for name in "t", "scratch", "v", "m":
        assert [column["name"] for column in found.get_columns(name)] == ["a"]
    c.exec_driver_sql("DROP TABLE public.t")
    c.commit()


def test_struct_column(c):
    c.exec_driver_sql("CREATE TABLE t AS SELECT ROW(1, 'a') AS s")
    with pytest.warns(sa.exc.SAWarning, match="no type for record"):
        t = Table("t", sa.MetaData(), autoload_with=c)
    assert c.scalar(t.select()) == {"f1": 1, "f2": "a"}


@pytest.mark.parametrize("replicas", [1, "all"])
def test_table_options(c, replicas):
    options = {
        "skein_partition_by": 'RANGE ("K")',
        "skein_splits": "it's, x\"y",
        "skein_tablets": 3,
        "skein_replicas": replicas,
        "skein_auto_split": False,
        "skein_sort_key": '"K" DESC',
        "skein_history_retention": "2 hours",
    }
    create(c, Column("K", Text, primary_key=True), **options)
    assert sa.inspect(c).get_table_options("t") == options
    found = Table("t", sa.MetaData(), autoload_with=c)
    found.drop(c)
    found.create(c)
    assert sa.inspect(c).get_table_options("t") == options


def test_cold_after(tmp_path, monkeypatch):
    monkeypatch.setenv("SKEIN_BUCKET", str(tmp_path / "cold"))
    engine = sa.create_engine(f"skein:///{tmp_path / 'data'}")
    with engine.begin() as c:
        create(c, Column("n", Integer), skein_cold_after="7 days")
        assert sa.inspect(c).get_table_options("t")["skein_cold_after"] == "7 days"
    engine.dispose()


def test_reflection_skips_a_ttl(c):
    c.exec_driver_sql("CREATE TABLE t (d date) WITH (ttl = '1 day', sort_key = d)")
    found = Table("t", sa.MetaData(), autoload_with=c)
    assert found.dialect_options["skein"]["sort_key"] == "d"


def test_pandas(engine):
    frame = pandas.DataFrame(
        {
            "n": [1, 2],
            "share %": [0.5, None],
            "name": ["a", None],
            "ok": [True, False],
            "day": pandas.to_datetime(["2024-01-02 03:04:05", None]),
            "moment": pandas.to_datetime(["2024-01-02", "2024-06-01"], utc=True),
        }
    )
    for written in frame, frame.iloc[:0], frame:
        assert written.to_sql("t", engine, if_exists="replace") == len(written)
        assert len(pandas.read_sql("t", engine)) == len(written)
    read = pandas.read_sql_table("t", engine, index_col="index").rename_axis(None)
    pandas.testing.assert_frame_equal(read, frame, check_dtype=False)
    frame.to_sql("t", engine, if_exists="append", method="multi")
    query = "SELECT n FROM t WHERE name LIKE '%a' AND n = ?"
    assert pandas.read_sql(query, engine, params=(1,)).n.tolist() == [1, 1]


def test_pandas_replaces_atomically_in_a_transaction(engine):
    pandas.DataFrame({"n": [1]}).to_sql("t", engine)
    too_large = pandas.DataFrame({"n": [2**40]})
    with pytest.raises(Exception, match="out of range"), engine.begin() as c:
        too_large.to_sql("t", c, if_exists="replace", index=False, dtype=Integer)
    assert pandas.read_sql("t", engine).n.tolist() == [1]


def test_an_empty_transaction_after_a_failed_commit(engine, c):
    c.exec_driver_sql("CREATE TABLE taken (a int)")
    with engine.begin() as other:
        other.exec_driver_sql("CREATE TABLE taken (b int)")
    with pytest.raises(sa.exc.ProgrammingError, match="42P07"):
        c.commit()
    c.rollback()
    c.begin().commit()
    assert list(c.exec_driver_sql("TABLE taken").keys()) == ["b"]


def index_names(engine):
    return [index["name"] for index in sa.inspect(engine).get_indexes("t")]


@pytest.mark.parametrize("if_exists", ["replace", "append"])
@pytest.mark.parametrize("bad", [2**40, object()], ids=["server", "client"])
@pytest.mark.parametrize("by_engine", [True, False])
def test_a_failed_to_sql_changes_nothing(engine, c, by_engine, if_exists, bad):
    to = engine if by_engine else c
    pandas.DataFrame({"n": [1]}).to_sql("t", to, dtype=Integer)
    frame = pandas.DataFrame({"n": [2, bad]})
    with pytest.raises(Exception, match="out of range|parameter"):
        frame.to_sql("t", to, if_exists=if_exists, dtype=Integer, chunksize=1)
    assert pandas.read_sql("t", engine).n.tolist() == [1]
    assert index_names(engine) == ["ix_t_index"]

    # The connection's later transactions are the caller's own.
    Table("t", sa.MetaData(), Column("n", Integer, index=True)).indexes.pop().create(c)
    c.commit()
    assert index_names(engine) == ["ix_t_index", "ix_t_n"]


def test_to_sql_commits_in_an_except_block(engine):
    try:
        raise KeyError
    except KeyError:
        pandas.DataFrame({"n": [1]}).rename_axis("a 'b'; %").to_sql("t", engine)
    assert pandas.read_sql("t", engine).n.tolist() == [1]
    assert index_names(engine) == ["ix_t_a 'b'; %"]


def test_pandas_with_more_rows_than_one_execution_takes(engine):
    frame = pandas.DataFrame({"n": range(110_000), "text": "x" * 200})
    assert frame.to_sql("t", engine, index=False) == len(frame)
    assert pandas.read_sql("SELECT * FROM t ORDER BY n", engine).equals(frame)


def test_polars(engine):
    frame = polars.DataFrame({"n": [1, None], "day": [date(2024, 1, 2), None]})
    assert frame.write_database("t", engine) == 2
    query = "SELECT * FROM t ORDER BY n"
    assert polars.read_database(query, engine).equals(frame)


def test_alembic_is_optional():
    program = (
        "import sys; sys.modules['alembic'] = None; import sqlalchemy;"
        "print(sqlalchemy.create_engine('skein://').name)"
    )
    assert (
        subprocess.check_output([sys.executable, "-c", program], text=True) == "skein\n"
    )


def test_division(c):
    tiny = Decimal("0.000000000025")
    t = create(
        c,
        Column("i", Integer),
        Column("n", sa.BigInteger),
        Column("m", sa.Numeric(9, 2)),
        Column("f", sa.Double),
    )
    c.execute(t.insert().values(i=-7, n=3675, m=Decimal("2.50"), f=1e-6))
    i, n, m, f = t.c
    for quotient, want in (
        (n / 1000, 3.675),
        (1000 / n, 1000 / 3675),
        (n / i, -525),
        (i / n, -7 / 3675),
        (i / 2.0, -3.5),
        (7.0 / sa.func.abs(i * 2), 0.5),
        (i / m, -2.8),
        (m / 4, 0.625),
        (f / n, 1e-6 / 3675),
        (n / f, 3675e6),
        (n / tiny, 147e12),
        (n / (m * m * m), 235.2),
        (1 / sa.func.power(f, 2), 1e12),
        (sa.func.sum(i) / sa.func.count(), -7),
        (sa.func.count() / sa.func.sum(n), 1 / 3675),
        (1 / sa.func.avg(f / 3), 3e6),
        (sa.column("n") / sa.literal_column("1000"), 3.675),
        (n // 1000, 3),
        (i // 2, -3),  # Integers round towards zero, as on PostgreSQL.
        (i // 2.0, -4),
        (-7.0 // sa.func.abs(i + 5), -4),
        (i // m, -3),
        (-m // 2, -2),
        (i % 4, -3),
    ):
        got = c.scalar(sa.select(sa.cast(quotient, sa.Double)).select_from(t))
        assert got == pytest.approx(want, rel=1e-12, abs=0), str(quotient)


def test_division_of_wide_decimals(c):
    t = create(
        c, Column("whole", sa.Numeric(38, 0)), Column("fine", sa.Numeric(38, 18))
    )
    c.execute(t.insert().values(whole=Decimal(9 * 10**37), fine=Decimal(3)))
    whole, fine = t.c
    assert c.scalar(sa.select(whole / whole)) == 1
    assert c.scalar(sa.select(whole / sa.func.nullif(whole, 0))) == 1
    assert str(c.scalar(sa.select(fine / fine))) == "1." + "0" * 19
