package txn

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"skein/flightproto/pb"
	"skein/sqlstate"
)

func TestEachCycleHasOneVictim(t *testing.T) {
	// a, b and c wait in a circle, d and e for each other, and f for both circles.
	graph := waitGraph{"a": {"c"}, "c": {"b"}, "b": {"a"}, "d": {"e"}, "e": {"d", "z"}, "f": {"a", "d"}}
	for spared, want := range map[string]string{"": "ce", "c": "be", "bce": "ad", "abc": "ce"} {
		victims := ""
		for _, id := range "abcdefz" {
			if graph.isVictim(string(id), strings.Split(spared, "")) {
				victims += string(id)
			}
		}
		if victims != want {
			t.Errorf("with %q spared, the victims are %q, want %q", spared, victims, want)
		}
	}
}

func TestADeadlockMustBeSeenTwice(t *testing.T) {
	// A statement lasts for some rounds. Its reports have a "c" for each heartbeat whose replies show a cycle, and a "-"
	// for any other.
	type statement struct {
		rounds   int
		reports  string
		isVictim bool
	}
	for name, statements := range map[string][]statement{
		"no cycle":                    {{1, "-", false}},
		"a phantom":                   {{2, "c--", false}},
		"a phantom in each statement": {{1, "c-", false}, {1, "c-", false}},
		"a deadlock":                  {{1, "cc", true}},
		"a deadlock with gaps":        {{3, "c--c", true}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			const older = "!" // It sorts before the id of any transaction.
			var reports atomic.Pointer[strings.Reader]
			f.fakes.Workers[0].OnWaits = func() []*pb.KeepResponse_Wait {
				return []*pb.KeepResponse_Wait{{Waiter: f.tx.id, Holder: older}}
			}
			f.fakes.Workers[1].OnWaits = func() []*pb.KeepResponse_Wait {
				report, err := reports.Load().ReadByte()
				if err != nil {
					t.Error("the gateway has sent a needless heartbeat")
				}
				if report != 'c' {
					return nil
				}
				return []*pb.KeepResponse_Wait{{Waiter: older, Holder: f.tx.id}}
			}
			for _, s := range statements {
				reports.Store(strings.NewReader(s.reports))
				err := f.write(func(ctx context.Context) error {
					for range s.rounds {
						f.manager.round(t.Context())
					}
					return context.Cause(ctx)
				})
				if left := reports.Load().Len(); left > 0 {
					t.Errorf("%d heartbeats are missing", left)
				}
				if s.isVictim {
					mustFail(t, err, sqlstate.Deadlock)
				} else {
					must(t, err)
				}
			}
		})
	}
}
