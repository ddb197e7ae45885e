package system

import (
	"time"

	"skein/catalog"
	"skein/internal/base/walltime"
)

func fillMirroredTables(s *State, r *rows) {
	for _, t := range selected(s).tables {
		if t.Mirror != "" {
			r.row().setTable(t).set("table_id", decimalText(int64(t.ID))).set("mirror_id", t.Mirror)
		}
	}
}

// MirrorTable is the state of one table of a mirror.
type MirrorTable struct {
	Mirror, Schema, Name, Source, State, Position, Detail string
	// Current is the time up to which the table has the source's commits. It is zero before the first copy.
	Current time.Time
}

// MirrorFollowing is the State of a table that applies its mirror's change stream.
const MirrorFollowing = "following"

// maxMirrorLag is the lag above which such a table is shown as behind.
const maxMirrorLag = 30 * time.Second

// ShowsMirrors reports whether a system table needs State.Mirrors.
func ShowsMirrors(t *catalog.Table) bool { return t.Schema == Schema && t.Name == "mirrors" }

func fillMirrors(s *State, r *rows) {
	now := walltime.Now()
	for _, t := range s.Mirrors {
		r.row().set("mirror", t.Mirror).set("table_schema", t.Schema).set("table_name", t.Name).set("source", t.Source).
			set("state", t.State).set("position", t.Position).set("detail", unlessZero(t.Detail))
		if !t.Current.IsZero() {
			lag := max(now.Sub(t.Current), 0)
			r.set("current_as_of", t.Current).set("lag_seconds", float64(lag.Milliseconds())/1000)
			if t.State == MirrorFollowing && lag > maxMirrorLag {
				r.set("state", "behind")
			}
		}
	}
}
