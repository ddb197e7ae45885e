// The costliest users and statements of the cluster, from pg_stat_statements.
import { select } from "./api.js";
import { bytes, count, duration, el, link, modal } from "./dom.js";
import { panel } from "./panel.js";

const every = 30e3; // Each read makes the gateway write its history.
const time = { class: "number", show: (ms) => duration(Number(ms)) };
const size = { class: "number", show: bytes };
const costs = [
  { title: "CPU", key: "total_cpu_time", ...time }, { title: "Peak memory", key: "max_memory_bytes", ...size },
  { title: "Scanned", key: "scanned_bytes", ...size }, { title: "Fetched", key: "fetched_bytes", ...size },
];

const byCost = { total_cpu_time: "By CPU time", max_memory_bytes: "By peak memory", scanned_bytes: "By scanned bytes", fetched_bytes: "By fetched bytes" };
const order = (measures) => el("select", { "aria-label": "Order" }, Object.entries(measures).map(([value, title]) => el("option", { value }, title)));

const userOrder = order({ ...byCost, calls: "By calls" });
export const users = panel({
  id: "users", title: "Costliest users", empty: "No statements are recorded.", controls: [userOrder], every,
  load: () => select(`SELECT *, total_cpu_time / nullif(sum(total_cpu_time) OVER (), 0) AS share FROM (
    SELECT user_name, sum(calls) AS calls, sum(errors) AS errors, sum(total_cpu_time) AS total_cpu_time, max(max_memory_bytes) AS max_memory_bytes,
      sum(scanned_bytes) AS scanned_bytes, sum(fetched_bytes) AS fetched_bytes
    FROM pg_catalog.pg_stat_statements GROUP BY user_name) AS u ORDER BY ${userOrder.value} DESC NULLS LAST, user_name LIMIT 10`),
  columns: [
    { title: "User", key: "user_name" },
    { title: "Calls", key: "calls", class: "number", show: count },
    { title: "Failed", key: "errors", class: "number", show: count },
    ...costs,
    { title: "Share of CPU", key: "share", class: "number", show: (part) => [el("progress", { value: part }), `${Math.round(100 * part)}%`] },
  ],
});

const statementOrder = order({ total_exec_time: "By total time", mean_exec_time: "By mean time", ...byCost, calls: "By calls", rows: "By rows" });
export const costliest = panel({
  id: "costliest", title: "Costliest statements", empty: "No statements are recorded.", controls: [statementOrder], every,
  load: () => select(`SELECT query, user_name, calls, errors, total_exec_time, mean_exec_time, rows,
    total_cpu_time, max_memory_bytes, scanned_bytes, fetched_bytes
    FROM pg_catalog.pg_stat_statements ORDER BY ${statementOrder.value} DESC NULLS LAST, queryid LIMIT 10`),
  columns: [
    { title: "User", key: "user_name" },
    { title: "Statement", key: "query", class: "sql", show: (sql) => link(sql.slice(0, 300), () => modal("Statement", el("pre", { class: "statement" }, sql))) },
    { title: "Calls", key: "calls", class: "number", show: count },
    { title: "Failed", key: "errors", class: "number", show: count },
    { title: "Rows", key: "rows", class: "number", show: count },
    ...costs,
    { title: "Mean", key: "mean_exec_time", ...time }, { title: "Total", key: "total_exec_time", ...time },
  ],
});
