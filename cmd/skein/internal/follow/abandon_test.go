package follow

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
)

func TestWaitingReadGetsItsOwnTries(t *testing.T) {
	first, second := &transfer{read: read{table: &catalog.Table{ID: 1}}}, &transfer{read: read{table: &catalog.Table{ID: 2}}}
	began := time.Now().Add(-outagePatience)
	first.refusal, first.failures, second.failures.gone = errStalled, failures{count: minFailures, since: began}, began
	r := &round{pending: []*transfer{first, second}, current: true}
	for n := range minFailures + 1 {
		if r.abandon(&metastore.MetaSnapshot{}); !first.done || second.done {
			t.Fatalf("after %d failures of the second read, the losses are %q and %q", n, first.lost, second.lost)
		}
		second.refusal, second.failures = errStalled, second.failures.next()
	}
}
