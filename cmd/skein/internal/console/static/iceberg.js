// The Iceberg catalogs in the editor's sidebar. A catalog gets a request only when the user opens one of its entries.
import { select } from "./api.js";
import { el, errorBox, link } from "./dom.js";

const quoted = (path) => path.map((name) => `"${name.replaceAll('"', '""')}"`).join(".");
const containing = (text) => `ILIKE '%${text.replace(/[\\%_]/g, "\\$&").replaceAll("'", "''")}%'`;
const remark = (text) => el("div", { class: "muted" }, text);

// A longer list gets a search field.
const shortList = 20;

// A catalog has one request at a time, so that a silent one cannot take all the browser's connections.
const queues = new Map();
function inTurn(catalog, action) {
  queues.set(catalog, (queues.get(catalog) ?? Promise.resolve()).then(action, action));
  return queues.get(catalog);
}

// branch returns an entry that shows the rows of load(filter) whenever it is opened.
function branch(catalog, title, what, load, render) {
  const list = el("div", { class: what });
  let latest = 0, typing;
  const input = () => { clearTimeout(typing); typing = setTimeout(refresh, 300); };
  const field = el("input", { type: "search", hidden: true, placeholder: `Filter ${what}`, "aria-label": `Filter ${what}`, input });

  async function refresh() {
    const mine = ++latest;
    list.replaceChildren(remark("Loading…"));
    try {
      const rows = await inTurn(catalog, () => mine === latest && load(field.value));
      if (mine !== latest) return;
      field.hidden &&= rows.length <= shortList || what === "columns";
      list.replaceChildren(...(rows.length ? rows.map(render) : [remark(`No ${what}.`)]));
      if (rows.cut) list.prepend(remark(`The list is cut at ${rows.cut}.`));
    } catch (error) {
      if (mine === latest) list.replaceChildren(errorBox(error));
    }
  }
  return el("details", { toggle: ({ target }) => target.open && refresh() }, el("summary", {}, title), field, list);
}

// icebergCatalogs returns {node, update}. A click on a name passes it to insert, quoted for SQL.
export function icebergCatalogs(insert) {
  const node = el("div", { id: "catalogs", class: "tree scroll", hidden: true });
  let shown;

  // Only the server knows which names need no quotes.
  const name = (...path) => link(path.at(-1), () => select(`SELECT ${path.map((_, i) => `quote_ident($${i + 1})`).join(" || '.' || ")} AS name`, ...path)
    .then(([row]) => row.name, () => quoted(path)).then(insert));
  const table = (...path) => branch(path[0], name(...path), "columns", () => select(`DESCRIBE ${quoted(path)}`),
    (c) => el("div", {}, name(c.column_name), el("span", { class: "muted" }, c.type)));
  const namespace = (...path) => branch(path[0], path[1], "tables", (filter) => select(`SHOW TABLES FROM ${quoted(path)} ${containing(filter)}`),
    (t) => table(...path, t.table_name));
  const catalog = (title) => branch(title, title, "namespaces", (filter) => select(`SHOW SCHEMAS FROM ${quoted([title])} ${containing(filter)}`),
    (n) => namespace(title, n.schema_name));

  async function update() {
    try {
      const names = (await select("SHOW CATALOGS")).slice(1).map((c) => c.catalog_name);
      node.hidden = names.length === 0;
      if (shown !== (shown = names.join())) node.replaceChildren(el("h3", {}, "Iceberg catalogs"), ...names.map(catalog));
    } catch (error) {
      shown = undefined;
      node.replaceChildren(errorBox(error));
    }
  }
  return { node, update };
}
