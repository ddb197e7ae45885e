// The consumers view: the lag of each table that follows a Kafka topic, from the table of offsets beside it.
import { select } from "./api.js";
import { badge, count, duration } from "./dom.js";
import { panel, view } from "./panel.js";

// A running consumer updates the row of each of its partitions every few seconds.
const stoppedAfter = "interval '30 seconds'", behindAfter = "interval '1 minute'";
const tones = new Map(Object.entries({ following: "good", behind: "warn", stopped: "bad" }));

const offsetTables = ({ page, filter }) => select(`SELECT *, count(*) OVER () AS total FROM (
    SELECT table_schema, table_schema || '.' || substr(table_name, length('skein_offsets_') + 1) AS name,
      quote_ident(table_schema) || '.' || quote_ident(table_name) AS quoted
    FROM information_schema.tables WHERE table_type = 'BASE TABLE' AND starts_with(table_name, 'skein_offsets_')) t
  WHERE strpos(lower(name), lower($1)) > 0 ORDER BY name ${page}`, filter);

// topics returns a row for each topic in a table of offsets, except the retired ones. A table that cannot be read gets one row with the error.
async function topics(table) {
  try {
    const rows = await select(`SELECT $1 || '.' || max(table_name) AS name, topic, count(*) AS partitions, sum(rejected) AS rejected,
        sum(greatest(end_offset - next_offset, 0)) AS lag_records,
        CASE WHEN count(current_as_of) = count(*) THEN extract(epoch FROM now() - min(current_as_of)) END AS lag_seconds,
        CASE WHEN min(updated_at) < now() - ${stoppedAfter} THEN 'stopped'
          WHEN count(current_as_of) < count(*) OR min(current_as_of) < now() - ${behindAfter} THEN 'behind' ELSE 'following' END AS state
      FROM ${table.quoted} WHERE current_as_of IS DISTINCT FROM 'infinity' GROUP BY topic ORDER BY topic`, table.table_schema);
    return rows.map((row) => ({ ...table, ...row }));
  } catch (error) {
    return [{ ...table, detail: error.message }];
  }
}

const list = panel({
  id: "consumer-list", title: "Kafka consumers", empty: "No consumers match. The command skein consume starts one.", search: "Filter by table",
  load: async (selection) => (await Promise.all((await offsetTables(selection)).map(topics))).flat(),
  columns: [
    { title: "Table", key: "name" }, { title: "Topic", key: "topic" },
    { title: "State", key: "state", show: (state) => badge(state, tones.get(state)) },
    { title: "Lag", key: "lag_seconds", class: "number", show: (s) => duration(Math.max(s, 0) * 1000) },
    { title: "Lag (records)", key: "lag_records", class: "number", show: count },
    { title: "Partitions", key: "partitions", class: "number", show: count },
    { title: "Rejected", key: "rejected", class: "number", show: (n) => (n === "0" ? n : badge(count(n), "warn")) },
    { title: "Detail", key: "detail", missing: () => "" },
  ],
});

export const consumers = { ...view(list), every: 5000 };
