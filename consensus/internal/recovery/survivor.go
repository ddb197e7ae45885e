package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/lni/dragonboat/v4/raftio"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/logcheck"
	"skein/consensus/internal/metagroup"
	"skein/internal/metastore"
	"skein/internal/metastore/machine"
	"skein/storage"
)

// survivor is the data directory of a worker that was not lost.
type survivor struct {
	dir     string
	id      datadir.Identity
	journal Journal

	// The following are set by read.
	store *storage.Summary
	// latest describes the tablets for the operator, with what they had applied after the store's checkpoint.
	latest map[catalog.TabletID]storage.TabletSummary
	logs   map[raftio.NodeInfo]*replicaLog
	// metaReplica is its replica id in the meta group.
	metaReplica uint64
	// state and heartbeats are as of the end of this survivor's log of the meta group.
	state      *machine.State
	heartbeats map[catalog.NodeID]metastore.Heartbeat
}

func (s *survivor) raftDir() string { return filepath.Join(s.dir, "raft") }

// metaLog returns nil for a worker that has not started its replica of the meta group.
func (s *survivor) metaLog() *replicaLog {
	return s.logs[raftio.GetNodeInfo(catalog.MetaGroupID, s.metaReplica)]
}

// read loads what the directory holds, and changes nothing in it.
func (s *survivor) read(ctx context.Context, configure RaftConfig) (err error) {
	// Several goroutines poll this context for each record. Run asks its own only between steps.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.state, s.logs, s.store = machine.NewState(), map[raftio.NodeInfo]*replicaLog{}, &storage.Summary{}
	if !datadir.HasStarted(s.dir) {
		return nil
	}
	if err := datadir.CheckStarted(s.dir, datadir.StartedParts...); err != nil {
		return err
	}
	s.store, err = storage.Summarize(filepath.Join(s.dir, "store"), catalog.MetaGroupID, s.state.Load)
	if err != nil {
		return err
	}
	if err := s.verifyLogs(ctx, configure(s.id, s.raftDir()).DeploymentID); err != nil {
		return err
	}
	s.latest, err = storage.LatestTablets(ctx, filepath.Join(s.dir, "store"))
	if err != nil {
		return err
	}
	shadow, err := os.MkdirTemp("", "skein-recover-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(shadow)) }()
	if err = shadowCopy(s.raftDir(), shadow); err == nil {
		err = WithLogs(configure(s.id, shadow), s.readLogs)
	}
	if err != nil {
		return fmt.Errorf("reading the Raft logs in %s through a copy in %s, which TMPDIR sets: %w", s.raftDir(), os.TempDir(), err)
	}
	s.heartbeats = s.state.Snapshot().Seen
	return nil
}

// verifyLogs refuses damaged logs, which a recovery would take for shorter ones.
func (s *survivor) verifyLogs(ctx context.Context, deployment uint64) error {
	logs, err := logcheck.Inspect(ctx, s.dir, deployment)
	if err != nil {
		return err
	}
	if err = logs.Err(); err == nil {
		err = logs.Compare(logcheck.AppliedIn(s.store))
	}
	if err != nil {
		return fmt.Errorf("%w; list node %d as lost, or run skein admin salvage first if it is the only survivor", err, s.id.Node)
	}
	return nil
}

// checkSalvaged refuses a salvaged directory unless it is the only survivor. Its logs would win every election, whatever
// they lack.
func (s *survivor) checkSalvaged(p *plan) error {
	salvaged, err := generation.Salvaged(generation.In(s.dir))
	otherSurvives := func(n metastore.NodeInfo) bool { return n.ID != s.id.Node && p.survives(n.ID) }
	if salvaged && (len(p.survivors) > 1 || slices.ContainsFunc(p.metadata.InUse(), otherSurvives)) {
		return fmt.Errorf("%s was salvaged, and can only be recovered alone; list either node %d or all others as lost", s.dir, s.id.Node)
	}
	return err
}

func (s *survivor) readLogs(db raftio.ILogDB) error {
	list, err := db.ListNodeInfo()
	if err != nil {
		return err
	}
	s.metaReplica = metagroup.StoredID(s.id.Node, list)
	for _, info := range list {
		if info.ShardID == catalog.MetaGroupID && info.ReplicaID != s.metaReplica {
			continue
		}
		l, err := readLog(db, info.ShardID, info.ReplicaID, func(index uint64, entry []byte) error {
			if info.ShardID != catalog.MetaGroupID || index <= s.store.Applied {
				return nil
			}
			return s.apply(entry)
		})
		if err != nil {
			return fmt.Errorf("group %d: %w", info.ShardID, err)
		}
		l.node, s.logs[info] = s.id.Node, l
	}
	return nil
}

// apply applies an entry of the meta group to the state in memory.
func (s *survivor) apply(entry []byte) error {
	command, err := machine.DecodeEntry(entry)
	if err == nil {
		_, err = s.state.Apply(command)
	}
	return err
}
