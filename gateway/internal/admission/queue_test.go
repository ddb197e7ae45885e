package admission

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skein/internal/base/fairshare"
	"skein/sqlstate"
)

var analyst, board = fairshare.User{Name: "analyst"}, fairshare.User{Name: "board"}

// clients sends plans to a ledger in a bubble.
type clients struct {
	*Ledger
	ctx      context.Context
	admitted chan *Permit
	refused  chan error
}

func withClients(t *testing.T, limits Limits, test func(*testing.T, *clients)) {
	synctest.Test(t, func(t *testing.T) {
		limits.QueryFragments, limits.Wait = limits.Fragments, time.Minute
		test(t, &clients{NewLedger(limits), t.Context(), make(chan *Permit, 1000), make(chan error, 1000)})
	})
}

// send asks for the admission of some plans, one after the other.
func (c *clients) send(user fairshare.User, n Cost, plans int) {
	for range plans {
		go func() {
			if p, err := c.Reserve(c.ctx, user, n, false); err != nil {
				c.refused <- err
			} else {
				c.admitted <- p
			}
		}()
		synctest.Wait()
	}
}

// finish ends the plan that was admitted first, and returns its user.
func (c *clients) finish() fairshare.User {
	p := <-c.admitted
	p.Release()
	synctest.Wait()
	return p.user
}

func TestAPanelDoesNotWaitForAnotherUsersPlans(t *testing.T) {
	for name, n := range map[string]Cost{"fragments": {Fragments: 10, Bytes: 1}, "bytes": {Fragments: 1, Bytes: 100}} {
		t.Run(name, func(t *testing.T) {
			withClients(t, Limits{Fragments: 100, Bytes: 1000, Queue: 90}, func(t *testing.T, c *clients) {
				c.send(analyst, n, 100)
				c.send(board, n, 5)
				if len(c.admitted) != 15 || len(c.refused) != 0 {
					t.Fatalf("%d plans run, and %d are refused", len(c.admitted), len(c.refused))
				}
				for range 5 {
					c.finish()
				}
				if got := c.users[analyst.Name].plans; got != 5 {
					t.Errorf("the analyst has %d plans after 5 of 10 have ended", got)
				}
			})
		})
	}
}

func TestUsersShareTheLimitsByWeight(t *testing.T) {
	// With a limit of one plan, all users hold nothing whenever there is room.
	for _, limit := range []int{1, 8} {
		withClients(t, Limits{Fragments: limit, Bytes: 1, Queue: 100}, func(t *testing.T, c *clients) {
			n, heavier := Cost{Fragments: 1}, fairshare.User{Name: "heavier", Weight: 300}
			c.send(analyst, n, 50)
			c.send(heavier, n, 10)
			ran := map[fairshare.User]int{}
			for range 400 {
				user := c.finish()
				ran[user]++
				c.send(user, n, 1)
			}
			if got := ran[heavier]; got < 285 || got > 310 {
				t.Errorf("with a limit of %d, weight 300 beside 100 gets %d of 400 plans", limit, got)
			}
		})
	}
}

func TestAFullQueueRefusesTheUserWhoHasFilledIt(t *testing.T) {
	withClients(t, Limits{Fragments: 1, Bytes: 1, Queue: 9}, func(t *testing.T, c *clients) {
		n := Cost{Fragments: 1}
		c.send(analyst, n, 10)
		c.send(board, n, 20)
		if a, b := len(c.users[analyst.Name].waiting), len(c.users[board.Name].waiting); a != 4 || b != 5 {
			t.Errorf("the analyst has %d waiting plans, and the board %d", a, b)
		}
		if s := c.Stats(); s.Waiting != 9 || s.Denied[LimitQueue] != 20 || len(c.refused) != 20 {
			t.Errorf("%d are refused, and the ledger has %+v", len(c.refused), s)
		}
		if err := <-c.refused; sqlstate.CodeOf(err) != sqlstate.TooManyRequests || !strings.Contains(err.Error(), LimitQueue) {
			t.Errorf("a displaced plan fails with %v", err)
		}
		for range 10 {
			c.finish()
		}
		if len(c.users) != 0 || c.held != (Cost{}) {
			t.Errorf("%d users are left with %+v", len(c.users), c.held)
		}
	})
}

func TestNewUsersDoNotStarveALargePlan(t *testing.T) {
	withClients(t, Limits{Fragments: 4, Bytes: 1, Queue: 100}, func(t *testing.T, c *clients) {
		small := Cost{Fragments: 1}
		c.send(board, small, 1)
		c.send(analyst, Cost{Fragments: 4}, 1)
		for _, name := range strings.Fields("a b c d e f") {
			c.send(fairshare.User{Name: name}, small, 1)
		}
		if first, second := c.finish(), c.finish(); first != board || second != analyst {
			t.Errorf("%s and %s have run first", first.Name, second.Name)
		}
	})
}

// The large plan fits only while its rival holds nothing, and the rival comes first whenever it holds less.
func TestABusyRivalDoesNotStarveALargePlan(t *testing.T) {
	withClients(t, Limits{Fragments: 100, Bytes: 1, Queue: 100}, func(t *testing.T, c *clients) {
		c.send(analyst, Cost{Fragments: 10}, 1)
		cursor := <-c.admitted
		defer cursor.Release()
		small := Cost{Fragments: 8}
		c.send(board, small, 3)
		c.send(analyst, Cost{Fragments: 85}, 1)
		for {
			c.send(board, small, 1)
			nested, _ := c.Reserve(c.ctx, analyst, small, true) // It passes the queue, and is no progress for the large plan.
			nested.Release()
			time.Sleep(time.Second)
			if len(c.refused) > 0 {
				t.Fatal(<-c.refused)
			}
			if c.finish() == analyst {
				return
			}
		}
	})
}

func TestAStarvingPlanIsAdmittedWithoutFurtherEvents(t *testing.T) {
	withClients(t, Limits{Fragments: 100, Bytes: 1, Queue: 100}, func(t *testing.T, c *clients) {
		c.send(fairshare.User{Name: "loader"}, Cost{Fragments: 50}, 1)
		c.send(analyst, Cost{Fragments: 40}, 1)
		c.send(board, Cost{Fragments: 10}, 1)
		c.send(analyst, Cost{Fragments: 20}, 1)
		c.send(board, Cost{Fragments: 90}, 1)
		c.finish()
		if len(c.admitted) != 2 {
			t.Fatalf("%d plans run, although the first in line does not fit", len(c.admitted))
		}
		time.Sleep(c.limits.Wait / 2)
		if len(c.admitted) != 3 {
			t.Errorf("%d plans run, although the oldest one fits", len(c.admitted))
		}
	})
}
