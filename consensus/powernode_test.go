package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/rpc"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus/internal/powertest"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/storage"
)

// powerNodeEnv has the test binary serve a powerNode on its standard input and output.
const powerNodeEnv = "SKEIN_CONSENSUS_POWER_NODE"

// The messages of a powerNode. net/rpc needs exported types.
type (
	PowerStart struct {
		Members      map[catalog.NodeID]Peer
		Node         catalog.NodeID
		Dir, UndoDir string
		Seed         uint64
		RestAfter    time.Duration
	}
	PowerWrite struct {
		Table  string
		Key    int64
		Bytes  int
		Staged bool // takes two entries, of which a single node defers the first one's sync
	}
	PowerRows struct {
		Replica, Applied uint64
		IDs              map[int64]int64 // the row ids, by key
	}
)

type pipePair struct {
	io.Reader
	io.WriteCloser
}

// powerNode is a real node in a process of its own, so that a kill stops all its writes at one moment.
type powerNode struct {
	node        *Node
	lossPercent atomic.Int64
	syncsLeft   atomic.Int64 // The process dies when this falls to 0.

	mu     sync.Mutex
	random *rand.Rand
}

func servePowerNode() {
	if err := rpc.RegisterName("node", &powerNode{}); err != nil {
		panic(err)
	}
	rpc.ServeConn(pipePair{os.Stdin, os.Stdout})
}

func (p *powerNode) chance(percent int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.random.Int64N(100) < percent
}

func (p *powerNode) beforeSync() {
	if p.syncsLeft.Add(-1) == 0 {
		time.Sleep(10 * time.Millisecond) // An answer that wrongly does not wait for this sync gets out.
		die()
	}
	if p.chance(20) {
		time.Sleep(time.Millisecond) // Other groups join the next sync.
	}
}

func (p *powerNode) Start(s PowerStart, _ *bool) (err error) {
	p.random = rand.New(rand.NewPCG(s.Seed, 0))
	powertest.NewDisk(s.UndoDir, p.beforeSync).Install()
	cfg := (&testCluster{members: s.Members}).config(s.Node)
	cfg.DataDir, cfg.Logger = s.Dir, slog.New(slog.NewTextHandler(os.Stderr, nil))
	cfg.Store.Boot = func() string { return fmt.Sprint(s.Seed) } // The store returns to its checkpoint.
	// Short logs make a node that was down catch up from a Raft snapshot.
	cfg.Host.LogBytes, cfg.Host.LogEntries, cfg.Host.RestAfter = 1<<20, 40, s.RestAfter
	cfg.Host.alter = func(m *raftpb.Message) {
		if p.chance(p.lossPercent.Load()) {
			*m = raftpb.Message{Type: raftpb.NoOP, ShardID: absentLog, From: m.From, To: m.To}
		}
	}
	p.node, err = StartNode(context.Background(), cfg)
	return err
}

// LoseMessages sets the share of incoming Raft messages that are dropped.
func (p *powerNode) LoseMessages(percent int, _ *bool) error {
	p.lossPercent.Store(int64(percent))
	return nil
}

// DieAtSync ends the process during the nth sync from now.
func (p *powerNode) DieAtSync(n int, _ *bool) error {
	p.syncsLeft.Store(int64(n))
	return nil
}

