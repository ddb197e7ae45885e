// The cluster view: health, load, nodes, tablets, jobs and cold rows.
import { select } from "./api.js";
import { activity, resources } from "./charts.js";
import { badge, bytes, count, duration, el, link, modal, moment, tabletHealth } from "./dom.js";
import { health } from "./health.js";
import { panel, tableMatches, tableName, view } from "./panel.js";

const node = (id) => `node ${id}`;
const lag = { title: "Lag (entries)", key: "lag", class: "number", show: (n) => (n === "0" ? n : badge(count(n), "warn")) };
const size = [{ title: "Rows", key: "row_count", class: "number", show: count }, { title: "Size", key: "bytes", class: "number", show: bytes }];

const nodes = panel({
  id: "nodes", title: "Nodes", empty: "No nodes are visible.",
  load: ({ page }) => select(`SELECT *, extract(epoch FROM now() - last_seen) AS silence, count(*) OVER () AS total
    FROM skein.nodes ORDER BY state = 'removed', node_id ${page}`),
  columns: [
    { title: "Node", key: "node_id" },
    {
      title: "State", key: "state",
      show: (state, n) => (n.reachable === "false" && state !== "removed" ? badge(state === "active" ? "unreachable" : `${state}, unreachable`, "bad") : badge(state, state === "active" ? "good" : "")),
    },
    { title: "Address", key: "flight_address" }, { title: "Zone", key: "zone" }, { title: "Version", key: "version" },
    { title: "Meta group", key: "meta_role" },
    {
      title: "Replicas", key: "tablets", class: "number",
      show: (all, n) => (Number(n.stopped_replicas) > 0 ? badge(`${count(all)}, ${count(n.stopped_replicas)} stopped`, "bad") : count(all)),
    },
    { title: "Leaders", key: "leaders", class: "number", show: count },
    { title: "Data", key: "bytes", class: "number", show: bytes },
    { title: "Free", key: "free_bytes", class: "number", show: (free, n) => (n.low_disk === "true" ? badge(`${bytes(free)}, low`, "bad") : bytes(free)) },
    { title: "Query memory", key: "memory_bytes", class: "number", show: bytes },
    { title: "Fragments", key: "fragments", class: "number", show: count },
    { title: "Last seen", key: "silence", class: "number", show: (s) => `${duration(Math.max(s, 0) * 1000)} ago` },
  ],
});

const bucket = panel({
  id: "bucket", title: "Cold rows", empty: "No worker has a bucket.",
  load: ({ page }) => select(`SELECT *, count(*) OVER () AS total FROM skein.nodes WHERE bucket_requests IS NOT NULL ORDER BY node_id ${page}`),
  columns: [
    { title: "Node", key: "node_id" },
    { title: "Local", key: "local_bytes", class: "number", show: bytes },
    { title: "Cold", key: "cold_bytes", class: "number", show: bytes },
    { title: "Requests", key: "bucket_requests", class: "number", show: count },
    { title: "Failed", key: "bucket_failures", class: "number", show: (n) => (n === "0" ? n : badge(count(n), "warn")) },
    { title: "Cache hits", key: "disk_cache_hits", class: "number", show: count },
    { title: "Cache misses", key: "disk_cache_misses", class: "number", show: count },
    { title: "Cache size", key: "disk_cache_bytes", class: "number", show: bytes },
  ],
});

function showReplicas(tablet) {
  const replicas = panel({
    id: "replicas", title: "Replicas", empty: "The tablet no longer exists.",
    load: () => select(`SELECT *, coalesce(failure, damage) AS fault FROM skein.replicas
      WHERE tablet_id = CAST($1 AS BIGINT) ORDER BY node_id`, tablet),
    columns: [
      { title: "Node", key: "node_id", show: node },
      { title: "Role", key: "role", show: (role) => badge(role, { leader: "good", stopped: "bad" }[role] ?? ""), missing: () => badge("no report", "bad") },
      { title: "Applied index", key: "applied_index", class: "number", show: count }, lag, ...size,
      { title: "Scrubbed (UTC)", key: "last_scrubbed", show: moment }, { title: "Compared (UTC)", key: "last_compared", show: moment },
      { title: "Failure", key: "fault" },
    ],
  });
  modal(`Tablet ${tablet}`, replicas.node);
  replicas.refresh();
}

function replicaNodes(all, tablet) {
  const among = (list, id) => list?.split(", ").includes(id);
  return all.split(", ").sort((a, b) => a - b).map((id) => {
    const fault = among(tablet.missing_nodes, id) ? "missing" : among(tablet.stopped_nodes, id) && "stopped";
    return fault ? badge(`node ${id} ${fault}`, "bad") : badge(id);
  });
}

const troubled = el("input", { type: "checkbox" });
const tablets = panel({
  id: "tablets", title: "Tablets", empty: "No tablets match.", search: "Filter by table",
  controls: [el("label", {}, troubled, "Only those that are not healthy")],
  load: ({ page, filter }) => select(`SELECT *, ${tableName} AS name, CASE WHEN missing_nodes IS NULL THEN lag END AS known_lag,
    count(*) OVER () AS total FROM skein.ranges
    WHERE ${tableMatches} ${troubled.checked ? "AND health <> 'healthy'" : ""} ORDER BY health = 'healthy', health = 'degraded', name, tablet_id ${page}`, filter),
  columns: [
    { title: "Tablet", key: "tablet_id", show: (id) => link(id, () => showReplicas(id)) },
    { title: "Table", key: "name" },
    { title: "Health", key: "health", show: tabletHealth },
    { title: "Range", key: "partitioning", show: (kind, t) => ((t.range_low ?? t.range_high) === null ? kind : `${kind} ${t.range_low ?? "…"} to ${t.range_high ?? "…"}`) },
    { title: "Leader", key: "leader_node", show: node, missing: () => badge("none", "bad") },
    { title: "Replica nodes", key: "replica_nodes", class: "replicas", show: replicaNodes },
    { ...lag, key: "known_lag" }, ...size,
  ],
});

const jobs = panel({
  id: "jobs", title: "Jobs", empty: "No splits, merges or moves.",
  load: ({ page }) => select(`SELECT *, ${tableName} AS name, coalesce(error, note, '') AS remark, count(*) OVER () AS total
    FROM skein.jobs ORDER BY state <> 'running', job_id DESC ${page}`),
  columns: [
    { title: "Job", key: "job_id" }, { title: "Kind", key: "kind" }, { title: "Table", key: "name" }, { title: "Tablets", key: "tablets" },
    { title: "State", key: "state", show: (state) => badge(state, { done: "good", aborted: "bad" }[state] ?? "warn") },
    { title: "Phase", key: "phase" }, { title: "Owner", key: "owner_node", show: node },
    { title: "Updated (UTC)", key: "updated", show: moment }, { title: "Note", key: "remark" },
  ],
});

export const cluster = { ...view(health, resources, activity, nodes, tablets, jobs, bucket), every: 5000 };
