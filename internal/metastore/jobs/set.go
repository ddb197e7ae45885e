package jobs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore/recordset"
	"skein/sqlstate"
)

// The kinds of records that a Set writes.
const (
	JobRecord    = 'j'
	MoveRecord   = 'v'
	RepairRecord = 'x'
)

// Host is the rest of the metadata, as far as jobs need it.
type Host interface {
	// Write stores a record.
	Write(kind byte, number uint64, value any)
	// Erase deletes a record.
	Erase(kind byte, number uint64)
	// NewVersion raises the metadata version.
	NewVersion()
	// Progress announces a change that only workers wait for.
	Progress()
	// NewJobID returns an unused job id.
	NewJobID() uint64
	// NewReplicaID returns an unused replica id.
	NewReplicaID() uint64

	// FindTablet returns a tablet's table and its position there, or nil.
	FindTablet(catalog.TabletID) (*catalog.Table, int)
	// ReplaceReplica changes a tablet's replicas and returns the new table. An old id of 0
	// only adds, and a zero replica only removes.
	ReplaceReplica(tablet catalog.TabletID, old uint64, replica catalog.Replica) *catalog.Table
	// BeginReshape gives a claimed split or merge new targets. It leaves other jobs alone.
	BeginReshape(*Job) *sqlstate.Error
	// MayHost fails if a node may not be given replicas.
	MayHost(catalog.NodeID, catalog.TabletID) *sqlstate.Error
}

// Result is what a command answers. Either field may be nil.
type Result struct {
	Table *catalog.Table
	Job   *Job
}

// Set holds the jobs, the replica moves and the repairs.
type Set struct {
	host    Host
	byID    *recordset.Set[uint64, *Job]
	shown   recordset.List[uint64, *Job, Job]
	moves   map[catalog.TabletID]Move
	repairs map[catalog.TabletID]Repair
}

// NewSet returns a Set without jobs.
func NewSet(host Host) *Set {
	return &Set{host: host, byID: recordset.New[uint64](jobTerms), moves: map[catalog.TabletID]Move{}, repairs: map[catalog.TabletID]Repair{}}
}

// Clone returns an independent copy that works on another host.
func (s *Set) Clone(host Host) *Set {
	return &Set{host: host, byID: s.byID.Clone(), moves: maps.Clone(s.moves), repairs: maps.Clone(s.repairs)}
}

// Load restores a record that a Set has written.
func (s *Set) Load(kind byte, value []byte) (err error) {
	switch kind {
	case JobRecord:
		var j Job
		if err = json.Unmarshal(value, &j); err == nil {
			s.byID.Put(j.ID, &j)
		}
	case MoveRecord:
		var m Move
		if err = json.Unmarshal(value, &m); err == nil {
			s.moves[m.Tablet] = m
		}
	case RepairRecord:
		var r Repair
		if err = json.Unmarshal(value, &r); err == nil {
			s.repairs[r.Tablet] = r
		}
	default:
		err = fmt.Errorf("unknown kind %q", kind)
	}
	return err
}

// List returns the running jobs and the newest finished ones, by id. The caller must not modify the slice.
func (s *Set) List() []Job {
	return s.shown.Of(s.byID, func(j Job) uint64 { return j.ID }, recordset.Pointee)
}

// Repairs returns the repairs by tablet.
func (s *Set) Repairs() []Repair {
	return slices.SortedFunc(maps.Values(s.repairs), func(a, b Repair) int { return cmp.Compare(a.Tablet, b.Tablet) })
}

// onTablets finds all jobs but those of expiry, of which every table may have one.
var onTablets = recordset.Term{Field: 1}

func onTable(id catalog.TableID) recordset.Term { return recordset.Term{Number: uint64(id)} }

func jobTerms(j *Job) []recordset.Term {
	if j.Kind == JobExpiry {
		return []recordset.Term{onTable(j.Table)}
	}
	return []recordset.Term{onTable(j.Table), onTablets}
}

// get returns a copy of a job.
func (s *Set) get(id uint64) (Job, bool) {
	if j := s.byID.Get(id); j != nil {
		return *j, true
	}
	return Job{}, false
}
