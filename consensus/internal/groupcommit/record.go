package groupcommit

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/internal/base/wire"
)

// encodeRecord appends the record of one write: the number of its store, and each update in dragonboat's encoding.
func encodeRecord(record []byte, store int, updates []raftpb.Update) ([]byte, error) {
	record = append(record, byte(store))
	for i := range updates {
		if !changesLog(&updates[i]) {
			continue
		}
		const lengthBytes = 4
		start := len(record)
		record = slices.Grow(record, lengthBytes+updates[i].SizeUpperLimit())
		n, err := updates[i].MarshalTo(record[start+lengthBytes : cap(record)])
		if err != nil {
			return nil, err
		}
		record = record[:start+lengthBytes+n]
		binary.BigEndian.PutUint32(record[start:], uint32(n))
	}
	return record, nil
}

// decodeRecord reverses encodeRecord. The record must have passed its checksum, because dragonboat's decoder trusts its input.
func decodeRecord(record []byte) (store int, updates []raftpb.Update, _ error) {
	if len(record) == 0 {
		return 0, nil, fmt.Errorf("%w: a record is empty", errDamaged)
	}
	for rest := record[1:]; len(rest) > 0; {
		if len(rest) < 4 || uint64(binary.BigEndian.Uint32(rest)) > uint64(len(rest)-4) {
			return 0, nil, fmt.Errorf("%w: an update exceeds its record", errDamaged)
		}
		length := binary.BigEndian.Uint32(rest)
		var u raftpb.Update
		if err := u.Unmarshal(rest[4:][:length]); err != nil {
			return 0, nil, fmt.Errorf("%w: %w", errDamaged, err)
		}
		updates, rest = append(updates, u), rest[4:][length:]
	}
	return int(record[0]), updates, nil
}

// changesLog reports whether an update has anything to store.
func changesLog(u *raftpb.Update) bool {
	return len(u.EntriesToSave) > 0 || !raftpb.IsEmptyState(u.State) || !raftpb.IsEmptySnapshot(u.Snapshot)
}

func (p position) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, 16), p.epoch), p.record)
}

func decodePosition(value []byte) (position, error) {
	r := wire.NewReader(value)
	return position{epoch: r.BigEndian64(), record: r.BigEndian64()}, r.Done()
}
