package machine

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
	"skein/internal/metastore/cataloglog"
	"skein/internal/metastore/definitions"
	"skein/internal/metastore/jobs"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/recordset"
	"skein/internal/metastore/sessionrecord"
	"skein/internal/metastore/sweepstate"
	"skein/internal/metastore/tableset"
)

// The kinds of records that this package writes itself.
var (
	recordCounters = journal.Reserve('c')
	recordAnswer   = journal.Reserve('r')
	recordKeyring  = journal.Reserve('k')
	recordSettings = journal.Reserve('s')
	recordOutcome  = journal.Reserve('a')
	recordCommit   = journal.Reserve('b')
	recordDropped  = journal.Reserve('y')
	// recordFormat keeps a release that would ignore the fields of a later format from opening the state.
	recordFormat = journal.Reserve('z')
)

// The kinds of records of the packages membership and jobs.
var (
	nodeRecords = []byte{
		membership.ClusterRecord, membership.NodeRecord, membership.HeartbeatRecord, membership.ReportRecord, membership.SpaceRecord,
		membership.TokensRecord, membership.VersionRecord, membership.GatewaysRecord, membership.SizeRecord,
	}
	jobRecords = []byte{jobs.JobRecord, jobs.MoveRecord, jobs.RepairRecord}
)

func init() {
	for _, kind := range slices.Concat(nodeRecords, jobRecords) {
		journal.Reserve(kind)
	}
}

// State is the metadata in memory. Its methods implement the commands that span
// several of its parts. It is not safe for concurrent use.
type State struct {
	*journal.Journal
	// Advisory is in no snapshot, because it changes with every lock.
	Advisory *advisory.Table
	// Sessions is in no snapshot either.
	Sessions *sessionrecord.Table
	// CatalogLog has only its chains in a snapshot.
	CatalogLog *cataloglog.Log

	defs   *definitions.Set
	tables *tableset.Set // that of defs
	nodes  *membership.Set
	jobs   *jobs.Set

	keys     []catalog.SigningKey // oldest first
	settings map[string]string    // those that were set

	outcomes []outcome               // of transactions, oldest first
	commits  map[string]storedCommit // by transaction

	dropped     *recordset.Set[catalog.TableID, *metastore.DroppedTable]
	droppedList recordset.List[catalog.TableID, *metastore.DroppedTable, *metastore.DroppedTable]

	stamps    *recordset.Set[uint64, metastore.Stamp]
	stampList recordset.List[uint64, metastore.Stamp, metastore.Stamp]

	marks []numberedMark // of backups, oldest first
	sweep sweepstate.State

	answers map[string]answerRecord // by request id
	order   []string                // request ids in log order

	drafts draftCache
	// aligned is how far alignStates has followed the tables.
	aligned tableset.Cursor
	// asserted is how far assertCommand has.
	asserted tableset.Cursor

	lateNumerics definitions.LateNumerics
}

// NewState returns the state of a new cluster.
func NewState() *State {
	j := journal.New()
	s := &State{
		Journal:  j,
		Advisory: advisory.NewTable(j),
		Sessions: sessionrecord.NewTable(j),
		nodes:    membership.NewSet(nodeJournal{j}),
		answers:  map[string]answerRecord{},
		commits:  map[string]storedCommit{},
		dropped:  recordset.New[catalog.TableID](nodesOf),
		stamps:   recordset.New[uint64, metastore.Stamp](nil),
	}
	s.jobs, s.defs = jobs.NewSet(jobHost{s}), definitions.NewSet(j, catalogHost{s})
	s.tables = s.defs.Tables()
	s.CatalogLog = cataloglog.New(j, func() *metastore.MetaSnapshot { return loggedCatalog(s) })
	return s
}

