const assert = require("node:assert/strict");
const { Readable } = require("node:stream");
const { text } = require("node:stream/consumers");
const { pipeline } = require("node:stream/promises");
const { test } = require("node:test");
const { Client, Pool } = require("pg");
const copy = require("pg-copy-streams");
const Cursor = require("pg-cursor");

const config = { connectionString: process.env.SKEIN_POSTGRES_URL, options: "-c search_path=node", enableChannelBinding: true };

// Runs a test with a connection to an empty schema.
function connected(name, run) {
  test(name, async () => {
    const client = new Client(config);
    await client.connect();
    try {
      await client.query("DROP SCHEMA IF EXISTS node CASCADE; CREATE SCHEMA node; CREATE TABLE t (id int PRIMARY KEY, name text)");
      await run(client);
    } finally {
      await client.end();
    }
  });
}

connected("types", async (client) => {
  const samples = [
    ["boolean", true],
    ["integer", -7],
    ["bigint", "9007199254740993"],
    ["double precision", 0.1],
    ["numeric(10, 2)", "12.50"],
    ["text", "it's \\ 🪿"],
    ["bytea", Buffer.from([0, 255])],
    ["date", new Date(2020, 1, 29)],
    ["timestamp", new Date(2020, 1, 29, 1, 2, 3, 4)],
    ["timestamptz", new Date("2020-02-29T01:02:03.004Z")],
    ["uuid", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"],
    ["jsonb", { a: [1, null] }],
    ["integer[]", [1, null]],
    ["text[]", ["a,b", '"', ""]],
  ];
  await client.query(`CREATE TABLE every (${samples.map(([type], i) => `c${i} ${type}`)})`);
  for (const values of [samples.map(([, value]) => value), samples.map(() => null)]) {
    const result = await client.query({ text: `INSERT INTO every VALUES (${values.map((_, i) => `$${i + 1}`)}) RETURNING *`, values, rowMode: "array" });
    assert.deepEqual(result.rows, [values]);
  }
  const { rows } = await client.query("SELECT $1::interval AS span, $2 AS plain", ["1 year 2 days 00:00:03", "x"]);
  assert.deepEqual([{ ...rows[0].span }, rows[0].plain], [{ years: 1, days: 2, seconds: 3 }, "x"]);
});

connected("named statements and several results", async (client) => {
  for (const id of [1, 2, 3]) {
    const result = await client.query({ name: "add", text: "INSERT INTO t VALUES ($1, $2)", values: [id, `n${id}`] });
    assert.deepEqual([result.command, result.rowCount], ["INSERT", 1]);
  }
  const found = await client.query("SELECT * FROM t WHERE id = ANY($1) ORDER BY id LIMIT $2", [[2, 3], 1]);
  assert.deepEqual(found.rows, [{ id: 2, name: "n2" }]);
  const results = await client.query("DELETE FROM t WHERE id > 1; SELECT count(*) FROM t");
  assert.deepEqual([results[0].rowCount, results[1].rows], [2, [{ count: "1" }]]);
  assert.equal((await client.query("")).command, null);
});

connected("transactions and errors", async (client) => {
  await client.query("BEGIN");
  await client.query("INSERT INTO t VALUES ($1)", [1]);
  await assert.rejects(client.query("INSERT INTO t VALUES ($1)", [1]), { code: "23505", constraint: "t_pkey" });
  assert.equal((await client.query("COMMIT")).command, "ROLLBACK");
  await assert.rejects(client.query("SELECT * FROM t WHERE id = $1", ["one"]), { code: "22P02" });
  await assert.rejects(client.query("SELECT $1::int", [1, 2]), { code: "08P01" });
  assert.equal((await client.query("SELECT * FROM t")).rowCount, 0);
});

connected("cursor", async (client) => {
  const cursor = client.query(new Cursor("SELECT i FROM generate_series(1, $1::int) s(i) ORDER BY i", [100000]));
  assert.deepEqual(await cursor.read(2), [{ i: 1 }, { i: 2 }]);
  assert.deepEqual((await cursor.read(5000)).at(-1), { i: 5002 });
  await cursor.close();
  assert.equal((await client.query("SELECT 1")).rowCount, 1);
});

connected("copy", async (client) => {
  await pipeline(Readable.from(["1,a\n2", ",b\n"]), client.query(copy.from("COPY t FROM STDIN (FORMAT csv)")));
  assert.equal(await text(client.query(copy.to("COPY (SELECT * FROM t ORDER BY id) TO STDOUT"))), "1\ta\n2\tb\n");
});

connected("pool", async (client) => {
  const pool = new Pool({ ...config, max: 5, statement_timeout: 60000, application_name: "birds" });
  try {
    await Promise.all(Array.from({ length: 20 }, (_, i) => pool.query("INSERT INTO t VALUES ($1, current_setting('application_name'))", [i])));
  } finally {
    await pool.end();
  }
  assert.deepEqual((await client.query("SELECT name, count(*)::int AS n FROM t GROUP BY name")).rows, [{ name: "birds", n: 20 }]);
});
