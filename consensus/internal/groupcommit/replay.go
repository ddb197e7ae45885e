package groupcommit

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/lni/dragonboat/v4/raftpb"
)

// Write is a record of the WAL.
type Write struct {
	Store   int
	Updates []raftpb.Update
	at      position
}

// Pending returns the writes in the content of a WAL that the stores lack, in order. markers has each store's value of
// MarkerKey, or nil.
func Pending(file []byte, markers [Stores][]byte) (pending []Write, _ error) {
	epoch, records, err := decode(file)
	if err != nil {
		return nil, err
	}
	var received [Stores]position
	for i, marker := range markers {
		if marker == nil {
			continue
		}
		received[i], err = decodePosition(marker)
		if err != nil {
			return nil, err
		}
	}
	for i, record := range records {
		number, updates, err := decodeRecord(record)
		if err != nil {
			return nil, err
		}
		if number >= Stores {
			return nil, fmt.Errorf("%w: a record names store %d", errDamaged, number)
		}
		at := position{epoch, uint64(i) + 1}
		if last := received[number]; last.epoch != epoch || last.record < at.record {
			pending = append(pending, Write{number, updates, at})
		}
	}
	return pending, nil
}

// replay gives the stores the records that they lack, and removes the WAL.
func (l *LogDB) replay() error {
	file, err := l.fs.Open(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	data, err := io.ReadAll(file)
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	var markers [Stores][]byte
	for i := range l.stores {
		markers[i], err = l.stores[i].get(MarkerKey)
		if err != nil {
			return err
		}
	}
	pending, err := Pending(data, markers)
	if err != nil {
		return err
	}
	for _, w := range pending {
		save := func() error { return l.ILogDB.SaveRaftState(w.Updates, uint64(w.Store)+1) }
		if err := l.stores[w.Store].write(w.at, save); err != nil {
			return err
		}
	}
	if err := l.syncStores(); err != nil {
		return err
	}
	return l.remove()
}
