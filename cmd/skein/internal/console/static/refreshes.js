// The refreshes view: the age and the last refresh of each materialized view that is refreshed in place.
import { select } from "./api.js";
import { badge, duration, moment, plural } from "./dom.js";
import { panel, tableMatches, tableName, view } from "./panel.js";

const tones = new Map(Object.entries({ scheduled: "good", failing: "bad", behind: "warn", "not populated": "warn" }));
const seconds = (s) => duration(s * 1000);
const blank = () => "";

function lateRows(rows, v) {
  const text = v.late_bound + rows;
  return Number(rows) > 0 ? badge(text, "warn") : text;
}

// A view is behind by the rule of the alert SkeinViewBehind.
const states = `(SELECT *, extract(epoch FROM refresh_every) AS every_seconds, coalesce(error, 'SQLSTATE ' || error_code, last_reason) AS detail,
  CASE WHEN late_rows_exact THEN '' ELSE 'at least ' END AS late_bound,
  CASE WHEN NOT populated THEN 'not populated' WHEN refresh_every IS NULL THEN 'manual' WHEN failures > 0 THEN 'failing'
    WHEN age_seconds > 2 * extract(epoch FROM refresh_every) + 300 THEN 'behind' ELSE 'scheduled' END AS state
  FROM skein.materialized_views WHERE refresh = 'incremental' OR refresh_every IS NOT NULL OR freeze_after IS NOT NULL) AS v`;

const list = panel({
  id: "refresh-list", title: "Refreshes of materialized views", search: "Filter by name",
  empty: "No views match. This page lists those with refresh_every, freeze_after or an incremental refresh.",
  load: ({ page, filter }) => select(`SELECT *, ${tableName} AS name, count(*) OVER () AS total FROM ${states} WHERE ${tableMatches}
    ORDER BY state <> 'failing', state <> 'behind', name ${page}`, filter),
  columns: [
    { title: "View", key: "name" },
    { title: "State", key: "state", show: (state, v) => badge(state === "failing" ? plural(v.failures, "failure") : state, tones.get(state)) },
    { title: "Every", key: "every_seconds", class: "number", show: seconds, missing: blank },
    { title: "Age", key: "age_seconds", class: "number", show: seconds },
    { title: "As of (UTC)", key: "as_of", show: moment },
    { title: "Last mode", key: "last_mode" },
    { title: "Duration", key: "last_duration_ms", class: "number", show: (ms) => duration(Number(ms)) },
    { title: "Frozen before", key: "frozen_before", show: moment, missing: blank },
    { title: "Waits for", key: "waits_for", missing: blank },
    { title: "Late rows", key: "late_rows", class: "number", show: lateRows, missing: blank },
    { title: "Error or reason", key: "detail", missing: blank },
  ],
});

export const refreshes = { ...view(list), every: 5000 };
