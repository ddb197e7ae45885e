package pgserver

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"skein/flightproto"
	"skein/gateway/internal/effects"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/sqlstate"
)

func TestCodesOfClients(t *testing.T) {
	coded := func(code sqlstate.Code) error { return sqlstate.New(code, "it has failed") }
	conflict := func(reason sqlstate.Reason) error {
		return sqlstate.New("40001", "it has failed").Because(reason, sqlstate.Object{})
	}
	unavailable := func(err error) error { return flightproto.WithReason(flightproto.Unavailable, err) }
	// The codes are those after no commit, after one of an earlier statement, and after one of the statement itself.
	const outage, unknown = "57P03 40003 40003", "40003 40003 40003"
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"no quorum":                {coded("08006"), outage},
		"a lost worker":            {fmt.Errorf("writing: %w", unavailable(coded("08006"))), outage},
		"a node that starts":       {coded("57P03"), outage},
		"a restarted worker":       {flightproto.WithReason(flightproto.NotStarted, coded("42704")), outage},
		"a replica being rebuilt":  {unavailable(coded("XX000")), outage},
		"a call's deadline":        {sqlstate.New("57014", "%w", context.DeadlineExceeded), outage},
		"a bare deadline":          {fmt.Errorf("asking: %w", context.DeadlineExceeded), outage},
		"an aborted COPY":          {failedCopy{coded("40001")}, outage},
		"a shutdown":               {errShutdown, "57P01 40003 40003"},
		"a full disk":              {unavailable(coded("53100")), "53100 40003 40003"},
		"an overload":              {coded("53400"), "53400 40003 40003"},
		"an unknown outcome":       {coded("40003"), unknown},
		"the same of a COPY":       {failedCopy{unavailable(sqlstate.New("40003", "%w", coded("08006")))}, unknown},
		"a statement timeout":      {coded("57014"), "57014 57014 40003"},
		"a cancel through workers": {flightproto.WithReason(flightproto.Cancelled, sqlstate.New("57014", "%w", context.Canceled)), "57014 57014 40003"},
		"a conflict":               {coded("40001"), "40001 40001 40003"},
		"a deadlock":               {coded("40P01"), "40P01 40P01 40003"},
		"a conflict of a COPY":     {failedCopy{conflict(sqlstate.ConcurrentChange)}, "40001 40001 40003"},
		"a COPY's held key":        {failedCopy{conflict(sqlstate.HeldKey)}, "40001 40001 40003"},
		"a COPY's old snapshot":    {failedCopy{txn.Conflict(coded("40001"))}, "40001 40001 40003"},
		"a COPY's replaced table":  {failedCopy{retry.AsStale(coded("40001"))}, "40001 40001 40003"},
		"an object store":          {sqlstate.New("58030", "%w", context.DeadlineExceeded), "58030 58030 58030"},
		"damaged data":             {unavailable(coded("XX001")), "XX001 XX001 XX001"},
		"an unknown object":        {retry.AsStale(coded("42704")), "42704 42704 42704"},
		"a bad message":            {coded("08P01"), "08P01 08P01 08P01"},
		"a duplicate key":          {coded("23505"), "23505 23505 23505"},
	} {
		original := *withCode(c.err)
		var codes []string
		for _, committed := range []effects.Extent{effects.None, effects.EarlierStatement, effects.CurrentStatement} {
			got := clientError(c.err, committed)
			codes = append(codes, string(got.Code))
			namesOriginal := strings.Contains(got.Detail, string(original.Code))
			if got.Message != original.Message || namesOriginal != (got.Code != original.Code) {
				t.Errorf("%s: %v became %v", name, c.err, got)
			}
		}
		if got := strings.Join(codes, " "); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestUnknownOutcomeDoesNotAdviseARetry(t *testing.T) {
	refusal := sqlstate.New(sqlstate.ConnectionFailure, "no quorum").WithHint("Nothing was stored. Run the statement again.")
	for _, committed := range []effects.Extent{effects.EarlierStatement, effects.CurrentStatement} {
		if hint := clientError(refusal, committed).Hint; !strings.Contains(hint, "committed") || strings.Contains(hint, "again") {
			t.Errorf("the hint is %q", hint)
		}
	}
}
