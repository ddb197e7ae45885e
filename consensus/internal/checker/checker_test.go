package checker

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"skein/catalog"
	"skein/internal/proto/consistency"
	"skein/sqlstate"
)

// scripted is a Cluster whose members answer with one character for each round. The last round repeats. A letter is a
// checksum, - is no answer, ! is corruption, < is an outdated definition and > another log index. ? hangs.
// A capital letter is the same checksum from a replica that has replaced the first one.
type scripted struct {
	rounds    []string
	lastVoter uint64
	round     int
	verdicts  []byte // the first letters, or _
}

func (s *scripted) Describe(_ context.Context, _ catalog.TabletID, latest bool) (g Group, _ error) {
	if latest {
		s.round = min(s.round+1, len(s.rounds)-1)
	}
	for i := range s.verdicts {
		id := uint64(i + 1)
		if unicode.IsUpper(rune(s.rounds[s.round][i])) {
			id += 10
		}
		g.Members = append(g.Members, catalog.Replica{ID: id, Node: catalog.NodeID(i)})
	}
	return g, nil
}

func (s *scripted) Mark(context.Context, catalog.TabletID, uint64) error {
	return errors.New("an idle group was woken")
}

func (s *scripted) Send(ctx context.Context, to catalog.NodeID, r consistency.Request) (reply consistency.Reply, err error) {
	switch answer := s.rounds[s.round][to]; {
	case r.Step == consistency.Judge:
		s.verdicts[to] = r.Verdict[0]
	case answer == '-':
		err = errors.New("down")
	case r.Step == consistency.Begin:
	case answer == '?':
		<-ctx.Done()
		err = ctx.Err()
	case answer == '!':
		err = sqlstate.New(sqlstate.DataCorrupted, "damaged")
	case answer == '<':
		reply.TableVersion = 1
	case answer == '>':
		reply.Index = 1
	default:
		reply.Checksum, reply.LastVoter = uint64(unicode.ToLower(rune(answer))), s.lastVoter
	}
	return reply, err
}

func TestVerdicts(t *testing.T) { synctest.Test(t, checkVerdicts) }

func checkVerdicts(t *testing.T) {
	for _, tc := range []struct {
		rounds    string
		lastVoter uint64
		status    consistency.Status
		verdicts  string
	}{
		{"a", 0, consistency.Consistent, "c"},
		{"aaa", 0, consistency.Consistent, "ccc"},
		{"baa", 0, consistency.Diverged, "dcc"},
		{"aabca", 0, consistency.Diverged, "ccddc"},
		{"ab", 0, consistency.Inconsistent, "ii"},
		{"abc", 0, consistency.Inconsistent, "iii"},
		{"ab-", 0, consistency.Inconsistent, "ii_"},
		{"aabb", 0, consistency.Inconsistent, "iiii"},
		{"aab--", 0, consistency.Inconsistent, "iii__"},
		{"aa-", 0, consistency.Incomplete, "cc_"},
		{"a--", 0, consistency.Incomplete, "___"},
		{"---", 0, consistency.Incomplete, "___"},
		{"aa!", 0, consistency.Corrupt, "cc_"},
		{"aab aaa", 0, consistency.Consistent, "ccc"},
		{"aab aba aab aba", 0, consistency.Incomplete, "___"},
		{"aa<", 0, consistency.Incomplete, "___"},
		{"aa>", 0, consistency.Incomplete, "___"},
		{"aa< aab", 0, consistency.Diverged, "ccd"},
		{"aba", 2, consistency.Inconsistent, "iii"},
		{"aba", 3, consistency.Diverged, "cdc"},
		{"a!c aAc", 0, consistency.Inconsistent, "iii"},
		{"a!c aA<", 0, consistency.Inconsistent, "i_i"},
		{"aA-", 3, consistency.Incomplete, "___"},
		{"aa?", 0, consistency.Incomplete, "cc_"},
		{"aaa", 1, consistency.Consistent, "ccc"},
	} {
		s := &scripted{rounds: strings.Fields(tc.rounds), lastVoter: tc.lastVoter, verdicts: []byte(strings.Repeat("_", len(tc.verdicts)))}
		reply, err := Comparison{Cluster: s}.Run(t.Context())
		if err != nil || reply.Status != tc.status || string(s.verdicts) != tc.verdicts {
			t.Errorf("%+v: %+v with verdicts %s, %v", tc, reply, s.verdicts, err)
		}
	}
}

// counted is a state that is in a channel while it is pinned.
type counted struct {
	Pinned
	index uint64
	held  chan struct{}
}

func (c counted) Applied() uint64 { return c.index }
func (c counted) Release()        { <-c.held }

func TestPins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pins Pins
		state := counted{held: make(chan struct{}, 2*maxPins)}
		current := func() (Pinned, error) {
			state.held <- struct{}{}
			return state, nil
		}
		for check := range uint64(maxPins + 1) {
			if _, err := pins.Begin(1, check, current); (err != nil) != (check == maxPins) {
				t.Fatalf("pin %d: %v", check, err)
			}
		}
		for state.index = 5; state.index < 7; state.index++ {
			pins.Reached(1, 0)
			pins.Reached(2, 1)
		}
		taken, err := pins.Take(t.Context(), 1, 0, true)
		if err != nil || taken.Applied() != 5 {
			t.Fatalf("after a repeated entry: %v, %v", taken, err)
		}
		taken.Release()
		if _, err := pins.Take(t.Context(), 1, 1, true); err == nil {
			t.Error("a replica without the entry has answered")
		}
		if time.Sleep(2 * pinLife); len(state.held) != 0 {
			t.Errorf("%d states stay pinned", len(state.held))
		}
	})
}
