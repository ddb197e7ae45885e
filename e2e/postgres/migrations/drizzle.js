// The model that drizzle-kit pushes.
const { sql } = require("drizzle-orm");
const p = require("drizzle-orm/pg-core");

exports.role = p.pgEnum("role", ["writer", "editor"]);

exports.author = p.pgTable(
  "author",
  {
    id: p.serial().primaryKey(),
    name: p.varchar().notNull(),
    email: p.varchar({ length: 80 }).unique(),
    country: p.char({ length: 2 }).default("NO"),
    nick: p.varchar().default("me"),
    bio: p.text().default(""),
    role: exports.role().default("writer"),
    active: p.boolean().default(true),
    created: p.timestamp().defaultNow(),
    updated: p.timestamp({ precision: 3, withTimezone: true }).default(sql`CURRENT_TIMESTAMP`),
    deleted: p.timestamp({ precision: 6 }),
  },
  (t) => [
    p.index("author_newest").on(t.created.desc(), t.name.asc().nullsFirst()),
    p.index("author_oldest").on(t.updated.desc().nullsFirst()).with({ fillfactor: "70" }),
    p.index("author_hashed").using("hash", t.nick),
    p.index("author_prefix").on(t.name.op("varchar_pattern_ops")),
    p.uniqueIndex("author_live").on(t.nick).where(sql`deleted IS NULL`),
    p.uniqueIndex("author_lower").on(sql`lower(${t.email})`),
  ],
);

exports.post = p.pgTable(
  "post",
  {
    id: p.integer().primaryKey().generatedAlwaysAsIdentity(),
    author: p.integer().references(() => exports.author.id, { onDelete: "cascade" }),
    token: p.uuid().defaultRandom(),
    title: p.varchar(),
    small: p.smallint().default(3),
    big: p.bigint({ mode: "number" }).default(0),
    price: p.numeric({ precision: 10, scale: 2 }).default("0"),
    tax: p.numeric({ precision: 5, scale: 3 }).default("0.25"),
    amount: p.numeric().default("1.50"),
    ratio: p.doublePrecision().default(1.5),
    single: p.real(),
    tags: p.varchar().array(),
    codes: p.varchar({ length: 5 }).array(),
    marks: p.integer().array().default([1, 2]),
    doc: p.jsonb().default({ a: 1 }),
    raw: p.json(),
    day: p.date().default("2020-01-01"),
    clock: p.time(),
    exact_clock: p.time({ precision: 6 }),
    rough_clock: p.time({ precision: 3 }),
    span: p.interval(),
    days: p.interval({ fields: "day to second" }),
    hundredth: p.timestamp({ precision: 2 }),
  },
  (t) => [p.unique("post_once").on(t.title, t.day), p.check("post_price", sql`price >= 0`)],
);

exports.reader = p.pgTable(
  "reader",
  { post: p.integer().notNull().references(() => exports.post.id), name: p.varchar().notNull() },
  (t) => [p.primaryKey({ columns: [t.post, t.name] })],
);
