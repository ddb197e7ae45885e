package mem

import (
	"sync/atomic"

	"skein/sqlstate"
)

// spillQuota bounds the spill files of all fragments that share a budget.
type spillQuota struct {
	limit int64 // bytes, 0 for none
	used  atomic.Int64
}

// LimitSpill bounds the bytes that all spill spaces below a query's budget have on disk together. 0 is no
// bound. Call it before the budget is used. It returns b.
func LimitSpill(b *Budget, bytes int64) *Budget {
	b.spill.limit = bytes
	return b
}

// quotaOf returns the quota of a budget or of an ancestor, or nil.
func quotaOf(b *Budget) *spillQuota {
	for at := b; at != nil; at = at.parent {
		if at.spill.limit > 0 {
			return &at.spill
		}
	}
	return nil
}

// add counts more or fewer bytes, and reports whether the sum is within the limit.
func (q *spillQuota) add(bytes int64) bool { return q == nil || q.used.Add(bytes) <= q.limit }

func (q *spillQuota) exceeded(operator string) error {
	err := sqlstate.New(sqlstate.DiskFull, "%s has more rows than fit in memory and in the query's spill budget of %s", operator, formatBytes(q.limit))
	err.Fields = exceeds(sqlstate.QuerySpill, q.limit)
	return err
}

// exceeds returns the fields of the error of a query that has exhausted a budget of its own.
func exceeds(reason sqlstate.Reason, limit int64) sqlstate.Fields {
	return sqlstate.Fields{Reason: reason, Limit: formatBytes(limit)}
}

// ExceedsQuerySpill reports whether err, possibly from another node, says that a query exceeded the given LimitSpill.
func ExceedsQuerySpill(err *sqlstate.Error, limit int64) bool {
	return err.Code == sqlstate.DiskFull && err.Fields == exceeds(sqlstate.QuerySpill, limit)
}

// ExceedsQueryMemory reports whether err, possibly from another node, says that a query exceeded the given memory
// limit.
func ExceedsQueryMemory(err *sqlstate.Error, limit int64) bool {
	return err.Code == sqlstate.OutOfMemory && err.Fields == exceeds(sqlstate.QueryMemory, limit)
}

// ExceedsUserMemory reports whether err, possibly from another node, says that a user exceeded the limit of ForUser.
func ExceedsUserMemory(err *sqlstate.Error, limit int64) bool {
	return err.Code == sqlstate.OutOfMemory && err.Fields == exceeds(sqlstate.UserMemory, limit)
}
