package salvage

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/groupcommit"
	"skein/consensus/internal/recovery"
	"skein/consensus/internal/transport"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// emptyLog describes a log that has only a snapshot at the store's applied index.
type emptyLog struct {
	replica uint64
	members map[uint64]string // the nodes' Raft names by replica id
	// founders are the members in the bootstrap record, or nil for a replica that has joined.
	founders map[uint64]string
}

// resetLogs is the salvage that keeps only the store.
func (s *salvage) resetLogs(ctx context.Context) error {
	s.logsReset, s.lost = true, nil
	if err := errors.Join(os.RemoveAll(s.newLogs()), s.saveStore(ctx, storage.SalvageOptions{Latest: true})); err != nil {
		return err
	}
	applied := s.applied()
	if applied[catalog.MetaGroupID] == 0 {
		return sqlstate.New(sqlstate.DataCorrupted, "neither the store nor the Raft logs in %s have a whole catalog", s.from).
			WithHint("Restore a backup into a new directory.")
	}
	book := transport.NewAddressBook(cmp.Or(s.id.Space, transport.Space(s.id.Cluster, s.id.ClusterID)))
	logs := s.tabletLogs(book)
	logs[catalog.MetaGroupID] = s.metaLog(book)
	for _, id := range s.lost {
		applied[uint64(id)] = 1 // The log then says that it cannot rebuild the tablet, which a later salvage must know.
	}
	// Gateways and the metadata ignore a leader whose term is lower than one that they know. The former terms are lost, but
	// no group has had an election in every second since 1970.
	term := uint64(time.Now().Unix())
	return recovery.WithLogs(s.configure(s.id, s.newLogs()), func(db raftio.ILogDB) error {
		for group, log := range logs {
			if err := errors.Join(context.Cause(ctx), log.write(db, group, term, applied[group])); err != nil {
				return err
			}
		}
		return nil
	})
}

// tabletLogs returns the logs of the local tablets by group, and lists the tablets that the store has lost.
func (s *salvage) tabletLogs(book *transport.AddressBook) map[uint64]emptyLog {
	logs := map[uint64]emptyLog{}
	// A tablet that the catalog no longer has needs a log too, by which the next start finds and deletes it.
	alone := map[uint64]string{1: book.Target(s.id.Node)}
	for id := range s.store.TabletApplied {
		logs[uint64(id)] = emptyLog{1, alone, alone}
	}
	metastore.EachTable(s.metadata, func(table *catalog.Table) {
		for i := range table.Tablets {
			tablet := s.metadata.Running(&table.Tablets[i])
			own := metastore.ReplicaOn(tablet, s.id.Node)
			if own.ID == 0 {
				continue
			}
			members := map[uint64]string{}
			for _, replica := range tablet.Replicas {
				members[replica.ID] = book.Target(replica.Node)
			}
			logs[uint64(tablet.ID)] = emptyLog{own.ID, members, members}
			if !s.store.Whole(tablet.ID) {
				s.lost = append(s.lost, tablet.ID)
			}
		}
	})
	return logs
}

// metaLog makes every node a voter. If there are others, a recovery must remove them before this node runs.
func (s *salvage) metaLog(book *transport.AddressBook) emptyLog {
	own := uint64(s.id.Node)
	log := emptyLog{replica: own, members: map[uint64]string{own: book.Target(s.id.Node)}}
	for _, node := range s.metadata.InUse() {
		log.members[uint64(node.ID)] = book.Target(node.ID)
	}
	switch {
	case s.id.Joined:
	case len(s.id.Nodes) == 0: // The first identity format lists no founders.
		log.founders = log.members
	default:
		log.founders = map[uint64]string{}
		for _, node := range s.id.Nodes {
			log.founders[uint64(node.ID)] = book.Target(node.ID)
		}
	}
	return log
}

func (l emptyLog) write(db raftio.ILogDB, group, term, applied uint64) error {
	bootstrap := raftpb.NewBootstrapInfo(l.founders == nil, raftpb.OnDiskStateMachine, l.founders)
	if err := db.SaveBootstrapInfo(group, l.replica, bootstrap); err != nil {
		return err
	}
	index := max(applied, 1) // The index 0 stands for no snapshot.
	return db.SaveRaftState([]raftpb.Update{{
		ShardID: group, ReplicaID: l.replica, State: raftpb.State{Term: term, Vote: l.replica, Commit: index},
		Snapshot: raftpb.Snapshot{
			ShardID: group, Index: index, Term: term, OnDiskIndex: applied, Dummy: true, Type: raftpb.OnDiskStateMachine,
			Membership: raftpb.Membership{ConfigChangeId: index, Addresses: l.members},
		},
	}}, group%groupcommit.Stores+1)
}
