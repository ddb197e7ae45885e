package metastore

import (
	"slices"

	"skein/catalog"
)

// CmdRecover records the outcome of an offline recovery: Recover -> TableReply.
const CmdRecover = "recover"

// JobRecovery is the kind of the job record that a recovery leaves. It is done at once.
const JobRecovery JobKind = "recovery"

// Recover removes lost nodes, and describes the tablets whose Raft groups were changed
// offline. It takes effect once, however late it is repeated.
type Recover struct {
	RequestID string           `json:"request_id"` // without spaces
	Lost      []catalog.NodeID `json:"lost"`
	// Meta says that the meta group itself was recovered, so it may have lost entries.
	Meta     bool              `json:"meta,omitempty"`
	Tablets  []RecoveredTablet `json:"tablets,omitempty"`
	AtUnixMS int64             `json:"at_unix_ms"`
}

func (Recover) Command() string { return CmdRecover }

// RecoveredTablet gives a tablet the replicas that remain, or a new and empty one.
type RecoveredTablet struct {
	Tablet catalog.TabletID  `json:"tablet"`
	Keep   []catalog.Replica `json:"keep,omitempty"`
	// EmptyOn gets the new replica if none remains, provided that the tablet still has Generation.
	EmptyOn    catalog.NodeID `json:"empty_on,omitempty"`
	Generation uint64         `json:"generation,omitempty"`
}

// Involved lists the replicas in a tablet's descriptor, and both ends of its move.
func Involved(s *MetaSnapshot, tablet *catalog.Tablet) []catalog.Replica {
	list := slices.Clone(tablet.Replicas)
	move, _ := s.Move(tablet.ID)
	for _, r := range []catalog.Replica{move.Old, move.New} {
		if r.Node != 0 && !slices.Contains(list, r) {
			list = append(list, r)
		}
	}
	return list
}

// Interrupted lists the running splits and merges that have a replica on a lost node.
func Interrupted(s *MetaSnapshot, lost []catalog.NodeID) (list []Job) {
	for _, job := range s.Jobs {
		r, reshapes := job.Reshape()
		if !reshapes || job.State != JobRunning {
			continue
		}
		tablets := slices.Concat(r.Sources, r.Targets)
		if table, ok := s.Stored(job.Table); ok {
			for _, id := range job.Tablets {
				if tablet, ok := table.Tablet(id); ok {
					tablets = append(tablets, *tablet)
				}
			}
		}
		if slices.ContainsFunc(tablets, func(t catalog.Tablet) bool {
			return slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return slices.Contains(lost, r.Node) })
		}) {
			list = append(list, job)
		}
	}
	return list
}