// Load restores one persisted record. Records must be loaded in key order.
func (s *State) Load(key, value []byte) error {
	if len(key) != 9 {
		return fmt.Errorf("meta record key of %d bytes", len(key))
	}
	number := binary.BigEndian.Uint64(key[1:])
	var err error
	switch key[0] {
	case recordCounters:
		err = json.Unmarshal(value, &s.Counters)
	case recordFormat:
		if number > metaFormat5 {
			err = fmt.Errorf("this release reads formats up to %d", metaFormat5)
		}
	case recordSession:
		err = s.Sessions.Load(value)
	case recordAdvisory:
		err = s.Advisory.Load(value)
	case cataloglog.HeadRecord, cataloglog.EntryRecord:
		err = s.CatalogLog.Load(key[0], value)
	case recordStamp:
		err = loadStamp(s, value)
	case recordBackupMark:
		err = loadMark(s, number, value)
	case recordSweep:
		err = json.Unmarshal(value, &s.sweep)
	case recordKeyring:
		err = json.Unmarshal(value, &s.keys)
	case recordSettings:
		err = json.Unmarshal(value, &s.settings)
	case recordOutcome:
		var o outcome
		if err = json.Unmarshal(value, &o); err == nil {
			s.outcomes = append(s.outcomes, o)
		}
	case recordCommit:
		var c storedCommit
		if err = json.Unmarshal(value, &c); err == nil {
			s.commits[c.Txn] = c
		}
	case recordDropped:
		d := &metastore.DroppedTable{}
		if err = json.Unmarshal(value, d); err == nil && d.Table == nil {
			err = fmt.Errorf("record does not hold table %d", number)
		}
		if err == nil {
			s.dropped.Put(d.Table.ID, d)
		}
	case recordAnswer:
		var a answerRecord
		if err = json.Unmarshal(value, &a); err == nil {
			s.answers[a.RequestID] = a
			s.order = append(s.order, a.RequestID)
		}
	default:
		err = s.loadPart(key[0], number, value)
	}
	if err != nil {
		return fmt.Errorf("reading meta record %c%d: %w", key[0], number, err)
	}
	return nil
}

// loadPart restores a record of the nodes, the jobs or the catalog.
func (s *State) loadPart(kind byte, number uint64, value []byte) error {
	switch {
	case slices.Contains(nodeRecords, kind):
		return s.nodes.Load(kind, value)
	case slices.Contains(jobRecords, kind):
		return s.jobs.Load(kind, value)
	}
	if known, err := s.defs.Load(kind, number, value); known {
		return err
	}
	return fmt.Errorf("unknown kind %q", kind)
}

// Snapshot returns an immutable view of the state. It shares the table descriptors, which the state replaces and never
// modifies. A list of the catalog that has not changed since the last snapshot is the same slice.
func (s *State) Snapshot() *metastore.MetaSnapshot {
	c := &s.Counters
	snap := &metastore.MetaSnapshot{
		Version: c.Version, Timestamp: c.Timestamp, LastBackupUnixMS: c.LastBackup, TotalsReset: c.TotalsReset,
		HistoryBegan: c.HistoryBegan, NamesKnownFrom: c.NamesKnownFrom, BackupBegun: len(s.marks) > 0,
		ClusterID: s.nodes.ClusterID(), Compatibility: s.nodes.Version(), Nodes: s.nodes.List(), Gateways: s.nodes.Gateways(), SetSize: s.nodes.Size(),
		Tokens: s.nodes.Tokens(), Seen: s.nodes.Heartbeats(), Reports: s.nodes.Reports(), Space: s.nodes.Space(),
		Jobs: s.jobs.List(), Moves: s.jobs.Moves(), Repairs: s.jobs.Repairs(),
		Keys: s.keys, Settings: s.settings, CommitRecords: s.commitList(), Chains: s.CatalogLog.Chains(), Sweep: s.sweep,
		Dropped: s.droppedList.Of(s.dropped, func(d *metastore.DroppedTable) catalog.TableID { return d.Table.ID }, recordset.Itself),
		Stamps:  s.stampList.Of(s.stamps, func(stamp metastore.Stamp) uint64 { return stamp.ID }, recordset.Itself),
	}
	s.defs.Snapshot(snap)
	return snap
}
