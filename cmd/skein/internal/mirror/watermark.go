package mirror

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
)

// watermark finds the time until which the followed tables are complete, for which rollups wait. The times of commits do
// not show it: a row has the start of its transaction as now(), and may commit much later.
//
// A probe notes the start of the oldest open transaction, and then the end of the WAL. Once the stream has passed that
// position, it has delivered every transaction that began earlier.
type watermark struct {
	// complete is the time of the last probe that the stream has passed, or zero.
	complete time.Time

	// These describe the last probe. taken is when it ran.
	position    pglogrepl.LSN
	time, taken time.Time
	// oldest is the time that the probe would have had without its Writers.
	oldest time.Time
	// began has a time before the first write of each of the probe's Writers.
	began map[string]time.Time
}

func newWatermark(complete time.Time) watermark {
	return watermark{complete: complete, time: complete, oldest: complete}
}

// advance notes that the stream has reached a position, and takes the next probe if that has passed the last one.
func (w *watermark) advance(ctx context.Context, source *pgsource.Conn, received pglogrepl.LSN) error {
	if received < w.position {
		return nil
	}
	w.complete = w.time
	if time.Since(w.taken) < idleInterval {
		return nil
	}
	taken := time.Now()
	activity, err := source.Activity(ctx)
	if err != nil {
		return err
	}
	now, err := source.Visibility(ctx)
	if err == nil {
		w.note(activity, taken, now.Flushed)
	}
	return err
}

// note records a probe. The rows may have times of PostgreSQL's clock or of a right one, so the earlier of the two counts.
func (w *watermark) note(a pgsource.Activity, taken time.Time, position pglogrepl.LSN) {
	ahead := max(a.Now.Sub(taken), 0)
	oldest := a.OldestStart.Add(-ahead)
	began, times := make(map[string]time.Time, len(a.Writers)), []time.Time{oldest}
	for _, id := range a.Writers {
		at, known := w.began[id]
		if !known { // It had not written at the last probe, or that probe has seen its start.
			at = w.oldest
		}
		began[id], times = at, append(times, at)
	}
	w.position, w.time, w.taken = position, slices.MinFunc(times, time.Time.Compare).UTC(), taken
	w.oldest, w.began = oldest, began
}
