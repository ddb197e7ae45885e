package storage

import (
	"fmt"
	"testing"

	"skein/internal/base/retention"
	"skein/storage/internal/vectortest"
)

// BenchmarkOutcomeMemory reports the heap that a tablet's outcomes take once their list has been full for a while.
func BenchmarkOutcomeMemory(b *testing.B) {
	const batchSize = 4096
	for b.Loop() {
		tab := mustTablet(b, openTest(b, b.TempDir()), vectortest.IntsTable())
		for first := 0; first < 8*retention.TabletOutcomes; first += batchSize {
			batch := make([]Command, batchSize)
			for i := range batch {
				batch[i] = Abort{Txn: fmt.Sprintf("%046x", first+i)} // A gateway's ids have this length.
			}
			mustOutcome(b, tab, Aborted, batch...)
		}
		// Aborts carry an error, which the usual commits lack.
		state := &tab.state.replicated
		for txn, o := range state.finished {
			o.Err = nil
			state.finished[txn] = o
		}
		with := liveHeap()
		state.finished, state.order = nil, nil
		b.ReportMetric((with-liveHeap())/(1<<20), "MiB/tablet")
	}
}
