package sink

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"skein/cmd/skein/internal/records"
)

func keyHash(r records.Record) string {
	sum := sha256.Sum256(r.Key)
	return hex.EncodeToString(sum[:16])
}

// lastMoves returns the offset of each partition's last deletion that has left a copy.
func (s *Session) lastMoves(ctx context.Context) (map[int32]int64, error) {
	if s.moved.Name == "" {
		return nil, nil
	}
	rows, err := s.query(ctx, fmt.Sprintf("SELECT partition, max(record_offset) FROM %s WHERE %s AND kind = '%s' GROUP BY 1",
		quoted(s.moved), s.ofTopic(), kindCopy))
	last := map[int32]int64{}
	for _, r := range rows {
		var partition int32
		var offset int64
		if _, err := fmt.Sscan(strings.Join(r, " "), &partition, &offset); err != nil {
			return nil, err
		}
		last[partition] = offset
	}
	return last, err
}

// forgetRewritten deletes the copies of the rows that a replayed step has written in full. Their key changes lie ahead,
// and copy them again, with any values that were rejected or had no column before.
func (w *Writer) forgetRewritten(ctx context.Context, all []records.Record, step records.Step) error {
	if whole := step.Action == records.Upsert || step.Action == records.MoveIn; !whole || len(w.lastMoves) == 0 {
		return nil
	}
	var replayed []string
	for _, i := range step.Records {
		if r := &all[i]; r.Offset < w.lastMoves[r.Partition] {
			replayed = append(replayed, fmt.Sprintf("(%d, %d, '%s')", r.Partition, r.Offset, keyHash(*r)))
		}
	}
	for values := range slices.Chunk(replayed, maxKeys) {
		err := w.session.forgetMoved(ctx, fmt.Sprintf(`EXISTS (SELECT FROM (VALUES %s) v (id, written, hash)
			WHERE partition = v.id AND key_hash = v.hash AND record_offset > v.written)`, strings.Join(values, ", ")))
		if err != nil {
			return err
		}
	}
	return nil
}
