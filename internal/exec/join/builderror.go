package join

import (
	"context"
	"strings"

	"skein/sqlstate"
)

// buildFailed returns the error of a part whose build side has failed, or ends the part.
//
// A scalar subquery is the build side even beside an empty table, so that the table's rows keep their order. Its data
// error must not fail a query that has no row to use it. A join with a condition fails at once, because its probe side
// may wait for a dynamic filter.
func buildFailed(ctx context.Context, j *joinOp, cause error) error {
	unconditional := len(j.spec.probeKeys) == 0 && j.spec.residual == nil && !j.spec.markBuild
	if !unconditional || !strings.HasPrefix(string(sqlstate.CodeOf(cause)), "22") {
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
