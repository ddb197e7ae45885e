// The health summary: a tile for each row of skein.health.
import { select } from "./api.js";
import { badge, el, plural } from "./dom.js";
import { panel } from "./panel.js";

const titles = new Map(Object.entries({
  workers: "Workers", meta_quorum: "Meta group", tablet_quorums: "Tablets", replicas: "Replicas", disk: "Disk", backup: "Last backup", upgrade: "Upgrade",
  privileges: "Privileges", corruption: "Corruption", consistency: "Consistency", admission: "Admission", clients: "Clients",
  fault_tolerance: "Fault tolerance", clocks: "Clocks", rollups: "Rollups", splits: "Splits", bucket: "Bucket",
  bucket_sweep: "Bucket sweep", bucket_objects: "Bucket objects", refreshes: "Refreshes",
}));
// The gravest status is first.
const tones = new Map(Object.entries({ critical: "bad", warning: "warn", unknown: "unknown", ok: "good" }));

function tiles(checks) {
  return el("div", { class: "tiles" }, checks.map((c) => el("div", { id: `check-${c.name}`, class: `tile ${tones.get(c.status)}` },
    el("h3", {}, titles.get(c.name) ?? c.name, badge(c.status, tones.get(c.status))),
    el("p", {}, c.summary), c.hint && el("p", { class: "muted" }, c.hint))));
}

// headline counts the checks that are not ok. Without checks the health is unknown.
function headline(checks) {
  if (!checks) return [badge("unknown", "unknown")];
  const counts = [...tones].map(([status, tone]) => [checks.filter((c) => c.status === status).length, status, tone]);
  const faults = counts.filter(([n, status]) => n > 0 && status !== "ok");
  if (faults.length === 0) return [badge("All checks pass", "good")];
  return faults.map(([n, status, tone]) => badge(status === "warning" ? plural(n, status) : `${n} ${status}`, tone));
}

export const health = panel({
  id: "health", title: "Health", load: () => select("SELECT name, status, summary, hint FROM skein.health"), render: tiles, headline,
});
