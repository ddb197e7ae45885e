package consensus

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"

	"skein/consensus/internal/consensustest"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
	"skein/storage"
)

// reportBusy is what dragonboat calls with each sample of a log store's state.
//
//go:linkname reportBusy github.com/lni/dragonboat/v4.(*NodeHost).handleLogDBInfo
func reportBusy(raft *dragonboat.NodeHost, look config.LogDBInfo)

// dragonboat acts on a stale sample that shows a log store as busy, when the store is flushed and idle.
func TestWritesContinueAfterAStaleBusySignal(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.RestAfter = time.Hour })
	c.start(1)
	c.ready()
	tablet := c.create(1, metastoretest.PlainTable("t", 1)).Tablets[0].ID
	raft, entry := c.nodes[1].Host().raft.(*dragonboat.NodeHost), resolve(t)
	ctx := consensustest.Context(t)
	for refused := error(nil); !errors.Is(refused, dragonboat.ErrSystemBusy); {
		if ctx.Err() != nil {
			t.Fatalf("writes are not refused: %v", refused)
		}
		reportBusy(raft, config.LogDBInfo{Shard: uint64(tablet) % logStores, Busy: true})
		<-time.After(10 * time.Millisecond) // The replica sees it at its next tick.
		_, refused = raft.Propose(raft.GetNoOPSession(uint64(tablet)), entry, time.Minute)
	}
	c.propose(1, tablet, storage.Resolve{Txn: "x"})
}

// resolve is an entry without an effect.
func resolve(t *testing.T) []byte {
	entry, err := storage.EncodeCommand(storage.Resolve{Txn: "x"})
	if err != nil {
		t.Fatal(err)
	}
	return entry
}

// A replica that refuses or loses entries fails its writers only once it also stops applying entries.
func TestProposalsWaitWhileOthersAreApplied(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.timeout = 50 * time.Millisecond })
	c.start(1)
	c.ready()
	r, _ := c.nodes[1].Host().replicas.get(c.create(1, metastoretest.PlainTable("t", 1)).Tablets[0].ID)
	entry := resolve(t)
	for _, refusal := range []error{dragonboat.ErrSystemBusy, dragonboat.ErrTimeout} {
		began, moving := time.Now(), true
		refuse := func(timeout time.Duration) (*dragonboat.RequestState, error) {
			if moving {
				r.entries.Add(1) // simulates another writer's entry
				if time.Since(began) > 500*time.Millisecond {
					return r.host.raft.Propose(r.host.raft.GetNoOPSession(r.id), entry, time.Minute)
				}
			}
			return nil, refusal
		}
		if _, err := r.retryWhileApplying(context.Background(), time.Minute, refuse); err != nil {
			t.Errorf("%v while others were served: %v", refusal, err)
		}
		moving = false
		_, err := r.retryWhileApplying(context.Background(), time.Minute, refuse)
		if busy := refusal == dragonboat.ErrSystemBusy; !errors.Is(err, ErrUnavailable) || errors.Is(err, ErrBusy) != busy {
			t.Errorf("%v for good: %v", refusal, err)
		} else if told := SQLState(err); told.Code != sqlstate.ConnectionFailure || strings.Contains(told.Hint, "majority") == busy {
			t.Errorf("%v for good: %v, hint %q", refusal, told, told.Hint)
		}
	}
}
