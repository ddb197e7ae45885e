// The queries view: running and recent statements of this gateway, and the costliest users and statements of the cluster.
import { call, mark, select } from "./api.js";
import { badge, count, duration, el, errorBox, link, modal, moment, note } from "./dom.js";
import { costliest, users } from "./costs.js";
import { stageGraph } from "./graph.js";
import { panel, view } from "./panel.js";

const keptRows = 200;
const keptText = 16 << 10; // The gateway keeps this many bytes of a recent statement.
const hidden = "<insufficient privilege>";
const ours = `left(statement, ${mark.length}) = '${mark}'`;

function showStages(query) {
  const sql = query.statement, output = el("div"), abort = new AbortController();
  const profile = el("button", { id: "rerun", class: "primary", hidden: true, click: () => explain(true) }, "Profile: run it again");
  async function explain(analyze) {
    profile.disabled = true;
    output.replaceChildren(note(analyze ? "Running. Close this dialog to cancel." : "Planning…"));
    try {
      const explanation = await call("plan", { sql, analyze }, { signal: abort.signal });
      profile.hidden = explanation.writes;
      output.replaceChildren(stageGraph(explanation));
    } catch (error) {
      output.replaceChildren(errorBox(error, sql));
    }
    profile.disabled = false;
  }
  modal(`Query ${query.query_id}`, el("pre", { class: "statement" }, sql), query.error && errorBox({ code: query.sqlstate, message: query.error }), profile, output)
    .addEventListener("close", () => abort.abort());
  if (new TextEncoder().encode(sql).length <= keptText) explain(false);
  else output.append(note("The text is cut at 16 KiB. Paste the whole statement into the editor to see its plan."));
}

async function cancel(id) {
  try {
    await call("query", { sql: "CALL skein.cancel_query(?)", params: [id] });
  } catch (error) {
    modal("The query was not cancelled", errorBox(error));
  }
  await queries.refresh();
}

const common = [
  { title: "Started (UTC)", key: "started", show: moment },
  { title: "User", key: "user_name" },
  {
    title: "Statement", key: "statement", class: "sql",
    show: (sql, query) => (sql === hidden ? el("span", { class: "null" }, "Hidden: another user's statement") : link(sql.slice(0, 300), () => showStages(query))),
  },
];

const running = panel({
  id: "running", title: "Running", empty: "No statement is running on this gateway.",
  load: ({ page }) => select(`SELECT query_id, started, user_name, left(statement, ${keptText + 1}) AS statement,
    extract(epoch FROM now() - started) AS seconds, count(*) OVER () AS total FROM skein.queries
    WHERE NOT (${ours} AND started > now() - INTERVAL '2 seconds') ORDER BY started ${page}`),
  columns: [
    ...common,
    { title: "Elapsed", key: "seconds", class: "number", show: (s) => duration(Math.max(s, 0) * 1000) },
    { title: "", key: "query_id", class: "number", show: (id) => el("button", { class: "danger", click: () => cancel(id) }, "Cancel") },
  ],
});

let history = [];

// collectRecent merges the gateway's history into that of the tab. The views' own queries
// displace older entries on the gateway, but not here.
export async function collectRecent() {
  const rows = await select(`SELECT * FROM skein.recent_queries
    WHERE NOT (${ours} AND kind = 'query' AND sqlstate = '00000' AND duration_us < 2000000) ORDER BY started DESC LIMIT ${keptRows}`);
  const all = new Map([...history, ...rows].map((query) => [`${query.started} ${query.query_id}`, query]));
  history = [...all.keys()].sort().reverse().slice(0, keptRows).map((key) => all.get(key));
  return history;
}

const recent = panel({
  id: "recent", title: "Recent", empty: "No recent statements match.", search: "Filter by text or user",
  load: async ({ filter }) => (await collectRecent()).filter((q) => `${q.user_name} ${q.statement}`.toLowerCase().includes(filter.toLowerCase())),
  columns: [
    ...common,
    { title: "Duration", key: "duration_us", class: "number", show: (us) => duration(us / 1000) },
    { title: "Rows", key: "row_count", class: "number", show: count },
    { title: "Result", key: "sqlstate", show: (code) => (code === "00000" ? badge("ok", "good") : code === "57014" ? badge("cancelled", "warn") : badge(code, "bad")) },
  ],
});

export const queries = { ...view(running, users, costliest, recent), every: 2000 };
