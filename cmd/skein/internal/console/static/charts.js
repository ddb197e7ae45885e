// Charts of this gateway's load and latency, from skein.activity, and of the workers' CPU and memory, from skein.node_activity.
import { select } from "./api.js";
import { bytes, duration, el, svg } from "./dom.js";
import { panel } from "./panel.js";

const leastPoints = 30;

// ceiling is the least of 1, 2, 5, 10, 20 and so on that is not below a value.
function ceiling(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 5, 10].find((factor) => factor * power >= value);
}

// chart draws a line for each series, which has a name, a class and value(row). A value of null leaves a gap,
// as does 0 in a quiet series. The unit of x is one row, and the newest row is at the right edge.
function chart(id, title, rows, format, series) {
  const values = series.map((s) => rows.map(s.value));
  const top = ceiling(Math.max(...values.flat()) || 1), width = Math.max(rows.length, leastPoints), left = width - rows.length;
  const path = (ys) => ys.map((y, i) => (y === null ? "" : `${(ys[i - 1] ?? null) === null ? "M" : "L"}${left + i},${(100 - (100 * y) / top).toFixed(1)}h1`)).join("");
  const at = (k, i) => (values[k][i] === null ? "–" : format(values[k][i]));
  const tip = (row, i) => `${row.started.slice(11, 19)} UTC: ${series.map((s, k) => `${s.name} ${at(k, i)}`).join(", ")}`;
  return el("figure", { id },
    el("figcaption", {}, el("h3", {}, title), series.map((s, k) => el("span", { class: `key ${s.class}` }, `${s.name} ${at(k, rows.length - 1)}`))),
    el("div", { class: "axis y" }, el("span", {}, format(top)), el("span", {}, "0")),
    svg("svg", { viewBox: `0 0 ${width} 100`, preserveAspectRatio: "none", role: "img", "aria-label": title },
      series.map((s, k) => svg("path", { class: s.class, d: path(s.quiet ? values[k].map((y) => y || null) : values[k]) })),
      rows.map((row, i) => svg("rect", { x: left + i, width: 1, height: 100 }, svg("title", {}, tip(row, i))))),
    el("div", { class: "axis x" }, el("span", {}, `${Math.round((width * rows[0].seconds) / 60)} min ago`), el("span", {}, "now")));
}

const rate = (n) => n.toLocaleString("en-US", { maximumFractionDigits: n < 100 ? 1 : 0 });
const millis = (us) => (us === null ? null : us / 1000);

export const activity = panel({
  id: "activity", title: "Load on this gateway", empty: "The first figures come 10 seconds after the gateway's start.",
  load: () => select("SELECT * FROM skein.activity ORDER BY started"),
  render: (rows) => el("div", { class: "charts" },
    chart("load", "Statements per second", rows, rate, [
      { name: "all", class: "accent", value: (r) => r.statements / r.seconds },
      { name: "failed", class: "bad", value: (r) => r.failed / r.seconds, quiet: true },
    ]),
    chart("latency", "Latency", rows, duration, [
      { name: "median", class: "accent", value: (r) => millis(r.p50_us) },
      { name: "p95", class: "second", value: (r) => millis(r.p95_us) },
    ])),
});

// An interval in which no worker has reported gets a row of NULLs, so that the x axis stays linear.
const workersOverTime = `WITH sums AS (
    SELECT started, max(seconds) AS seconds, avg(cpu_utilization) AS mean_cpu, max(cpu_utilization) AS busiest_cpu,
      sum(process_memory_bytes) AS process_bytes, sum(query_memory_bytes) AS query_bytes
    FROM skein.node_activity GROUP BY started),
  span AS (SELECT min(started) AS earliest, max(started) AS latest, max(seconds) AS seconds FROM sums),
  steps AS (SELECT generate_series(earliest, latest, seconds * INTERVAL '1 second') AS started, seconds FROM span)
  SELECT started, steps.seconds, mean_cpu, busiest_cpu, process_bytes, query_bytes FROM steps LEFT JOIN sums USING (started) ORDER BY started`;

const mebibyte = 1 << 20;
const scaled = (key, factor) => (row) => (row[key] === null ? null : row[key] * factor);

export const resources = panel({
  id: "resources", title: "CPU and memory of the workers", empty: "The first figures come up to 20 seconds after the gateway's start.",
  load: () => select(workersOverTime),
  render: (rows) => el("div", { class: "charts" },
    chart("cpu", "CPU", rows, (percent) => `${rate(percent)}%`, [
      { name: "mean", class: "accent", value: scaled("mean_cpu", 100) },
      { name: "busiest", class: "second", value: scaled("busiest_cpu", 100) },
    ]),
    chart("memory", "Memory", rows, (size) => bytes(Math.round(size * mebibyte)), [
      { name: "processes", class: "accent", value: scaled("process_bytes", 1 / mebibyte) },
      { name: "queries", class: "second", value: scaled("query_bytes", 1 / mebibyte) },
    ])),
});
