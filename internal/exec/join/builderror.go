package join

import (
	"context"
	"strings"

	"skein/sqlstate"
)

// buildFailed returns the error of a part whose build side has failed, or ends the part.
//
// A scalar subquery is the build side even beside an empty table, so that the table's rows keep their order. Its data
// error must not fail a query that has no row to use it. The join's filters stay unpublished, as after a spill, so the
// probe side asks its producers for all rows.
func buildFailed(ctx context.Context, j *joinOp, cause error) error {
	if j.spec.markBuild || !isDataError(cause) {
		return cause
	}
	for ctx.Err() == nil {
		b, err := j.probe.Next(ctx)
		if err != nil || b != nil && b.Rows() > 0 {
			break
		}
		if b == nil {
			j.phase = joinDone
			return nil
		}
	}
	return cause
}

func isDataError(err error) bool {
	return err != nil && strings.HasPrefix(string(sqlstate.CodeOf(err)), "22")
}
