package txn

import (
	"bytes"
	"math"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/internal/base/batchsize"
)

// TakenRowID stands for the id of a row from TakeBuffered. A delete of it has no further effect.
const TakenRowID = math.MaxInt64

// takenRow is a row that the running statement has removed from the buffer of an earlier level.
type takenRow struct {
	level int // of the removal
	from  *tableWrites
	row   *tableWrites // its bytes stay reserved
}

// TakeBuffered removes the buffered row with a primary key, and returns it. An UPDATE or DELETE can thus change the row
// without staging it. The caller runs inside Write, which puts the row back if the statement fails.
//
// TakeBuffered returns nil if the row is not in a small buffer, or if a savepoint could bring it back.
func (s *WriteSet) TakeBuffered(table *catalog.Table, key []byte) (*columnar.Batch, error) {
	all, err := s.inAnyLayout(table)
	if len(all) == 0 || s.taken != nil {
		return nil, err
	}
	layer, top := all[len(all)-1], len(s.levels)-1
	if _, has := layer.keys[string(key)]; !has || layer.level == top || layer.level < top-s.running ||
		layer.rows > batchsize.SentRows || batchesBytes(layer.buffer) > sentBytes || table.Draft {
		return nil, nil
	}
	rows, err := batchutil.Concat(layer.buffer)
	if err != nil {
		return nil, err
	}
	found, others := *rows, *rows
	keyColumns := constraint.Columns(rows, table.PrimaryKey)
	var own []byte
	for at := range rows.Len {
		if own = catalog.AppendKey(own[:0], keyColumns, at); bytes.Equal(own, key) {
			found.Sel = append(found.Sel, int32(at))
		} else {
			others.Sel = append(others.Sel, int32(at))
		}
	}
	row := found.Clone()
	size := min(layer.bytes, batchutil.RowWidth(row.Cols...))
	s.taken = &takenRow{top, layer, &tableWrites{buffer: []*columnar.Batch{row}, keys: map[string]struct{}{string(key): {}}, rows: 1, bytes: size}}
	layer.buffer, layer.rows, layer.bytes = nil, layer.rows-1, layer.bytes-size
	if layer.rows > 0 {
		layer.buffer = []*columnar.Batch{others.Clone()}
	}
	delete(layer.keys, string(key))
	return row, nil
}

func batchesBytes(batches []*columnar.Batch) (total int64) {
	for _, b := range batches {
		total += batchutil.VectorBytes(b.Cols)
	}
	return total
}

// mergeTaken is the part of merge for a taken row, which is gone for good once its removal reaches the level of its layer.
func (s *WriteSet) mergeTaken(level int) {
	if taken := s.taken; taken != nil {
		taken.level = min(taken.level, level-1)
		if taken.level <= taken.from.level {
			s.taken = nil
			s.free(taken.row)
		}
	}
}

// undoTaken is the part of undo for a taken row.
func (s *WriteSet) undoTaken(level int) {
	if taken := s.taken; taken != nil && taken.level >= level {
		s.taken = nil
		taken.from.add(taken.row)
	}
}
