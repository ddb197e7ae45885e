package simulation

import (
	"testing"
	"time"

	"skein/internal/base/batchsize"
	"skein/internal/base/retention"
)

// knobs are the settings of one run. The seed chooses them, so that runs differ in kind and not
// only in order. The fields are exported for the trace.
type knobs struct {
	// The bounds of the product.
	TabletOutcomes, MetaOutcomes, MetaAnswers     int
	History, IdleLease, ResolveAfter, StagedAlone time.Duration
	CompactAfter, InlineBytes, Plans, Batch       int
	InlineRows, SentRows                          int
	PromiseAfter, LongLeaseAfter                  time.Duration

	// The environment. Loss, Repeat and Stall are probabilities per message.
	Latency, Skew       time.Duration
	Loss, Repeat, Stall float64
	Aim                 stepKind // the lowest kind of step at which faults are injected
	Lasting             bool     // outages continue after the clients have finished
	Readers             int      // that begin in the middle of a commit
	WrongClocks         bool     // half of the faults are those of clocks, which may also be wrong from the start
	WrongWorker         int      // the one whose clock may differ from the others' by more than Skew
	Faults, Operations  int      // in all, and per client
}

func chooseKnobs(s *scheduler) knobs {
	const ms = time.Millisecond
	return knobs{
		TabletOutcomes: pick(s, 2, 2, 3, 8), MetaOutcomes: pick(s, 1, 2, 4), MetaAnswers: pick(s, 2, 4, 16),
		History: pick(s, time.Second, 3*time.Second, time.Minute), IdleLease: pick(s, 0, 60*ms, 200*ms),
		ResolveAfter: pick(s, 200*ms, 2*time.Second, 5*time.Second), StagedAlone: pick(s, 2*time.Second, 5*time.Second),
		CompactAfter: pick(s, 2, 3, 8), InlineBytes: pick(s, 1, 1<<20), Plans: pick(s, 2, 4096), Batch: pick(s, 1, 2, 4, 32),
		InlineRows: pick(s, 0, 2, 64, 64), SentRows: pick(s, 0, 1, 64), PromiseAfter: pick(s, time.Microsecond, 20*ms, 250*ms),

		Latency: pick(s, 200*time.Microsecond, ms, 4*ms), Skew: pick(s, 0, 2*ms, 40*ms),
		Loss: pick(s, 0, 0.002, 0.01), Repeat: pick(s, 0, 0.005, 0.03), Stall: pick(s, 0, 0.005, 0.03),
		Aim: pick(s, writeStep, commitStep), Lasting: s.chance(0.1), Readers: s.IntN(4), Faults: s.IntN(4), Operations: pick(s, 2, 3, 3, 6),
		WrongClocks: s.chance(0.3), WrongWorker: s.IntN(workerCount),

		LongLeaseAfter: pick(s, 100*ms, time.Second, 10*time.Second),
	}
}

// shrinkBounds sets the bounds that the product keeps in variables, until the test ends.
func (k *knobs) shrinkBounds(t *testing.T) {
	set(t, &retention.TabletOutcomes, k.TabletOutcomes)
	set(t, &retention.MetaOutcomes, k.MetaOutcomes)
	set(t, &retention.MetaAnswers, k.MetaAnswers)
	set(t, &retention.CatalogChanges, 20*k.MetaAnswers)
	set(t, &retention.RemovedReplicas, k.MetaOutcomes)
	set(t, &retention.IdleLease, k.IdleLease)
	set(t, &batchsize.InlineRows, k.InlineRows)
	set(t, &batchsize.SentRows, k.SentRows)
	for _, size := range []*int{
		&batchsize.HeldRows, &batchsize.InlineDeletes, &batchsize.UpsertRows, &batchsize.BufferedBatches,
		&batchsize.SmallSubtransactions, &batchsize.CopiedDetails, &batchsize.CopiedOutcomes,
		&batchsize.PatchRows, &batchsize.SharedSegmentRows,
	} {
		set(t, size, k.Batch)
	}
}

func set[T any](t *testing.T, variable *T, value T) {
	old := *variable
	*variable = value
	t.Cleanup(func() { *variable = old })
}
