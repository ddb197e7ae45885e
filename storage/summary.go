package storage

import (
	"context"
	"errors"
	"os"
	"strings"

	"skein/catalog"
	"skein/sqlstate"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/records"
	"skein/storage/internal/segment"
)

// Summary is what the store of a stopped node will hold at its next start.
type Summary struct {
	Applied uint64 // log index of the record group that was read
	Tablets map[catalog.TabletID]TabletSummary
}

// TabletSummary describes a replica as of the log entry Applied.
type TabletSummary struct {
	Applied    uint64
	Rows       uint64
	LastCommit uint64 // timestamp, 0 for none
	Prepared   int    // transactions without an outcome
	Err        error  // why the replica cannot be read
}

// Summarize reads a stopped node's store without changing it. It passes the records of one
// group to visit, in key order. Unlike Check, it does not read rows. Error 55006 says that
// a node uses the store, and XX001 that its files are damaged.
func Summarize(dir string, group uint64, visit func(key, value []byte) error) (*Summary, error) {
	summary := &Summary{Tablets: map[catalog.TabletID]TabletSummary{}}
	report, err := inspect(dir, func(c *checker, spaces []*kv.Space) error {
		for _, sp := range spaces {
			switch {
			case sp.Kind() == kv.TabletSpace:
				summary.Tablets[catalog.TabletID(sp.ID())] = c.summarize(sp)
			case sp.Kind() == kv.RecordSpace && sp.ID() == group:
				var err error
				summary.Applied, err = records.Inspect(c.txn, sp, func(key, value []byte, err error) error {
					if err != nil {
						return err
					}
					return visit(key, value)
				})
				if err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		return nil, disk.WrapError(err, "reading the store in %s", dir)
	}
	if len(report.Problems) > 0 {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "the store in %s is damaged: %s", dir, strings.Join(report.Problems, "; "))
	}
	return summary, nil
}

// LatestTablets describes the tablets of a stopped node at the latest whole version of its store. After a crash, that is
// ahead of what Summarize describes, and the next start gets there by replaying the Raft logs.
func LatestTablets(ctx context.Context, dir string) (tablets map[catalog.TabletID]TabletSummary, err error) {
	defer func() { err = disk.WrapError(err, "reading the store in %s", dir) }()
	found, err := disk.Inspect(dir)
	if err != nil {
		return nil, err
	}
	view, err := os.MkdirTemp("", "skein-check-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(view)) }()
	remains, err := found.Salvage(ctx, view, true)
	if err != nil {
		return nil, err
	}
	c := &checker{report: new(CheckReport)}
	if err := c.open(view); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	version, _, err := c.store.db.Consistent(ctx, remains)
	if err != nil {
		return nil, err
	}
	tablets = map[catalog.TabletID]TabletSummary{}
	for _, sp := range c.begin(version) {
		if sp.Kind() == kv.TabletSpace {
			tablets[catalog.TabletID(sp.ID())] = c.summarize(sp)
		}
	}
	return tablets, nil
}

func (c *checker) summarize(sp *kv.Space) TabletSummary {
	st, err := readState(c.txn, sp)
	if err == nil {
		err = st.loadSegments(c.txn, catalog.TabletID(sp.ID()), nil, func(*segment.Meta) error { return nil })
	}
	if err != nil {
		return TabletSummary{Err: err}
	}
	s := TabletSummary{Applied: st.replicated.counters.applied, Rows: st.replicated.rows, LastCommit: st.replicated.counters.lastTS}
	for _, tx := range st.replicated.txns {
		if tx.prepared {
			s.Prepared++
		}
	}
	return s
}
