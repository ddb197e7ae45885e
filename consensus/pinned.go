package consensus

import (
	"context"
	"errors"
	"fmt"

	"skein/catalog"
	"skein/consensus/internal/checker"
	"skein/consensus/internal/ledger"
	"skein/internal/metastore/machine"
	"skein/internal/proto/consistency"
	"skein/sqlstate"
	"skein/storage"
)

// pinnedTablet is the checker.Pinned of a tablet's replica.
type pinnedTablet struct {
	storage.PinnedRows
	replica *replica
}

// Sum takes the definition from the metadata, where the coordinator can verify it.
func (p pinnedTablet) Sum(ctx context.Context, pace storage.Pace) (state consistency.State, err error) {
	r := p.replica
	table := r.host.localMetadata().TableOf(r.tabletID)
	if table == nil {
		return state, fmt.Errorf("tablet %d: %w", r.tabletID, ErrTabletNotHere)
	}
	state.Index, state.TableVersion = p.Applied(), table.Version
	state.Rows, state.Checksum, err = p.Checksum(ctx, table, pace) // The store verifies and reports any damage.
	if storage.IsBucketError(err) && sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		// To the coordinator, that SQLSTATE would say that this replica is corrupt.
		err = sqlstate.New(sqlstate.IOError, "the cold rows cannot be compared: %v", err)
	}
	return state, err
}

// pinnedMeta is the checker.Pinned of a replica of the meta group.
type pinnedMeta struct {
	*storage.RecordsSnapshot
	host *Host
}

func (m *metaSM) pin() (checker.Pinned, error) {
	if err := m.group().err(); err != nil {
		return nil, err
	}
	records, err := m.records.PrepareSnapshot()
	return pinnedMeta{records, m.host}, err
}

// Sum reads every record from disk, so it also finds the damage that would keep the node from starting again.
func (p pinnedMeta) Sum(ctx context.Context, pace storage.Pace) (consistency.State, error) {
	var sum machine.RecordSum
	err := p.Scan(func(key, value []byte) error { return errors.Join(sum.Add(key, value), pace(ctx, len(value))) })
	var damage string
	if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		damage = err.Error()
		p.host.log.Error("the stored records of the meta group are damaged", "error", err)
	} else if err != nil {
		return consistency.State{}, err
	}
	p.host.ledger.Update(catalog.MetaGroupID, uint64(p.host.cfg.NodeID), func(record *ledger.Record) { record.Damage = damage })
	return consistency.State{Index: p.Applied(), Rows: sum.Records, Checksum: sum.Value}, err
}
