package client

import (
	"context"
	"encoding/json"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
)

// Feed says which changes Follow returns.
type Feed struct {
	Table      string `json:"table"`
	After      string `json:"after,omitempty"` // empty for the present time
	Copy       bool   `json:"copy,omitempty"`  // start with the rows of that time
	IntervalMS int    `json:"interval_ms,omitempty"`
}

// Follow opens the stream of a table's changes. Its Next ends only with an error.
func (c *Client) Follow(ctx context.Context, f Feed) (*Result, error) {
	ticket, err := json.Marshal(map[string]Feed{"follow": f})
	if err != nil {
		return nil, err
	}
	r := &Result{client: c, affected: -1}
	r.ctx, r.cancel = context.WithCancel(ctx)
	r.current, err = c.sql.DoGet(r.ctx, &flight.Ticket{Ticket: ticket})
	if err != nil {
		r.cancel()
		return nil, c.explain(err)
	}
	r.schema = r.current.Schema()
	return r, nil
}

// Resolved returns the time up to which a batch of Follow says that all changes have come. It
// returns false for a batch of changes.
func Resolved(b arrow.RecordBatch) (time.Time, bool) {
	kinds, ok := column[*array.String](b, "_change")
	times, ok2 := column[*array.Timestamp](b, "_commit_time")
	if !ok || !ok2 || b.NumRows() != 1 || kinds.Value(0) != "resolved" {
		return time.Time{}, false
	}
	return time.UnixMicro(int64(times.Value(0))), true
}
