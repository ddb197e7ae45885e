package sharedrun

import (
	"context"
	"crypto/sha256"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
)

// client runs a query whose rows all have its own number, once it may.
type client struct {
	number        int64
	batches       int
	proceed       chan error // the outcome of its run
	cancel        context.CancelFunc
	ignoresCancel bool

	mu            sync.Mutex
	ran, returned bool
	shared        bool
	got           []int64 // a value of each batch
	err           error
}

func (c *client) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

// start returns once the client waits.
func start(t *testing.T, groups *Groups, key string, number int64, batches int) *client {
	ctx, cancel := context.WithCancel(t.Context())
	c := &client{number: number, ignoresCancel: key == "deaf panel", batches: batches, proceed: make(chan error, 1), cancel: cancel}
	q := &Query{Key: sha256.Sum256([]byte(key)), Clock: time.Unix(number, 0)}
	q.IsShort, q.MayAbandon = func() bool { return key == "short panel" }, func() bool { return key != "admitted panel" }
	if key == "hurried panel" {
		q.WaitUntil = time.Now().Add(time.Second)
	}
	q.Send = func(b *columnar.Batch) error {
		values := columnar.Values[int64](b.Cols[0])
		c.update(func() { c.got = append(c.got, values[0]) })
		values[0] = -1
		return nil
	}
	q.Collect = func(keep func(*columnar.Batch) error) error {
		c.update(func() { c.ran = true })
		return c.produce(ctx, keep)
	}
	q.Stream = func(ctx context.Context, beforeRows func() error) error {
		c.update(func() { c.ran = true })
		if c.ignoresCancel {
			ctx = t.Context()
		}
		return c.produce(ctx, func(b *columnar.Batch) error {
			if err := beforeRows(); err != nil {
				return err
			}
			return q.Send(b)
		})
	}
	go func() {
		shared, err := groups.Do(ctx, q)
		c.update(func() { c.returned, c.shared, c.err = true, shared, err })
	}()
	synctest.Wait()
	return c
}

const batchRows = 1024

func (c *client) produce(ctx context.Context, emit func(*columnar.Batch) error) error {
	select {
	case err := <-c.proceed:
		if err != nil {
			return err
		}
	case <-ctx.Done():
		return ctx.Err()
	}
	values := make([]int64, batchRows)
	for range c.batches {
		values[0] = c.number
		v := &columnar.Vector{Type: catalog.BigInt, Len: batchRows, Data: columnar.Bytes(values)}
		if err := emit(&columnar.Batch{Len: batchRows, Cols: []*columnar.Vector{v}}); err != nil {
			return err
		}
	}
	return nil
}

func (c *client) end(outcome error) {
	c.proceed <- outcome
	synctest.Wait()
}

func (c *client) expectRunning(t *testing.T, want bool) {
	t.Helper()
	c.update(func() {
		if running := c.ran && !c.returned; running != want {
			t.Errorf("query %d: running is %t", c.number, running)
		}
	})
}

func (c *client) expectResultOf(t *testing.T, runner *client) {
	t.Helper()
	c.update(func() {
		if !c.returned || c.err != nil || c.shared != (runner != c) || len(c.got) != c.batches {
			t.Errorf("query %d: returned %t, shared %t, %d batches, %v", c.number, c.returned, c.shared, len(c.got), c.err)
		}
		for _, value := range c.got {
			if value != runner.number {
				t.Errorf("query %d has rows of %d, want those of %d", c.number, value, runner.number)
			}
		}
	})
}

func (c *client) expectError(t *testing.T, want error) {
	t.Helper()
	c.update(func() {
		if !errors.Is(c.err, want) || len(c.got) > 0 {
			t.Errorf("query %d: %d batches and %v, want %v", c.number, len(c.got), c.err, want)
		}
	})
}

