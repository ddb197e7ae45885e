package e2e

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/isolation"
)

// plantedFaults make a correct store look like a faulty one to the clients of a workload.
// The workload's check must report one of the kinds. The first entries plant nothing.
var plantedFaults = []struct {
	name     string
	workload func(prefix string) txnWorkload
	plant    func(runSQL) runSQL
	kinds    []isolation.Kind
}{
	{"none in the bank", newBankWorkload, nil, nil},
	{"none in the lists", newListWorkload, nil, nil},
	{"transfer in two transactions", newBankWorkload, commitAfter("UPDATE"), []isolation.Kind{isolation.WrongBalance}},
	{"lost transfer", newBankWorkload, replace("COMMIT", "ROLLBACK"), []isolation.Kind{isolation.LostTransfer}},
	{"lost append", newListWorkload, replace("COMMIT", "ROLLBACK"), []isolation.Kind{isolation.RealTimeCycle, isolation.DependencyCycle}},
	{"rollback that commits", newListWorkload, replace("ROLLBACK", "COMMIT"), []isolation.Kind{isolation.AbortedRead}},
	{"stale snapshot", newListWorkload, staleReadOnly, []isolation.Kind{isolation.RealTimeCycle, isolation.DependencyCycle}},
}

// replace sends another statement in the place of one.
func replace(statement, other string) func(runSQL) runSQL {
	return func(run runSQL) runSQL {
		return func(text string) ([]string, error) {
			if text == statement {
				text = other
			}
			return run(text)
		}
	}
}

// commitAfter starts a new transaction after each statement of a kind.
func commitAfter(verb string) func(runSQL) runSQL {
	return func(run runSQL) runSQL {
		return func(text string) ([]string, error) {
			rows, err := run(text)
			for _, next := range []string{"COMMIT", "BEGIN"} {
				if err == nil && strings.HasPrefix(text, verb) {
					_, err = run(next)
				}
			}
			return rows, err
		}
	}
}

// staleReadOnly answers read-only transactions from the first snapshot, in which the tables are empty.
func staleReadOnly(run runSQL) runSQL {
	readOnly := false
	return func(text string) ([]string, error) {
		if readOnly && strings.HasPrefix(text, "SELECT") {
			return nil, nil
		}
		readOnly = text == "BEGIN READ ONLY"
		return run(text)
	}
}

// testPlantedFaults runs the chaos test's workloads on a healthy cluster. Their checks must
// pass without a planted fault, and fail with each.
func testPlantedFaults(t *testing.T, f *harness.Cluster) {
	const commits, attempts = 10, 10
	c := harness.Dial(t, f.Flights[0])
	for i, fault := range plantedFaults {
		t.Run(fault.name, func(t *testing.T) {
			workload := fault.workload(fmt.Sprintf("planted%d_", i))
			workload.create(t, c)
			var err error
			// A fault may need a certain interleaving to show, so the history grows until it does.
			for seed := uint64(1); seed <= attempts && err == nil && (seed == 1 || fault.plant != nil); seed++ {
				load := startTxnLoad(f, workload, txnClients, seed, fault.plant)
				load.awaitCommits(t, commits)
				err = load.check(t, c)
			}
			var anomaly *isolation.Anomaly
			if errors.As(err, &anomaly) && !slices.Contains(fault.kinds, anomaly.Kind) || err == nil && fault.kinds != nil {
				t.Errorf("the check returns %v, want one of %q", err, fault.kinds)
			}
			harness.MustExec(t, c, "DROP TABLE "+strings.Join(workload.tables(), ", "))
		})
	}
}