// attempt bounds a call, which the test repeats or gives up.
func (p *powerNode) attempt(call func(context.Context) error) error {
	timeout := time.Second
	if testtier.Race() {
		timeout *= 4
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return errors.Join(call(ctx), p.node.Refusal())
}

func (p *powerNode) Ready(bool, *bool) error { return p.attempt(p.node.WaitReady) }

func (p *powerNode) Create(name string, _ *bool) error {
	return p.attempt(func(ctx context.Context) error {
		table := metastoretest.PlainTable(name, len(p.node.cfg.Members))
		_, err := p.node.Meta().CreateTable(ctx, metastore.CreateTable{RequestID: name, Table: table})
		return err
	})
}

// withReplica makes an attempt on the local replica of a table's only tablet.
func (p *powerNode) withReplica(name string, call func(context.Context, *replica) error) error {
	var found *replica
	metastore.EachTable(p.node.Meta().Local(), func(t *catalog.Table) {
		if t.Name == name {
			found, _ = p.node.Host().replicas.get(t.Tablets[0].ID)
		}
	})
	if found == nil {
		return fmt.Errorf("table %s has no replica here", name)
	}
	return p.attempt(func(ctx context.Context) error { return call(ctx, found) })
}

// Asleep fails unless the table's replica is parked or quiesced.
func (p *powerNode) Asleep(table string, _ *bool) error {
	return p.withReplica(table, func(_ context.Context, r *replica) error {
		if !r.quiescence.asleep() {
			return errors.New("the replica is awake")
		}
		return nil
	})
}

// Write inserts a row. Success is the acknowledgement.
func (p *powerNode) Write(w PowerWrite, _ *bool) error {
	return p.withReplica(w.Table, func(ctx context.Context, r *replica) error {
		value, letters := make([]byte, w.Bytes), rand.New(rand.NewPCG(uint64(w.Key), 0))
		for i := range value {
			value[i] = '0' + byte(letters.IntN(64))
		}
		segment, err := storage.EncodeSegment(r.sm.tablet.Table(), []*columnar.Batch{{Len: 1, Cols: []*columnar.Vector{
			{Type: catalog.BigInt, Len: 1, Data: columnar.Bytes([]int64{w.Key})},
			{Type: catalog.Text, Len: 1, Data: value, Offsets: []int32{0, int32(len(value))}},
		}}})
		if err != nil {
			return err
		}
		commit := storage.Commit{Txn: fmt.Sprint(w.Key), Timestamp: p.node.Clock().Now(), Inline: segment.Parts()[0]}
		if w.Staged {
			if _, err := r.host.Propose(ctx, r.sm.tablet.ID(), storage.Stage{Txn: commit.Txn, Parts: 1, Data: commit.Inline}); err != nil {
				return err
			}
			commit.Segments, commit.Inline = 1, nil
		}
		result, err := r.host.Propose(ctx, r.sm.tablet.ID(), commit)
		if err == nil && result.Outcome != storage.Committed {
			return fmt.Errorf("outcome %v: %v", result.Outcome, result.Err)
		}
		return err
	})
}

// Read is a linearizable read of the local replica. It decodes the values too, which verifies their checksums.
func (p *powerNode) Read(table string, rows *PowerRows) error {
	return p.withReplica(table, func(ctx context.Context, r *replica) error {
		if err := r.host.ReadIndex(ctx, r.sm.tablet.ID()); err != nil {
			return err
		}
		snapshot, err := r.sm.tablet.Snapshot(1 << 63) // after all commits
		if err != nil {
			return err
		}
		defer snapshot.Release()
		*rows = PowerRows{Replica: r.group.replica, Applied: snapshot.Applied(), IDs: map[int64]int64{}}
		scanners, err := snapshot.Scan(storage.ScanOptions{Columns: []int{0, 1}, RowIDs: true, Parallelism: 1})
		for _, s := range scanners {
			err = errors.Join(err, rows.collect(ctx, s))
		}
		if err == nil && uint64(len(rows.IDs)) != snapshot.Rows() {
			return fmt.Errorf("%d rows have %d keys", snapshot.Rows(), len(rows.IDs))
		}
		return err
	})
}

func (rows *PowerRows) collect(ctx context.Context, s *storage.Scanner) error {
	for {
		batch, err := s.Next(ctx)
		if batch == nil || err != nil {
			return err
		}
		for row := range batch.Len { // No row is deleted, so there is no selection.
			rows.IDs[columnar.Values[int64](batch.Cols[0])[row]] = columnar.Values[int64](batch.Cols[2])[row]
		}
	}
}
