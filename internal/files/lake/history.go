package lake

import (
	"time"

	"skein/catalog"
	"skein/sqlstate"
)

// MaxHistory bounds the rows of a History.
const MaxHistory = 100_000

// History is a list of a table's snapshots, or of their names.
type History struct {
	Columns []catalog.Column
	// Rows have nil, bool, int64 and string. A time is in microseconds.
	Rows [][]any
}

// CheckHistory fails if a History would have too many rows.
func CheckHistory(table string, rows int) error {
	if rows <= MaxHistory {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the history of %s has more than %d entries", table, MaxHistory).
		WithHint("Expire old snapshots, or clean up the log.")
}

// NoHistory is the error for a time whose snapshot is not known. next is the first later time
// that can be read, in milliseconds, or 0.
func NoHistory(table string, at time.Time, next int64) error {
	const text = "%s had no snapshot at %s, or that history is gone"
	if next == 0 {
		return sqlstate.New(sqlstate.ObjectNotInState, text, table, catalog.TimeText(at)).WithHint("Read the table without a time.")
	}
	return sqlstate.New(sqlstate.ObjectNotInState, text+": the next time available is %s", table, catalog.TimeText(at), catalog.TimeText(time.UnixMilli(next))).
		WithHint("iceberg_history and delta_snapshots list the times.")
}
