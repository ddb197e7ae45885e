// A panel is a titled grid that loads its own rows, so that one refused or slow query does not
// hold up the other panels of a view.
import { badge, count, el, errorBox, grid, note } from "./dom.js";

const pageRows = 50;
// The rows of a panel are marked as outdated when a load has taken this long, or starts this long after it was due.
const answerTimeoutMs = 3000;

// panel returns {node, refresh, poll}. load({page, filter}) returns the rows. page is a LIMIT
// clause. If the rows have the column total, the panel gets buttons for paging. filter is
// the text of a search field, which the panel has if search names it. render(rows) replaces
// the grid. headline(rows) returns nodes for the title, and gets no rows while none are current.
// every is the least time between two polls.
export function panel({ id, title, columns, load, empty, search, controls = [], render = (rows) => grid(columns, rows), headline, every = 0 }) {
  let offset = 0, latest = 0, loading = false, loaded, shown, typing, overdue;
  const body = el("div", { class: "scroll" }, note("Loading…"));
  const range = el("span", { class: "muted" }), status = el("span", { class: "status" });
  const go = (to) => { offset = to; return refresh(); };
  const previous = el("button", { hidden: true, click: () => go(Math.max(offset - pageRows, 0)) }, "Previous");
  const next = el("button", { hidden: true, click: () => go(offset + pageRows) }, "Next");
  const input = () => { clearTimeout(typing); typing = setTimeout(go, 200, 0); };
  const field = search && el("input", { type: "search", placeholder: search, "aria-label": search, input });
  for (const control of controls) control.addEventListener("change", () => go(0));

  function markOutdated() {
    body.classList.add("outdated");
    status.replaceChildren(...(headline?.() ?? []), badge("Waiting for the gateway", "unknown"));
  }

  function settle(rows) {
    clearTimeout(overdue);
    [loading, loaded] = [false, Date.now()];
    body.classList.remove("outdated");
    status.replaceChildren(...(headline?.(rows) ?? []));
  }

  async function refresh() {
    const mine = ++latest;
    if (!loading) overdue = setTimeout(markOutdated, answerTimeoutMs);
    loading = true;
    try {
      const rows = await load({ page: `LIMIT ${pageRows} OFFSET ${offset}`, filter: field?.value ?? "" });
      if (mine !== latest) return;
      if (rows.length === 0 && offset > 0) return await go(0);
      settle(rows);
      const total = Number(rows[0]?.total ?? 0);
      previous.hidden = next.hidden = total <= pageRows;
      previous.disabled = offset === 0;
      next.disabled = offset + pageRows >= total;
      range.textContent = total > pageRows ? `${count(offset + 1)}–${count(offset + rows.length)} of ${count(total)}` : "";
      // Unchanged rows keep their elements, and with them the focus and the selection.
      if (shown === (shown = JSON.stringify(rows))) return;
      body.replaceChildren(rows.length ? render(rows) : note(empty));
      if (rows.cut) body.append(note(`The list is cut at ${rows.cut}.`));
    } catch (error) {
      if (mine !== latest) return;
      settle();
      shown = undefined;
      body.replaceChildren(errorBox(error));
    }
  }

  // poll is the refresh that repeats at an interval. It leaves a running load alone.
  function poll(interval) {
    if (loading || Date.now() - loaded < every) return;
    if (Date.now() - loaded > every + interval + answerTimeoutMs) markOutdated(); // The view was hidden.
    refresh();
  }

  const bar = el("div", { class: "bar" }, el("h2", {}, title, status), controls, field, range, previous, next);
  return { node: el("section", { id, class: "card" }, bar, body), refresh, poll };
}

// view combines panels.
export const view = (...panels) => ({
  node: el("div", {}, panels.map((p) => p.node)),
  refresh: () => Promise.all(panels.map((p) => p.refresh())),
  poll: (interval) => panels.forEach((p) => p.poll(interval)),
});

// The SQL for the qualified name of a table, and for the match of a filter in parameter 1.
export const tableName = "table_schema || '.' || table_name";
export const tableMatches = `strpos(lower(${tableName}), lower($1)) > 0`;
