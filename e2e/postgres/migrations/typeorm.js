// Synchronizes a model with an empty database, stores rows, and prints the statements of a second synchronization.
const assert = require("node:assert");
const { DataSource, EntitySchema } = require("typeorm");

const optional = (type, more) => ({ type, nullable: true, ...more });

const author = new EntitySchema({
  name: "Author",
  columns: {
    id: { type: Number, primary: true, generated: true },
    name: { type: String },
    email: { type: "varchar", length: 80, unique: true },
    country: { type: "char", length: 2, default: "NO" },
    initial: optional("char"),
    bio: optional("text", { comment: "In the author's words" }),
    sortName: optional("varchar", { collation: "C" }),
    role: { type: "enum", enum: ["writer", "editor"], default: "writer" },
    roles: { type: "enum", enum: ["a", "b"], array: true, default: ["a"] },
    active: { type: Boolean, default: true },
    nick: { type: String, default: "me" },
    created: { type: "timestamp", createDate: true },
    updated: { type: "timestamptz", precision: 3, updateDate: true },
    deleted: optional("timestamp", { precision: 6, deleteDate: true }),
    version: { type: Number, version: true },
  },
  indices: [{ columns: ["name", "country"] }, { name: "author_live", columns: ["nick"], unique: true, where: "deleted IS NULL" }],
});

const post = new EntitySchema({
  name: "Post",
  columns: {
    id: { type: "bigint", primary: true, generated: "identity", generatedIdentity: "BY DEFAULT" },
    token: { type: "uuid", generated: "uuid" },
    title: { type: "character varying", default: "" },
    small: { type: "smallint", default: -1 },
    count: { type: "int", default: 0 },
    big: { type: "bigint", default: 0 },
    bigText: { type: "bigint", default: "3000000000" },
    price: { type: "decimal", precision: 10, scale: 2, default: 0 },
    tax: { type: "numeric", precision: 5, scale: 3, default: () => "0.25" },
    whole: optional("numeric", { precision: 8 }),
    amount: { type: "numeric", default: () => "1.50" },
    ratio: { type: "float", default: 1.5 },
    single: optional("real"),
    tags: { type: "varchar", array: true, default: "{}" },
    codes: optional("varchar", { length: 5, array: true }),
    marks: { type: "int", array: true, default: [] },
    list: optional("simple-array"),
    doc: { type: "jsonb", default: { a: 1 } },
    raw: { type: "json", default: [] },
    bytes: optional("bytea"),
    day: { type: "date", default: () => "CURRENT_DATE" },
    clock: optional("time"),
    exactClock: optional("time", { precision: 6 }),
    roughClock: optional("time", { precision: 3 }),
    span: optional("interval"),
    sent: { type: "timestamptz", default: () => "CURRENT_TIMESTAMP" },
    seen: { type: "timestamp", precision: 3, default: () => "CURRENT_TIMESTAMP(3)" },
    second: optional("timestamp", { precision: 0 }),
    hundredth: optional("timestamp", { precision: 2 }),
  },
  relations: {
    author: { type: "many-to-one", target: "Author", onDelete: "CASCADE", nullable: false, deferrable: "INITIALLY DEFERRED" },
    readers: { type: "many-to-many", target: "Author", joinTable: true },
  },
  uniques: [{ columns: ["title", "day"] }],
  checks: [{ expression: `"price" >= 0` }],
});

async function main() {
  const source = new DataSource({ type: "postgres", url: process.env.SKEIN_POSTGRES_URL, entities: [author, post] });
  await source.initialize();
  await source.synchronize();
  const ann = await source.getRepository(author).save({ name: "Ann", email: "ann@example.com" });
  await source.getRepository(post).save({ title: "First", author: ann });
  for (const statement of (await source.driver.createSchemaBuilder().log()).upQueries) {
    console.log(statement.query);
  }
  await source.synchronize();
  const [stored] = await source.getRepository(post).find({ relations: { author: true } });
  assert.deepStrictEqual([stored.title, stored.author.name, stored.author.country], ["First", "Ann", "NO"]);
  assert.match(stored.token, /^[0-9a-f-]{14}4[0-9a-f-]{21}$/);
  await source.synchronize(true); // drops everything first
  assert.strictEqual(await source.getRepository(post).count(), 0);
  await source.destroy();
}

main().catch((error) => {
  console.error(error.message, error.query ?? error.stack);
  process.exit(1);
});
