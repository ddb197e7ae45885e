package system

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

var mirroredTables = define("mirrored_tables", fillMirroredTables, texts("table_schema table_name table_id mirror_id")...)

func fillMirroredTables(s *State, r *rows) {
	for _, t := range s.Meta.Tables {
		if t.Mirror != "" {
			r.add(t.Schema, t.Name, decimalText(int64(t.ID)), t.Mirror)
		}
	}
}

// MirrorTable is the state of one table of a mirror.
type MirrorTable struct {
	Mirror, Schema, Name, Source, State, Position, Detail string
	// Current is the time up to which the table has the source's commits. It is zero before the first copy.
	Current time.Time
}

// MirrorFollowing is the State of a table that takes its mirror's stream.
const MirrorFollowing = "following"

// mirrorTimeout is the lag above which such a table is behind.
const mirrorTimeout = 30 * time.Second

var mirrorsTable = define("mirrors", fillMirrors, append(texts("mirror table_schema table_name source state position"),
	moment("current_as_of"), catalog.Column{Name: "lag_seconds", Type: arrow.PrimitiveTypes.Float64, Nullable: true}, text("detail"))...)

// ShowsMirrors reports whether a system table needs State.Mirrors.
func ShowsMirrors(t *catalog.Table) bool {
	return t.Schema == Schema && t.Name == mirrorsTable.descriptor.Name
}

func fillMirrors(s *State, r *rows) {
	now := time.Now()
	for _, t := range s.Mirrors {
		var current, seconds, detail any
		if !t.Current.IsZero() {
			lag := max(now.Sub(t.Current), 0)
			current, seconds = t.Current, float64(lag.Milliseconds())/1000
			if t.State == MirrorFollowing && lag > mirrorTimeout {
				t.State = "behind"
			}
		}
		if t.Detail != "" {
			detail = t.Detail
		}
		r.add(t.Mirror, t.Schema, t.Name, t.Source, t.State, t.Position, current, seconds, detail)
	}
}
