package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
)

// The kinds of rows in the table of moved rows. Only a copy has values, and the others each describe a Half.
const (
	kindCopy     = "copy"
	kindDeletion = "deletion"
	kindCreation = "creation"
	kindReject   = "reject"
)

// moveHash is the Half.Hash of a row of any kind.
var moveHash = fmt.Sprintf("left(move_id, %d)", records.HashLength)

// Half is the deletion or the creation of a key change.
type Half struct {
	// Hash begins the id of the change. In flattened events, it stands for the old and the new key.
	Hash           string
	Creates        bool
	Partition      int32
	Offset, Millis int64
	// Number counts the flattened changes that have the hash.
	Number int64
}

// HalvesLike returns the stored halves that have the hash of any of some others.
func (s *Session) HalvesLike(ctx context.Context, others []Half) ([]Half, error) {
	hashes := make([]string, len(others))
	for i, h := range others {
		hashes[i] = h.Hash
	}
	rows, err := s.query(ctx, fmt.Sprintf(`SELECT kind, %s, partition, record_offset, record_ms, change_number FROM %s
		WHERE %s AND kind IN (%s) AND %s IN (%s)`, moveHash, quoted(s.moved), s.ofTopic(), stringList(kindDeletion, kindCreation), moveHash, stringList(hashes...)))
	stored := make([]Half, len(rows))
	for i, r := range rows {
		h := &stored[i]
		h.Creates = r[0] == kindCreation
		if _, err := fmt.Sscan(strings.Join(r[1:], " "), &h.Hash, &h.Partition, &h.Offset, &h.Millis, &h.Number); err != nil {
			return nil, err
		}
	}
	return stored, err
}

// StoreHalves commits the halves of flattened key changes.
func (s *Session) StoreHalves(ctx context.Context, halves []Half) error {
	return s.insertHalves(ctx, halves, func(h Half) string {
		if h.Creates {
			return kindCreation
		}
		return kindDeletion
	})
}

// KeepCopies exempts the copies for some rejected creations from expiry, in the open transaction. That covers copies that come later.
func (w *Writer) KeepCopies(ctx context.Context, creations []Half) error {
	if err := w.session.insertHalves(ctx, creations, func(Half) string { return kindReject }); err != nil {
		return w.explain(ctx, err)
	}
	return nil
}

func (s *Session) insertHalves(ctx context.Context, halves []Half, kindOf func(Half) string) error {
	for some := range slices.Chunk(halves, maxKeys) {
		values := make([]string, len(some))
		for i, h := range some {
			id := fmt.Sprintf("%s %s %d %d", h.Hash, kindOf(h), h.Partition, h.Offset)
			values[i] = fmt.Sprintf("(%s, %s, %d, %d, %d, %d)", sqllex.QuoteString(s.topic), stringList(id, kindOf(h)), h.Partition, h.Offset, h.Millis, h.Number)
		}
		err := s.exec(ctx, fmt.Sprintf("INSERT INTO %s (topic, move_id, kind, partition, record_offset, record_ms, change_number) VALUES %s ON CONFLICT DO NOTHING",
			quoted(s.moved), strings.Join(values, ", ")))
		if err != nil {
			return err
		}
	}
	return nil
}
