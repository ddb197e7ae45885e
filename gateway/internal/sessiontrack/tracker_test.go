package sessiontrack

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skein/gateway/internal/caller"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// habit returns the token that a driver sends next. seen has the tokens of all responses, of which r has the last.
type habit func(random *rand.Rand, sent caller.Token, seen []caller.Token, r *request, err error) caller.Token

var habits = map[string]habit{
	"all":   func(_ *rand.Rand, _ caller.Token, _ []caller.Token, r *request, _ error) caller.Token { return r.token },
	"first": func(_ *rand.Rand, sent caller.Token, _ []caller.Token, _ *request, _ error) caller.Token { return sent },
	"successes": func(_ *rand.Rand, sent caller.Token, _ []caller.Token, r *request, err error) caller.Token {
		if err != nil {
			return sent
		}
		return r.token
	},
	"queries": func(_ *rand.Rand, sent caller.Token, _ []caller.Token, r *request, _ error) caller.Token {
		if r.delivery != caller.Reliable {
			return sent
		}
		return r.token
	},
	"late": func(random *rand.Rand, _ caller.Token, seen []caller.Token, r *request, _ error) caller.Token {
		if r.delivery != caller.Reliable {
			return seen[random.IntN(len(seen))]
		}
		return r.token
	},
}

type scenario struct {
	habit    string
	gateways int
	outage   error // the state of the records at the start
	// exact forbids the report of a loss that has not happened, unless a busy client's gateway was killed.
	exact bool
}

func TestModel(t *testing.T) {
	seeds := uint64(200)
	if testtier.Reduced(t) {
		seeds = 10
	}
	for _, s := range []scenario{
		{"all", 3, nil, true}, {"first", 3, nil, true}, {"queries", 3, nil, true}, {"late", 3, nil, false}, {"successes", 3, nil, false},
		{"all", 1, nil, true}, {"first", 1, nil, true}, {"queries", 1, nil, true}, {"late", 1, nil, false},
		{"all", 3, ErrNoRecords, true}, {"all", 1, ErrNoRecords, true}, {"all", 3, ErrNoQuorum, false},
	} {
		t.Run(fmt.Sprintf("%s/%d/%v", s.habit, s.gateways, s.outage), func(t *testing.T) {
			for seed := range seeds {
				synctest.Test(t, func(t *testing.T) { s.run(t, seed) })
			}
		})
	}
}

func (s scenario) run(t *testing.T, seed uint64) {
	random, m := rand.New(rand.NewPCG(seed, 0)), newMeta(s.outage)
	var gateways []*gateway
	for range s.gateways {
		gateways = append(gateways, startGateway(t, m, s.gateways == 1))
	}
	token := gateways[0].tracker.Offer()
	seen, key := []caller.Token{token}, identity{id: ClientID(token)}.key()
	var (
		want            contents
		at, home        int // where the next call goes, and where the last one went
		ended, doubtful bool
		log             []string
	)
	calm := []int{10, 30, 300}[random.IntN(3)]
	for step := 1; step <= 300; step++ {
		switch event := random.IntN(calm); event {
		case 0, 1:
			at = random.IntN(s.gateways)
		case 2, 3:
			i := random.IntN(s.gateways)
			if gateways[i].kill(); event == 3 {
				gateways[i].tracker.Close(t.Context())
			}
			records, _ := m.Get(t.Context(), key)
			ended, doubtful = ended || i == home, doubtful || records[0].Busy
			gateways[i], log = startGateway(t, m, s.gateways == 1), append(log, fmt.Sprint("restart ", i))
		case 4:
			time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
		case 5: // The session expires.
			gateways[home].Close(gateways[home].Find(ClientID(token), ""))
			ended, log = true, append(log, "expiry")
		case 6:
			if s.outage == ErrNoQuorum {
				m.setDown([]error{nil, ErrNoQuorum}[random.IntN(2)])
			} else if step > 200 && s.outage != nil { // Sessions that the client has left may get records now.
				m.setDown(nil)
				s.exact = false
			}
		}
		next := want
		if field := []*int{&next.setting, &next.transaction, new(int)}[random.IntN(3)]; *field == 0 {
			*field = step
		} else {
			*field = 0
		}
		r := &request{token: token}
		if s.outage == nil && seed%4 > 0 {
			r.delivery = caller.Delivery(random.IntN(3))
		}
		found, err := gateways[at].run(t.Context(), r, next)
		records, down := m.Get(t.Context(), key)
		log = append(log, fmt.Sprintf("at %d: %v to %v: found %v, %v; %v to %v; %v, %v",
			at, want, next, found, err, token, r.token, records, down))
		lost := want.state().Any() && (ended || at != home)
		if err == nil && found != want || err != nil && !lost && !doubtful && s.exact {
			t.Fatalf("seed %d:\n%s", seed, strings.Join(log[max(0, len(log)-12):], "\n"))
		}
		switch {
		case err == nil:
			want = next
		case sqlstate.CodeOf(err) != sqlstate.SessionExpired: // The new state was refused.
		case want.transaction != 0, (doubtful || !s.exact) && r.token.InTransaction:
			want = contents{transaction: aborted}
		default:
			want = contents{}
		}
		seen, home, ended, doubtful = append(seen, r.token), at, false, false
		token = habits[s.habit](random, token, seen, r, err)
	}
}