// withGroup calls test while a first query has run for long, and three others wait. The last of the list has the latest clock.
func withGroup(t *testing.T, batches int, test func(t *testing.T, groups *Groups, first *client, members []*client)) {
	synctest.Test(t, func(t *testing.T) {
		groups := New()
		first := start(t, groups, "panel", 1, batches)
		time.Sleep(2 * youngRun)
		a, latest, b := start(t, groups, "panel", 2, batches), start(t, groups, "panel", 9, batches), start(t, groups, "panel", 3, batches)
		first.expectRunning(t, true)
		latest.expectRunning(t, false)
		test(t, groups, first, []*client{a, b, latest})
		if len(groups.byKey) > 0 || groups.heldBytes.Load() != 0 {
			t.Errorf("%d keys and %d bytes are left", len(groups.byKey), groups.heldBytes.Load())
		}
	})
}

func TestGroupSharesOnlyARunThatBeginsAfterIt(t *testing.T) {
	withGroup(t, 3, func(t *testing.T, groups *Groups, first *client, members []*client) {
		other := start(t, groups, "another panel", 20, 1)
		other.end(nil)
		other.expectResultOf(t, other)
		first.end(nil)
		first.expectResultOf(t, first)
		late := start(t, groups, "panel", 10, 3)
		members[2].end(nil)
		for _, m := range members {
			m.expectResultOf(t, members[2])
		}
		late.end(nil)
		late.expectResultOf(t, late)
	})
}

func TestGroupDoesNotWaitForALongRun(t *testing.T) {
	withGroup(t, 1, func(t *testing.T, _ *Groups, first *client, members []*client) {
		time.Sleep(longestWait)
		members[2].end(nil)
		members[0].expectResultOf(t, members[2])
		first.end(nil)
	})
}

func TestMembersRunAloneWithoutAResult(t *testing.T) {
	failure := errors.New("a timeout")
	for name, c := range map[string]struct {
		batches int
		end     func(t *testing.T, runner *client)
	}{
		"failure": {1, func(t *testing.T, runner *client) {
			runner.end(failure)
			runner.expectError(t, failure)
		}},
		"large result": {largestResult/(8*batchRows) + 5, func(t *testing.T, runner *client) {
			runner.end(nil)
			runner.expectResultOf(t, runner)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withGroup(t, c.batches, func(t *testing.T, _ *Groups, first *client, members []*client) {
				first.end(nil)
				c.end(t, members[2])
				for _, m := range members[:2] {
					m.end(nil)
					m.expectResultOf(t, m)
				}
			})
		})
	}
}

func TestCancelledMembersLeave(t *testing.T) {
	withGroup(t, 1, func(t *testing.T, groups *Groups, first *client, members []*client) {
		members[2].cancel()
		synctest.Wait()
		members[2].expectError(t, context.Canceled)
		first.end(nil)
		members[0].cancel()
		alone := start(t, groups, "panel", 10, 1)
		members[0].expectError(t, context.Canceled)
		alone.cancel()
		synctest.Wait()
		members[1].end(nil)
		members[1].expectResultOf(t, members[1])
		alone.expectError(t, context.Canceled)
	})
}

func TestNobodyWaitsAgainForALargeResult(t *testing.T) {
	const batches = largestResult/(8*batchRows) + 5
	withGroup(t, batches, func(t *testing.T, groups *Groups, first *client, members []*client) {
		time.Sleep(longestWait)
		members[2].end(nil)
		late := start(t, groups, "panel", 10, batches)
		late.expectRunning(t, true)
		for _, c := range []*client{first, members[0], members[1], late} {
			c.end(nil)
			c.expectResultOf(t, c)
		}
	})
}

func TestAllResultsAreBoundedTogether(t *testing.T) {
	withGroup(t, 3, func(t *testing.T, groups *Groups, first *client, members []*client) {
		groups.heldBytes.Add(mostHeld)
		defer groups.heldBytes.Add(-mostHeld)
		for _, c := range []*client{first, members[2], members[0], members[1]} {
			c.end(nil)
			c.expectResultOf(t, c)
		}
	})
}

