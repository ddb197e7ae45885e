package consensus

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftio"

	"skein/catalog"
	"skein/consensus/internal/transport"
)

func TestSilenceCountsOnlyAfterAnElectionWasDue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := &Host{cfg: Config{NodeID: 1, Election: time.Second}, transport: transport.New(transport.Config{Addresses: transport.NewAddressBook("test")})}
		time.Sleep(time.Hour) // The node shares no group with the others, so it receives no messages from them.
		g := newGroup(h, 7, 1, nil)
		g.nodes = func() map[uint64]catalog.NodeID { return map[uint64]catalog.NodeID{1: 1, 2: 2, 3: 3} }
		events := &leaderEvents{groups: map[uint64]*group{g.id: g}}
		follow := func(leaders ...uint64) {
			for _, leader := range leaders {
				events.LeaderUpdated(raftio.LeaderInfo{ShardID: g.id, ReplicaID: g.replica, LeaderID: leader})
			}
		}
		expect := func(when string, want error) {
			t.Helper()
			if err := g.checkQuorum(FailFast(t.Context())); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", when, err, want)
			}
		}
		expect("before the first election", nil)
		time.Sleep(minSilence)
		follow(0)
		time.Sleep(time.Second)
		expect("after elections without an answer", ErrUnavailable)
		follow(4)
		expect("under a leader that the metadata does not list yet", nil)
		follow(0)
		expect("while that leader hands over", nil)
		follow(2, 0)
		expect("after the loss of a silent leader", ErrUnavailable)
		follow(1)
		expect("while leading", nil)
		follow(0)
		expect("after stepping down", ErrUnavailable)
	})
}
