// The tables view: tables with their sizes, views, and the schema of each.
import { select } from "./api.js";
import { badge, bytes, count, el, link, modal, tabletHealth } from "./dom.js";
import { panel, tableMatches, tableName, view } from "./panel.js";

const allViews = `(SELECT schemaname AS table_schema, viewname AS table_name, viewowner AS owner, definition, 'view' AS kind, true AS ispopulated FROM pg_catalog.pg_views
  UNION ALL SELECT schemaname, matviewname, matviewowner, definition, 'materialized view', ispopulated FROM pg_catalog.pg_matviews) AS v`;
// The health of a table is that of its worst tablet. The names sort in that order, except for healthy.
const tableHealth = `(SELECT table_schema, table_name, coalesce(max(nullif(health, 'healthy')), 'healthy') AS health FROM skein.ranges GROUP BY 1, 2) AS h`;
const name = (title) => ({ title, key: "name", show: (text, table) => link(text, () => showSchema(table)) });
const stored = (showHealth, missing) => [
  { title: "Health", key: "health", show: showHealth, missing },
  { title: "Rows", key: "row_count", class: "number", show: count, missing },
  { title: "Size", key: "bytes", class: "number", show: bytes, missing },
];

function showSchema(table) {
  const from = (source, rest = "") => select(`${source} WHERE table_schema = $1 AND table_name = $2 ${rest}`, table.table_schema, table.table_name);
  const empty = "It no longer exists, or is hidden from this user.";
  const schema = view(
    panel({
      id: "columns", title: "Columns", empty,
      load: ({ page }) => from("SELECT *, count(*) OVER () AS total FROM skein.columns", `ORDER BY ordinal ${page}`),
      columns: [
        { title: "Column", key: "column_name" }, { title: "Type", key: "type" },
        { title: "Nullable", key: "nullable", show: (nullable) => (nullable === "true" ? "yes" : "no") },
        { title: "Default", key: "default_value", missing: () => "" },
        { title: "Distinct (est.)", key: "distinct_count", class: "number", show: count },
        { title: "Minimum", key: "min_value" }, { title: "Maximum", key: "max_value" },
      ],
    }),
    panel({
      id: "definition", title: "Definition", empty, load: () => from(table.kind === "view" ? `SELECT definition AS ddl FROM ${allViews}` : "SELECT ddl FROM skein.tables"),
      columns: [{ title: "SQL", key: "ddl", show: (ddl) => el("pre", {}, ddl) }],
    }));
  modal(table.name, schema.node);
  schema.refresh();
}

const largestFirst = el("input", { type: "checkbox" });
const list = panel({
  id: "table-list", title: "Tables", empty: "No tables match.", search: "Filter by name",
  controls: [el("label", {}, largestFirst, "Largest first")],
  load: ({ page, filter }) => select(`SELECT table_schema, table_name, ${tableName} AS name, row_count, bytes, tablets, replicas,
    partition_kind, partition_columns, primary_key, sort_key, sorted_fraction, local_bytes, cold_bytes, health, count(*) OVER () AS total
    FROM skein.tables LEFT JOIN ${tableHealth} USING (table_schema, table_name) LEFT JOIN ${allViews} USING (table_schema, table_name)
    WHERE kind IS NULL AND ${tableMatches} ORDER BY ${largestFirst.checked ? "bytes DESC NULLS LAST," : ""} name ${page}`, filter),
  columns: [
    name("Table"), ...stored(tabletHealth),
    { title: "Tablets", key: "tablets", class: "number", show: count },
    { title: "Replicas", key: "replicas", class: "number" },
    { title: "Partitioning", key: "partition_kind", show: (kind, t) => (t.partition_columns ? `${kind} (${t.partition_columns})` : kind) },
    { title: "Primary key", key: "primary_key", missing: () => "" },
    {
      title: "Sort key", key: "sort_key", missing: () => "",
      show: (key, t) => (t.sorted_fraction === null ? key : `${key} (${Math.floor(100 * t.sorted_fraction)}% sorted)`),
    },
    { title: "Local", key: "local_bytes", class: "number", show: bytes },
    { title: "Cold", key: "cold_bytes", class: "number", show: (n) => (n === "0" ? "" : bytes(n)) },
  ],
});

// The state of the refreshes can be unavailable, and must not hold up the list.
const refreshTimeoutMs = 2000;

// withRefreshes sets the column refresh_state of the materialized views whose refreshes fail, or are unknown.
async function withRefreshes(listing) {
  const timeout = new Promise((resolve) => setTimeout(resolve, refreshTimeoutMs));
  const query = select("SELECT table_schema, table_name FROM skein.materialized_views WHERE failures > 0").catch(() => undefined);
  const [rows, failing] = await Promise.all([listing, Promise.race([query, timeout])]);
  for (const row of rows.filter((v) => v.kind === "materialized view")) {
    if (!failing) row.refresh_state = "unknown";
    else if (failing.some((v) => v.table_schema === row.table_schema && v.table_name === row.table_name)) row.refresh_state = "failing";
  }
  return rows;
}

function viewHealth(health, v) {
  if (health !== "healthy" || !v.refresh_state) return tabletHealth(health);
  return v.refresh_state === "failing" ? badge("refresh fails", "bad") : badge("refresh unknown", "unknown");
}

const views = panel({
  id: "view-list", title: "Views", empty: "No views match.", search: "Filter by name",
  load: ({ page, filter }) => withRefreshes(select(`SELECT table_schema, table_name, ${tableName} AS name, kind, owner, ispopulated, left(definition, 300) AS query,
    health, row_count, bytes, count(*) OVER () AS total
    FROM ${allViews} LEFT JOIN skein.tables USING (table_schema, table_name) LEFT JOIN ${tableHealth} USING (table_schema, table_name)
    WHERE table_schema NOT IN ('information_schema', 'pg_catalog', 'skein') AND ${tableMatches} ORDER BY name ${page}`, filter)),
  columns: [
    name("View"), { title: "Kind", key: "kind", show: (kind, v) => [kind, v.ispopulated === "false" && [" ", badge("not populated", "warn")]].flat() },
    { title: "Owner", key: "owner" }, ...stored(viewHealth, () => ""),
    { title: "Query", key: "query", class: "sql", show: (query) => el("code", {}, query) },
  ],
});

export const tables = { ...view(list, views), every: 10000 };
