package definitions

import (
	"encoding/json"
	"maps"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/recordset"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// Host is the rest of the metadata, as far as the catalog needs it.
type Host interface {
	// Placement chooses the nodes of tablets.
	Placement() Placement
	// Compatibility returns the cluster's version.
	Compatibility() compat.Cluster
	// HistoryRetention returns how long the history of a table lasts.
	HistoryRetention(*catalog.Table) time.Duration
	// Archived reports whether an archive follows the cluster. No HistoryRetention is 0 then.
	Archived() bool
	// SetSetting changes a setting of the cluster.
	SetSetting(*metastore.SetSetting) metastore.Answer
	// RetireTablets ends the jobs that a table does not need once it is retired.
	RetireTablets(catalog.TableID)
	// ReleaseTablets ends all work on the tablets of a table whose record is about to be removed.
	ReleaseTablets(catalog.TableID)
	// Fork returns a copy of the Set in which commands affect nothing else. Its clock is 0.
	Fork() *Set
}

// Placement is the part of a membership.Set that places tablets. It changes no state.
type Placement interface {
	Placer(load membership.Load, unreachable ...catalog.NodeID) *membership.Placer
	PlaceTable(p *membership.Placer, t, peer *catalog.Table) [][]catalog.NodeID
	AllReplicas(current int) (int, *sqlstate.Error)
	MayGrow(t *catalog.Table, replicas int) *sqlstate.Error
	CheckBucket() *sqlstate.Error
}

// Set is the catalog. Its methods are the operations that span all kinds of object. It is not safe for
// concurrent use.
type Set struct {
	*journal.Journal
	host Host

	tables  *tableset.Set
	history *History
	roles   *roleSet
	leases  *leaseSet

	kinds []kind // by kindID
	// These are among kinds. Their commands call on each other.
	schemas   *schemaSet
	sequences *sequenceSet
	objects   *objectSet

	// refusedWithClock is the rejection that a change without a clock would have met with one. TryChanges reads it from
	// its fork, which has no clock.
	refusedWithClock *sqlstate.Error
}

// NewSet returns the catalog of a new cluster.
func NewSet(j *journal.Journal, host Host) *Set {
	s := &Set{
		Journal: j, host: host, tables: tableset.New(j, host.Compatibility),
		roles:  &roleSet{Journal: j, host: host, users: recordset.New[string, metastore.User](nil)},
		leases: &leaseSet{byGateway: map[string]metastore.GatewayLease{}},
	}
	s.history = &History{Journal: j, host: host, tables: s.tables}
	for id := range kindID(len(kinds)) {
		s.kinds = append(s.kinds, kinds[id](s))
	}
	return s.linked()
}

// Clone returns an independent copy that works on another journal and host.
func (s *Set) Clone(j *journal.Journal, host Host) *Set {
	c := &Set{
		Journal: j, host: host, tables: s.tables.Clone(j),
		roles:  &roleSet{Journal: j, host: host, users: s.roles.users.Clone(), policy: s.roles.policy, ended: s.roles.ended},
		leases: &leaseSet{byGateway: maps.Clone(s.leases.byGateway)},
	}
	c.history = &History{Journal: j, host: host, tables: c.tables, joins: s.history.joins}
	for _, k := range s.kinds {
		c.kinds = append(c.kinds, k.clone(c))
	}
	return c.linked()
}

func (s *Set) linked() *Set {
	s.schemas, s.sequences, s.objects = s.kinds[schemaKind].(*schemaSet), s.kinds[sequenceKind].(*sequenceSet), s.kinds[objectKind].(*objectSet)
	return s
}

// Tables returns the records of the tables, in which the host changes tablets.
func (s *Set) Tables() *tableset.Set { return s.tables }

// History returns the manager of the retired tables and the former definitions.
func (s *Set) History() *History { return s.history }

// Load restores a record, and reports whether a Set has written it.
func (s *Set) Load(record byte, number uint64, value []byte) (known bool, err error) {
	for _, p := range s.stores() {
		if known, err = p.load(record, number, value); known {
			break
		}
	}
	return known, err
}

// Snapshot adds the catalog to a snapshot that is not shared yet.
func (s *Set) Snapshot(snap *metastore.MetaSnapshot) {
	for _, p := range s.stores() {
		p.snapshot(snap)
	}
}

func (s *Set) stores() []store {
	all := []store{s.history, s.roles, s.leases}
	for _, k := range s.kinds {
		all = append(all, k)
	}
	return all
}

// store is a part of the Set that has records of its own.
type store interface {
	// load restores a record, and reports whether it is one of this store.
	load(record byte, number uint64, value []byte) (known bool, err error)
	// snapshot fills the store's fields of a snapshot. What it shares with them is never modified.
	snapshot(*metastore.MetaSnapshot)
}

// decode passes a record's value to keep, unless it is malformed.
func decode[T any](value []byte, keep func(T)) error {
	var decoded T
	err := json.Unmarshal(value, &decoded)
	if err == nil {
		keep(decoded)
	}
	return err
}
