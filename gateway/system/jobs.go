package system

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
)

// jobsTable has a row per job that runs, and per one of the newest that are
// over. The table's name is NULL once it is dropped.
var jobsTable = define("jobs", fillJobs,
	number("job_id"), text("kind"), text("table_schema"), text("table_name"), text("tablets"), text("state"), text("phase"),
	number("owner_node"), moment("created"), moment("updated"), text("note"), text("error"))

// ShowsExpiry reports whether a table shows the progress of expiry jobs, which changes without a
// new metadata version.
func ShowsExpiry(t *catalog.Table, meta *metastore.MetaSnapshot) bool {
	return t.Schema == "skein" && t.Name == "jobs" && slices.ContainsFunc(meta.Jobs, func(j metastore.Job) bool {
		return j.Kind == jobs.JobExpiry && !metastore.IsInternal(j.Table)
	})
}

func fillJobs(s *State, r *rows) {
	for _, j := range s.Meta.Jobs {
		if metastore.IsInternal(j.Table) {
			continue
		}
		var schema, name, owner any
		t, exists := s.Meta.Stored(j.Table)
		if _, retired := s.Meta.RetiredByID(j.Table); exists && !retired {
			schema, name = t.Schema, t.Name
		}
		if j.Owner != 0 {
			owner = j.Owner
		}
		if e, ok := j.Expiry(); ok && !(exists && hidesRows(s, t)) {
			j.Note = fmt.Sprintf("%d rows removed", e.Rows)
		}
		ids := make([]string, len(j.Tablets))
		for i, id := range j.Tablets {
			ids[i] = fmt.Sprint(uint64(id))
		}
		r.add(j.ID, string(j.Kind), schema, name, strings.Join(ids, ", "), string(j.State), j.Phase,
			owner, time.UnixMilli(j.CreatedUnixMS), time.UnixMilli(j.UpdatedUnixMS), orNull(j.Note), orNull(j.Error))
	}
}
