package machine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"runtime"

	"golang.org/x/sync/errgroup"

	"skein/internal/metastore/tableset"
)

// decodeBatch is how many relations one goroutine decodes.
const decodeBatch = 128

// storedRelation is a record on its way into the state.
type storedRelation struct {
	kind   byte
	number uint64
	value  []byte
	record *tableset.Record
}

// Restore returns the state whose records scan visits in key order. The relations take
// most of the time, so it decodes them in parallel.
func Restore(scan func(visit func(key, value []byte) error) error) (*State, error) {
	s := NewState()
	var decoders errgroup.Group
	decoders.SetLimit(runtime.GOMAXPROCS(0))
	var all, batch []*storedRelation
	flush := func() {
		full := batch
		all, batch = append(all, batch...), nil
		decoders.Go(func() error { return decodeRelations(full) })
	}
	err := scan(func(key, value []byte) error {
		if len(key) != 9 || !tableset.IsRelation(key[0]) {
			return s.Load(key, value)
		}
		if batch = append(batch, &storedRelation{kind: key[0], number: binary.BigEndian.Uint64(key[1:]), value: bytes.Clone(value)}); len(batch) == decodeBatch {
			flush()
		}
		return nil
	})
	flush()
	if err = cmp.Or(err, decoders.Wait()); err != nil {
		return nil, err
	}
	for _, r := range all {
		s.tables.Restore(r.record)
	}
	return s, nil
}

func decodeRelations(batch []*storedRelation) (err error) {
	for _, r := range batch {
		r.record, err = tableset.Decode(r.number, r.value)
		if err != nil {
			return fmt.Errorf("reading meta record %c%d: %w", r.kind, r.number, err)
		}
		r.value = nil
	}
	return nil
}