func expectCode(t *testing.T, g *gateway, token caller.Token, leaves contents, want sqlstate.Code) {
	t.Helper()
	_, err := g.run(t.Context(), &request{token: token, delivery: caller.Ignored}, leaves)
	if (err == nil) != (want == "") || err != nil && sqlstate.CodeOf(err) != want {
		t.Fatalf("%v, want %q", err, want)
	}
}

func TestShortTransactionsWriteFewRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeta(nil)
		g := startGateway(t, m, false)
		token := g.tracker.Offer()
		if expectCode(t, g, token, contents{}, ""); m.writes != 0 {
			t.Errorf("%d writes for a client without state", m.writes)
		}
		for i := range 10_001 {
			expectCode(t, g, token, contents{transaction: i % 2}, "")
			time.Sleep(time.Millisecond)
		}
		if m.writes > 2*budgetBurst+1 {
			t.Errorf("%d writes", m.writes)
		}
		expectCode(t, startGateway(t, m, false), token, contents{}, "")
	})
}

func TestSessionOfAMovedClientEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeta(nil)
		g := startGateway(t, m, false)
		token := g.tracker.Offer()
		expectCode(t, g, token, contents{transaction: 1}, "")
		expectCode(t, startGateway(t, m, false), token, contents{}, sqlstate.SessionExpired)
		if time.Sleep(2 * watchInterval); g.store.Count() != 0 {
			t.Error("the session still holds its locks")
		}
	})
}

func TestUpdateMakesNoStateWithoutAQuorum(t *testing.T) {
	g := startGateway(t, newMeta(ErrNoQuorum), false)
	token := g.tracker.Offer()
	expectCode(t, g, token, contents{}, "")
	expectCode(t, g, token, contents{transaction: 1}, sqlstate.ConnectionFailure)
	expectCode(t, g, token, contents{}, sqlstate.SessionExpired)
}

func TestWriteRechecksAfterAnOutage(t *testing.T) {
	m := newMeta(nil)
	g, other := startGateway(t, m, false), startGateway(t, m, false)
	token := g.tracker.Offer()
	expectCode(t, g, token, contents{transaction: 1}, "")
	m.setDown(ErrNoQuorum)
	call := other.tracker.Call(t.Context(), &request{delivery: caller.Ignored}, token, "")
	if _, err := call.Session(t.Context()); err != nil || !call.MayHaveStateElsewhere() {
		t.Fatalf("%v, unconfirmed: %t", err, call.Unconfirmed())
	}
	if m.setDown(nil); call.Refresh(t.Context()) == nil {
		t.Error("the write would autocommit")
	}
}

func TestForgottenClientHearsOfItsLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startGateway(t, newMeta(nil), true)
		token := g.tracker.Offer()
		expectCode(t, g, token, contents{setting: 1}, "")
		g.Close(g.Find(ClientID(token), ""))
		time.Sleep(2 * watchInterval)
		for range maxIdleClients {
			expectCode(t, g, g.tracker.Offer(), contents{}, "")
		}
		if synctest.Wait(); len(g.tracker.clients) != maxIdleClients {
			t.Errorf("%d clients are remembered", len(g.tracker.clients))
		}
		expectCode(t, g, token, contents{}, sqlstate.SessionExpired)
	})
}

func TestAbandonedReportIsRepeated(t *testing.T) {
	m := newMeta(nil)
	g := startGateway(t, m, true)
	token := g.tracker.Offer()
	expectCode(t, g, token, contents{setting: 1}, "")
	_, _ = startGateway(t, m, true).run(t.Context(), &request{token: token, abandoned: true}, contents{})
	expectCode(t, startGateway(t, m, true), token, contents{}, sqlstate.SessionExpired)
}

func TestLossReportedWithoutAQuorumStands(t *testing.T) {
	g, cutOff := startGateway(t, newMeta(nil), false), startGateway(t, newMeta(ErrNoQuorum), false)
	r := &request{token: g.tracker.Offer(), delivery: caller.Ignored}
	for i, at := range []*gateway{g, cutOff, g} {
		if found, err := at.run(t.Context(), r, contents{transaction: 1}); (err == nil) != (i == 0) {
			t.Fatalf("call %d finds %v, %v", i, found, err)
		}
	}
}

// Two gateways run a call of one client, and each makes state. The one that replies last must not confirm its own.
func TestOnlyOneGatewayKeepsTheStateOfConcurrentCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, ctx := newMeta(nil), t.Context()
		slow, fast := startGateway(t, m, false), startGateway(t, m, false)
		token := slow.tracker.Offer()
		call := slow.tracker.Call(ctx, &request{delivery: caller.Ignored}, token, "")
		s, err := call.Open(ctx)
		if err != nil {
			t.Fatal(err)
		}
		expectCode(t, fast, token, contents{transaction: 1}, "")
		slow.contents[s] = contents{setting: 2}
		if err := call.BeforeReply(nil); sqlstate.CodeOf(err) != sqlstate.ConnectionFailure || !s.Closed() {
			t.Errorf("the session is closed: %t, the reply: %v", s.Closed(), err)
		}
		expectCode(t, slow, token, contents{}, sqlstate.SessionExpired)
	})
}
