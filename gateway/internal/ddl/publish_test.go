package ddl

import (
	"log/slog"
	"sync/atomic"
	"testing"

	"skein/flightproto"
	"skein/gateway/internal/cluster/clustertest"
	"skein/gateway/internal/gatewaytest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// A table is not taken for unpublished, and dropped, because one worker refuses what
// another may have done before its answer was lost.
func TestPublicationsWithoutAnAnswer(t *testing.T) {
	lost := flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "reset"))
	denied := sqlstate.New(sqlstate.InvalidAuthorization, "who are you?")
	taken := sqlstate.New(sqlstate.DuplicateTable, "it exists")
	for name, c := range map[string]struct {
		answers []error // the last one again and again
		want    sqlstate.Code
	}{
		"refused":                {[]error{denied}, sqlstate.InvalidAuthorization},
		"lost, then refused":     {[]error{lost, denied}, sqlstate.UnknownTxnOutcome},
		"lost, then done":        {[]error{lost, nil}, ""},
		"lost, then impossible":  {[]error{lost, taken}, sqlstate.DuplicateTable},
		"lost, refused and done": {[]error{lost, denied, nil}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == sqlstate.UnknownTxnOutcome {
				testtier.Long(t) // it sits through every backoff
			}
			f := gatewaytest.NewCluster(t, 2)
			var asked atomic.Int32
			for _, w := range f.Workers {
				w.OnPublish = func() error {
					return c.answers[min(int(asked.Add(1)), len(c.answers))-1]
				}
			}
			e := New(Config{Cluster: clustertest.Connect(t, f, gatewaytest.StoppedClock), Logger: slog.New(slog.DiscardHandler)})
			err := e.publish(t.Context(), nil, f.Metadata.Load().Tables[0], true)
			if got := sqlstate.CodeOf(err); err == nil != (c.want == "") || err != nil && got != c.want {
				t.Errorf("%v, want %s", err, c.want)
			}
		})
	}
}
