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

// ShowsExpiry reports whether a table shows the progress of expiry jobs, which changes without a
// new metadata version.
func ShowsExpiry(t *catalog.Table, meta *metastore.MetaSnapshot) bool {
	return t.Schema == "skein" && t.Name == "jobs" && slices.ContainsFunc(meta.Jobs, func(j metastore.Job) bool {
		return j.Kind == jobs.JobExpiry && !metastore.IsInternal(j.Table)
	})
}

// fillJobs has a row per running job, and per recently finished one. The table's name is NULL once it is dropped.
func fillJobs(s *State, r *rows) {
	for _, j := range s.Meta.Jobs {
		if metastore.IsInternal(j.Table) {
			continue
		}
		t, exists := s.Meta.Stored(j.Table)
		if exists && t.StateOf != 0 {
			t, exists = s.Meta.Stored(t.StateOf)
		}
		if e, ok := j.Expiry(); ok && !(exists && hidesRows(s, t)) {
			j.Note = expiryNote(e.Rows)
		}
		ids := make([]string, len(j.Tablets))
		for i, id := range j.Tablets {
			ids[i] = fmt.Sprint(uint64(id))
		}
		r.row().set("job_id", j.ID).set("kind", string(j.Kind)).set("tablets", strings.Join(ids, ", ")).set("owner_node", unlessZero(j.Owner)).
			set("state", string(j.State)).set("phase", j.Phase).set("note", unlessZero(j.Note)).set("error", unlessZero(j.Error)).
			set("created", time.UnixMilli(j.CreatedUnixMS)).set("updated", time.UnixMilli(j.UpdatedUnixMS))
		if _, retired := s.Meta.RetiredByID(j.Table); exists && !retired {
			r.setTable(t)
		}
	}
}

func expiryNote(rows int64) string {
	if rows == 1 {
		return "1 row removed"
	}
	return fmt.Sprintf("%d rows removed", rows)
}
