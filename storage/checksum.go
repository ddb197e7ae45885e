package storage

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
	"skein/storage/internal/rowsum"
)

// Checksum is the command that marks where replicas compare their rows. See [command.Checksum].
type Checksum = command.Checksum

// IsChecksum reports whether an encoded command is a Checksum.
func IsChecksum(encoded []byte) bool { return command.IsChecksum(encoded) }

// Pace receives the bytes that a long read has read since its last call. It may block, and its error ends the read.
type Pace = func(ctx context.Context, bytes int) error

// PinnedRows are the live rows of a tablet at one log index. Unlike a Snapshot they have no timestamp, so prepared
// transactions, seals and the horizon do not affect them.
type PinnedRows struct{ pin *Snapshot }

// PinRows pins the rows that a tablet has now. It neither reads nor waits. The caller must Release them.
func PinRows(t *Tablet) PinnedRows { return PinnedRows{&Snapshot{tablet: t, view: t.views.pin()}} }

// Applied is the log index of the rows.
func (p PinnedRows) Applied() uint64 { return p.pin.Applied() }

// Release unpins the rows. It is idempotent.
func (p PinnedRows) Release() { p.pin.Release() }

// Checksum returns the number of rows, and a checksum of their ids and of their values in the columns of table. It reads
// from disk, and holds one column of one segment at a time.
//
// Replicas at the same log index get the same result, unless a column of table has been dropped: each of them discards
// its values at another time. Deleted rows and commit timestamps do not count for the same reason. Of a cold span only the ids
// count, because the replicas share its values.
func (p PinnedRows) Checksum(ctx context.Context, table *catalog.Table, pace Pace) (rows, checksum uint64, err error) {
	t, sum := p.pin.tablet, rowsum.New(len(table.Columns)+1)
	defaults := t.store.defaultsOf(table)
	r := t.store.reader(table, p.pin.view).WithDefaults(func(column int) *columnar.Vector { return defaults.values[column] })
	for _, seg := range p.pin.view.manifest {
		if seg.LiveRows() == 0 {
			continue
		}
		ids, err := seg.ReadIDs(r, nil, 0, seg.Meta.Rows)
		if err != nil {
			return 0, 0, cmp.Or(t.Err(), err)
		}
		live := livePositions(seg)
		rows += uint64(len(live))
		sum.Add(len(table.Columns), &columnar.Vector{Type: catalog.BigInt, Len: len(ids), Data: columnar.Bytes(ids)}, live, ids)
		if spans := p.pin.view.spans; len(spans.cold) > 0 {
			live = slices.DeleteFunc(live, func(row int32) bool { return spans.isCold(uint64(ids[row])) })
		}
		if len(live) == 0 {
			if err := pace(ctx, len(ids)); err != nil {
				return 0, 0, err
			}
			continue
		}
		for c := range table.Columns {
			cost := len(live) // A constant column takes time without taking bytes.
			if at := seg.Meta.ColumnIndex(table.ColumnID(c)); at >= 0 {
				cost = max(cost, seg.Meta.Columns[at].Weight(catalog.PhysicalType(table.Columns[c].Type), seg.Meta.Rows))
			} else if !defaults.known(c) {
				return 0, 0, fmt.Errorf("the default of column %q of %s cannot be evaluated", table.Columns[c].Name, table.QualifiedName())
			}
			values, err := r.DecodeColumn(seg.ID, seg.Meta, c)
			if err != nil {
				return 0, 0, cmp.Or(t.Err(), err) // The data of a stopped tablet may be gone.
			}
			sum.Add(c, values, live, ids)
			if err := pace(ctx, cost); err != nil {
				return 0, 0, err
			}
		}
	}
	return rows, sum.Value(), t.Err()
}

// livePositions lists the rows of a segment that are not in its delete bitmap.
func livePositions(seg *manifest.Entry) []int32 {
	visible, n := new(manifest.Selector).Visible(seg, math.MaxUint64, 0, seg.Meta.Rows)
	live := make([]int32, 0, n)
	for row := range int32(seg.Meta.Rows) {
		if visible == nil || visible[row>>6]&(1<<(row&63)) != 0 {
			live = append(live, row)
		}
	}
	return live
}
