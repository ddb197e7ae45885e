package worker

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/metastore"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage"
)

// patchWrite is a write that receives only the row ids and the changed columns of updated rows. It stages a patch for
// each segment whose unchanged columns are worth sharing. For the other rows, it reads the unchanged columns from the
// local replica and stages whole rows.
type patchWrite struct {
	*write
	builder  *storage.PatchBuilder
	release  func()
	hasSpace bool // see haveRoom
}

// changedColumns returns the ordinals of the columns that an upload changes, and the schema of its stream.
func changedColumns(header *pb.WriteHeader, table *catalog.Table) (changed []int, _ *arrow.Schema, _ error) {
	fields, all := rowIDSchema().Fields(), table.ArrowSchema()
	for _, c := range header.GetChangedColumns() {
		at := int(c)
		if at >= len(table.Columns) || slices.Contains(changed, at) || slices.Contains(table.PrimaryKey, at) ||
			slices.Contains(table.Partitioning.Columns, at) || header.GetAutoCommit() || header.GetDeletes() {
			return nil, nil, sqlstate.New(sqlstate.ProtocolViolation, "this write cannot change column %d of table %s alone", at, table.QualifiedName())
		}
		changed, fields = append(changed, at), append(fields, all.Field(at))
	}
	return changed, arrow.NewSchema(fields, nil), nil
}

// patching starts a patchWrite. The caller calls its release after finish or fail.
func (w *write) patching(changed []int, replicas replicaCounts) (*patchWrite, error) {
	// The scan may have read the rows on a replica that is ahead of this one.
	if node, ok := w.service.node.(interface {
		ReadIndex(context.Context, catalog.TabletID) error
	}); ok {
		if err := node.ReadIndex(w.ctx, w.tablet); err != nil {
			return nil, toWireError(err)
		}
	}
	tablet, _ := w.service.node.Tablet(w.tablet)
	local, ok := tablet.(realTablet)
	if !ok {
		return nil, w.errUnreadable(errors.New("the worker has no replica"))
	}
	defaults := make([]*columnar.Vector, len(w.table.Columns))
	for c := range defaults {
		var err error
		defaults[c], err = defaultOf(w.ctx, &w.table.Columns[c])
		if err != nil {
			return nil, err
		}
	}
	builder, release, err := local.BuildPatches(w.table, changed, func(c int) *columnar.Vector { return defaults[c] })
	if err != nil {
		return nil, w.errUnreadable(err)
	}
	placed, _ := w.table.Tablet(w.tablet)
	return &patchWrite{w, builder, release, replicas.haveRoom(w.service.node.Metadata().Space, placed, int64(local.LocalBytes()))}, nil
}

// replicaCounts is the number of a table's replicas on each worker.
type replicaCounts map[catalog.NodeID]int64

func countReplicas(table *catalog.Table) replicaCounts {
	counts := replicaCounts{}
	for _, t := range table.Tablets {
		for _, r := range t.Replicas {
			counts[r.Node]++
		}
	}
	return counts
}

// haveRoom reports whether each worker of a tablet has space for a second copy of its replicas of the table, assuming
// that each has the given size. A replica that must re-encode a patch writes much more than the log entry's size, so
// without this check the disks could fill before any worker refuses rows.
func (c replicaCounts) haveRoom(spaces map[catalog.NodeID]metastore.NodeSpace, tablet *catalog.Tablet, bytes int64) bool {
	return !slices.ContainsFunc(tablet.Replicas, func(r catalog.Replica) bool {
		space := spaces[r.Node]
		return space.Total > 0 && space.Room < c[r.Node]*bytes
	})
}

// errUnreadable makes the gateway retry with whole rows, which need no local replica. They need the bucket too, so its
// errors stay as they are.
func (w *write) errUnreadable(cause error) error {
	if storage.IsBucketError(cause) {
		return cause
	}
	return flightproto.WithReason(flightproto.TabletMoved,
		sqlstate.New(sqlstate.SerializationFailure, "reading the updated rows of tablet %d: %v", w.tablet, cause).WithHint("Run the statement again."))
}

// add takes a dense batch of the stream.
func (w *patchWrite) add(batch *columnar.Batch) error {
	ids, err := batch.Cols[0].Flatten()
	if err != nil {
		return err
	}
	pieces, err := w.builder.Add(columnar.Values[uint64](ids)[:batch.Len], batch.Cols[1:])
	if err != nil {
		return err
	}
	if most := w.service.share(1); w.builder.Bytes() > most {
		pieces = append(pieces, w.builder.Shrink(most*3/4)...)
	}
	return w.stagePieces(pieces)
}

// end stages the pieces that are left.
func (w *patchWrite) end() error { return w.stagePieces(w.builder.Shrink(0)) }

func (w *patchWrite) stagePieces(pieces []*storage.PatchPiece) error {
	for _, piece := range pieces {
		if w.ctx.Err() != nil {
			return w.cause()
		}
		stage := w.stageWhole
		// Whole rows fill their segments, so they need fewer of them.
		if w.hasSpace && w.segments < rowid.MaxSegments/2 && piece.WorthSharing() {
			stage = w.stagePatch
		}
		if err := stage(piece); err != nil {
			return err
		}
	}
	return nil
}

func (w *patchWrite) stagePatch(piece *storage.PatchPiece) error {
	w.total += uint64(piece.Len())
	w.service.sharedRows.Add(uint64(piece.Len()))
	return w.startSegment(piece.Bytes(), func(seq uint32) error {
		var description []byte
		columns, err := w.service.encoders.Run(w.ctx, w.user, seq, func() (columns *storage.Segment, err error) {
			columns, description, err = piece.Encode()
			return columns, err
		})
		if err != nil {
			return err
		}
		return w.stage(seq, columns, description)
	})
}

func (w *patchWrite) stageWhole(piece *storage.PatchPiece) error {
	w.service.copiedRows.Add(uint64(piece.Len()))
	var failed error
	err := piece.WholeRows(func(rows *columnar.Batch) error {
		if failed = w.write.add(rows); failed == nil && w.bytes >= w.service.share(1) {
			failed = w.flush()
		}
		return failed
	})
	if err == nil || failed != nil || sqlstate.CodeOf(err) == sqlstate.ProtocolViolation {
		return err
	}
	if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		w.service.node.ReportDamage(w.tablet, err)
	}
	return w.errUnreadable(err)
}
