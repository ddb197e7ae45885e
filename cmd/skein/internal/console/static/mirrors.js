// The mirrors view: the state and the lag of each table that follows PostgreSQL.
import { select } from "./api.js";
import { badge, duration, moment } from "./dom.js";
import { panel, tableMatches, tableName, view } from "./panel.js";

const tones = new Map(Object.entries({ following: "good", failed: "bad", behind: "bad", copying: "warn", "catching up": "warn", skipped: "warn" }));

const list = panel({
  id: "mirror-list", title: "Mirrored tables", empty: "No mirrored tables match. The command skein mirror creates them.", search: "Filter by table",
  load: ({ page, filter }) => select(`SELECT *, ${tableName} AS name, count(*) OVER () AS total FROM skein.mirrors WHERE ${tableMatches}
    ORDER BY state <> 'failed', state <> 'behind', state IN ('following', 'copied'), name, mirror ${page}`, filter),
  columns: [
    { title: "Table", key: "name" }, { title: "Mirror", key: "mirror" }, { title: "Source", key: "source" },
    { title: "State", key: "state", show: (state) => badge(state, tones.get(state)) },
    { title: "Lag", key: "lag_seconds", class: "number", show: (s) => duration(s * 1000) },
    { title: "Current as of (UTC)", key: "current_as_of", show: moment },
    { title: "Detail", key: "detail", missing: () => "" },
  ],
});

export const mirrors = { ...view(list), every: 5000 };
