// Package delivery records what clients have fetched from direct endpoints, so that the gateway can log the outcome of
// a query after it has ended.
package delivery

import (
	"cmp"
	"strings"
	"time"

	"skein/flightproto/pb"
	"skein/internal/base/errtext"
	"skein/sqlstate"
)

// maxQueries bounds a Log.
const maxQueries = 4096

// Log has the latest queries by their ids. The zero value is empty. It is not safe for concurrent use.
type Log struct {
	queries map[string]query
	order   []string // oldest first
}

type query struct {
	completed uint32
	rows      int64
	ended     time.Time
	failure   error // the first
}

// Add notes the end of a client's stream.
func (l *Log) Add(id string, rows int64, failure error, now time.Time) {
	if l.queries == nil {
		l.queries = map[string]query{}
	}
	q, known := l.queries[id]
	if !known {
		l.order = append(l.order, id)
		if len(l.order) > maxQueries {
			delete(l.queries, l.order[0])
			l.order = l.order[1:]
		}
	}
	if failure == nil {
		q.completed++
	}
	q.rows, q.ended, q.failure = q.rows+rows, now, cmp.Or(q.failure, failure)
	l.queries[id] = q
}

// Report sums the streams of a query. cause is why the query has failed, or nil. It returns nil
// if there is neither a stream nor a cause.
func (l *Log) Report(id string, cause error, now time.Time) *pb.Delivery {
	q, known := l.queries[id]
	if !known && cause == nil {
		return nil
	}
	out := &pb.Delivery{Completed: q.completed, Rows: uint64(q.rows)}
	if known {
		out.AgeNanos = uint64(max(now.Sub(q.ended), 0))
	}
	if failure := cmp.Or(q.failure, cause); failure != nil {
		message := errtext.BeforeCode(failure.Error())
		out.Sqlstate, out.Message = string(sqlstate.CodeOf(failure)), strings.ToValidUTF8(message, "?")
	}
	return out
}
