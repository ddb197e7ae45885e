// The editor's sidebar: the tables and views on which the user has a privilege, with their columns.
import { select } from "./api.js";
import { el, errorBox, link } from "./dom.js";
import { icebergCatalogs } from "./iceberg.js";
import { panel, tableMatches } from "./panel.js";

// sidebar returns {node, update}. A click on a name passes it to insert, quoted for SQL.
export function sidebar(insert) {
  const opened = new Map(); // from a quoted name to the function that loads its columns

  async function showColumns(table, list) {
    try {
      const columns = await select(`SELECT column_name, quote_ident(column_name) AS quoted, type FROM skein.columns
        WHERE table_schema = $1 AND table_name = $2 ORDER BY ordinal`, table.table_schema, table.table_name);
      list.replaceChildren(...columns.map((c) => el("div", {}, link(c.column_name, () => insert(c.quoted)), el("span", { class: "muted" }, c.type))));
      if (columns.cut) list.append(el("div", { class: "muted" }, `The list is cut at ${columns.cut}.`));
    } catch (error) {
      list.replaceChildren(errorBox(error));
    }
  }

  function entry(table) {
    const list = el("div", { class: "columns" });
    const load = () => list.isConnected && showColumns(table, list);
    function toggle({ target }) {
      if (!target.open) return opened.delete(table.quoted);
      opened.set(table.quoted, load);
      return load();
    }
    return el("details", { open: opened.has(table.quoted), toggle },
      el("summary", {}, link(table.table_name, () => insert(table.quoted)),
        table.table_type !== "BASE TABLE" && el("span", { class: "muted" }, table.table_type.toLowerCase())), list);
  }

  const { node, refresh } = panel({
    id: "sidebar", title: "Schema", empty: "No tables or views match.", search: "Filter by name",
    load: ({ page, filter }) => select(`SELECT table_schema, table_name, table_type, quote_ident(table_schema) || '.' || quote_ident(table_name) AS quoted,
      count(*) OVER () AS total FROM information_schema.tables
      WHERE table_schema NOT IN ('information_schema', 'pg_catalog', 'skein') AND ${tableMatches} ORDER BY table_schema, table_name ${page}`, filter),
    render: (tables) => el("div", { class: "tree" }, tables.flatMap((t, i) => [t.table_schema !== tables[i - 1]?.table_schema && el("h3", {}, t.table_schema), entry(t)])),
  });

  const catalogs = icebergCatalogs(insert);
  node.append(catalogs.node);

  async function update() {
    await refresh();
    await catalogs.update();
    for (const load of opened.values()) await load();
  }
  return { node, update };
}
