"""Creates a model in an empty database, and prints the changes that Alembic's autogenerate then finds."""

import os

import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from sqlalchemy.dialects import postgresql as pg

model = sa.MetaData()
author = sa.Table(
    "author",
    model,
    sa.Column("id", sa.Integer, primary_key=True),
    sa.Column("name", sa.String, nullable=False, index=True),
    sa.Column("email", sa.String(80), unique=True),
    sa.Column("country", sa.CHAR(2), server_default="NO"),
    sa.Column("nick", sa.Unicode, server_default="me"),
    sa.Column("bio", sa.Text, comment="In the author's words"),
    sa.Column(
        "role", sa.Enum("writer", "editor", name="role"), server_default="writer"
    ),
    sa.Column("active", sa.Boolean, server_default=sa.true()),
    sa.Column("created", sa.DateTime, server_default=sa.func.now()),
    sa.Column(
        "updated",
        pg.TIMESTAMP(timezone=True, precision=2),
        server_default=sa.func.current_timestamp(),
    ),
    sa.Column("deleted", pg.TIMESTAMP(precision=6)),
)
sa.Index("author_newest", author.c.created.desc(), author.c.name.nulls_first())
sa.Index(
    "author_oldest",
    author.c.updated.desc().nulls_last(),
    postgresql_include=["email"],
    postgresql_with={"fillfactor": 70},
)
sa.Index("author_lower", sa.func.lower(author.c.email), unique=True)
sa.Index(
    "author_live",
    author.c.nick,
    unique=True,
    postgresql_where=author.c.deleted.is_(None),
)
sa.Index("author_hashed", author.c.nick, postgresql_using="hash")
sa.Index("author_prefix", author.c.name, postgresql_ops={"name": "varchar_pattern_ops"})
sa.Table(
    "post",
    model,
    sa.Column("id", sa.BigInteger, sa.Identity(start=10), primary_key=True),
    sa.Column("author", sa.ForeignKey("author.id", ondelete="CASCADE")),
    sa.Column("token", sa.Uuid, server_default=sa.text("gen_random_uuid()")),
    sa.Column("title", sa.String, server_default=""),
    sa.Column("small", sa.SmallInteger, server_default="-1"),
    sa.Column("big", sa.BigInteger, server_default="0"),
    sa.Column("price", sa.Numeric(10, 2), server_default="0"),
    sa.Column("tax", sa.Numeric(5, 3), server_default=sa.text("0.25")),
    sa.Column("twice", sa.Numeric(11, 2), sa.Computed("price * 2", persisted=True)),
    sa.Column("amount", sa.Numeric, server_default="1.50"),
    sa.Column("whole", sa.Numeric(8)),
    sa.Column("ratio", sa.Float, server_default="1.5"),
    sa.Column("single", sa.REAL),
    sa.Column("tags", pg.ARRAY(sa.String), server_default="{}"),
    sa.Column("codes", pg.ARRAY(sa.String(5))),
    sa.Column("doc", pg.JSONB, server_default=sa.text("'{}'::jsonb")),
    sa.Column("raw", sa.JSON),
    sa.Column("bytes", sa.LargeBinary),
    sa.Column("day", sa.Date, server_default=sa.func.current_date()),
    sa.Column("clock", sa.Time),
    sa.Column("rough_clock", pg.TIME(precision=3)),
    sa.Column("year", pg.DOMAIN("year", sa.Integer, check="VALUE > 0")),
    sa.Column("reply", sa.ForeignKey("post.id", deferrable=True, initially="DEFERRED")),
    sa.Column("span", sa.Interval, server_default=sa.text("interval '1 day'")),
    sa.Column("days", pg.INTERVAL(fields="day to second")),
    sa.UniqueConstraint("title", "day", name="post_once", postgresql_include=["price"]),
    sa.CheckConstraint("price >= 0", name="post_price"),
)

engine = sa.create_engine(
    os.environ["SKEIN_POSTGRES_URL"].replace("postgresql:", "postgresql+psycopg:", 1)
)
model.create_all(engine)
with engine.connect() as connection:
    context = MigrationContext.configure(
        connection, opts={"compare_type": True, "compare_server_default": True}
    )
    for change in compare_metadata(context, model):
        print(change)
