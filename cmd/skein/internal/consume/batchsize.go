package consume

import (
	"slices"
	"time"

	"skein/cmd/skein/internal/consume/topic"
	"skein/sqlstate"
)

const (
	batchBytes = 16 << 20
	// batchCells bounds the rows of a wide table, which take memory even where their records have no field.
	batchCells = 4 << 20
	linger     = 250 * time.Millisecond
	// maxHalvings leaves one record in a batch.
	maxHalvings = 18
	// recoveryTime is how long a reduced size lasts before it doubles.
	recoveryTime = 2 * time.Minute
)

// overloadCodes are those of the failures that a smaller batch may avoid.
var overloadCodes = []sqlstate.Code{sqlstate.OutOfMemory, sqlstate.QueryCanceled, sqlstate.ProgramLimitExceeded}

// batchSize reduces batches for a while after one was too heavy for the server. It changes only between attempts.
type batchSize struct {
	halvings int
	since    time.Time
}

func (s *batchSize) halvingsNow() int {
	return max(s.halvings-int(time.Since(s.since)/recoveryTime), 0)
}

func (s *batchSize) failed(err error) {
	if slices.Contains(overloadCodes, sqlstate.CodeOf(err)) {
		s.halvings, s.since = min(s.halvingsNow()+2, maxHalvings), time.Now()
	}
}

func (s *batchSize) limits(columns int) topic.Limits {
	return topic.Limits{Bytes: batchBytes >> s.halvingsNow(), Records: batchCells / max(columns, 1), Linger: linger}
}