func TestFirstQueryBesideAGroup(t *testing.T) {
	for name, test := range map[string]func(t *testing.T, groups *Groups){
		"shared": func(t *testing.T, groups *Groups) {
			first, second := start(t, groups, "panel", 1, 2), start(t, groups, "panel", 2, 2)
			time.Sleep(longestWait)
			synctest.Wait()
			second.end(nil)
			first.expectResultOf(t, second)
		},
		"its rows come too late": func(t *testing.T, groups *Groups) {
			first, second := start(t, groups, "deaf panel", 1, 2), start(t, groups, "deaf panel", 2, 2)
			time.Sleep(longestWait)
			synctest.Wait()
			first.end(nil)
			second.end(nil)
			first.expectResultOf(t, second)
		},
		"the group fails": func(t *testing.T, groups *Groups) {
			first, second := start(t, groups, "panel", 1, 2), start(t, groups, "panel", 2, 2)
			time.Sleep(longestWait)
			synctest.Wait()
			second.end(errors.New("a timeout"))
			first.end(nil)
			first.expectResultOf(t, first)
		},
		"it must keep its run": func(t *testing.T, groups *Groups) {
			first, second := start(t, groups, "admitted panel", 1, 2), start(t, groups, "admitted panel", 2, 2)
			time.Sleep(longestWait)
			synctest.Wait()
			first.end(nil)
			first.expectResultOf(t, first)
			second.end(nil)
		},
		"it is short": func(t *testing.T, groups *Groups) {
			first, second := start(t, groups, "short panel", 1, 2), start(t, groups, "short panel", 2, 2)
			second.end(nil)
			second.expectResultOf(t, second)
			first.end(nil)
		},
		"it tires of waiting": func(t *testing.T, groups *Groups) {
			first, second := start(t, groups, "hurried panel", 1, 2), start(t, groups, "hurried panel", 2, 2)
			time.Sleep(2 * time.Second)
			first.end(nil)
			first.expectResultOf(t, first)
			second.end(nil)
		},
		"its clock is later": func(t *testing.T, groups *Groups) {
			first, second := start(t, groups, "panel", 3, 2), start(t, groups, "panel", 2, 2)
			time.Sleep(longestWait)
			synctest.Wait()
			second.end(nil)
			first.end(nil)
			first.expectResultOf(t, first)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				groups := New()
				test(t, groups)
				if len(groups.byKey) > 0 || groups.heldBytes.Load() != 0 {
					t.Errorf("%d keys and %d bytes are left", len(groups.byKey), groups.heldBytes.Load())
				}
			})
		})
	}
}

func TestMembersShareAgainAfterACancel(t *testing.T) {
	withGroup(t, 1, func(t *testing.T, _ *Groups, first *client, members []*client) {
		time.Sleep(longestWait)
		synctest.Wait()
		members[2].cancel()
		time.Sleep(longestWait)
		members[2].expectError(t, context.Canceled)
		members[1].end(nil)
		members[0].expectResultOf(t, members[1])
		first.end(nil)
	})
}

func TestMembersShareAgainAfterACancelOnTheWorkers(t *testing.T) {
	withGroup(t, 1, func(t *testing.T, _ *Groups, first *client, members []*client) {
		time.Sleep(longestWait)
		members[2].end(sqlstate.New(sqlstate.QueryCanceled, "cancelled"))
		time.Sleep(longestWait)
		members[1].end(nil)
		members[0].expectResultOf(t, members[1])
		first.end(nil)
	})
}

func TestCancelledRunnersDoNotStarveAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		groups := New()
		first := start(t, groups, "panel", 1, 1)
		time.Sleep(2 * youngRun)
		patient := start(t, groups, "panel", 2, 1)
		for round := range int64(mostGroups) {
			patient.expectRunning(t, false)
			impatient := start(t, groups, "panel", 3+round, 1)
			time.Sleep(longestWait)
			synctest.Wait()
			impatient.cancel()
			synctest.Wait()
		}
		patient.end(nil)
		patient.expectResultOf(t, patient)
		first.end(nil)
	})
}
