package statement

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"skein/sqlstate"
)

func TestAbandonedStatementIsNoInternalError(t *testing.T) {
	for _, test := range []struct {
		err  error
		want sqlstate.Code
	}{
		{context.Canceled, sqlstate.QueryCanceled},
		{fmt.Errorf("waiting: %w", context.DeadlineExceeded), sqlstate.QueryCanceled},
		{sqlstate.New(sqlstate.UnknownTxnOutcome, "committing: %w", context.Canceled), sqlstate.UnknownTxnOutcome},
		{errors.New("a bug"), sqlstate.InternalError},
	} {
		if got := reportedCode(test.err); got != test.want {
			t.Errorf("%v is recorded with %s, want %s", test.err, got, test.want)
		}
	}
}
