// The tables view: sizes, and the schema of one table.
import { select } from "./api.js";
import { bytes, count, el, link, modal } from "./dom.js";
import { panel, tableMatches, tableName, view } from "./panel.js";

function showSchema(table) {
  const from = (source, rest = "") => select(`${source} WHERE table_schema = $1 AND table_name = $2 ${rest}`, table.table_schema, table.table_name);
  const empty = "The table no longer exists, or is hidden from this user.";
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
      id: "definition", title: "Definition", empty, load: () => from("SELECT ddl FROM skein.tables"),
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
    partition_kind, partition_columns, primary_key, count(*) OVER () AS total FROM skein.tables
    WHERE ${tableMatches} ORDER BY ${largestFirst.checked ? "bytes DESC NULLS LAST," : ""} name ${page}`, filter),
  columns: [
    { title: "Table", key: "name", show: (name, table) => link(name, () => showSchema(table)) },
    { title: "Rows", key: "row_count", class: "number", show: count },
    { title: "Size", key: "bytes", class: "number", show: bytes },
    { title: "Tablets", key: "tablets", class: "number", show: count },
    { title: "Replicas", key: "replicas", class: "number" },
    { title: "Partitioning", key: "partition_kind", show: (kind, t) => (t.partition_columns ? `${kind} (${t.partition_columns})` : kind) },
    { title: "Primary key", key: "primary_key", missing: () => "" },
  ],
});

export const tables = { ...view(list), every: 10000 };
