package groupcommit

import (
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func contentOf(t *testing.T, disk vfs.FS, name string) []byte {
	t.Helper()
	f, err := disk.Open("/" + name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	must(t, err)
	data, err := io.ReadAll(f)
	must(t, errors.Join(err, f.Close()))
	return data
}

// expectNoFalseAlarm runs at each boot, and so after each power failure of this package's tests.
func expectNoFalseAlarm(t *testing.T, disk vfs.FS, stores []Store) {
	t.Helper()
	file := contentOf(t, disk, SyncRecordName)
	if file == nil {
		return
	}
	record, err := DecodeSyncRecord(file)
	must(t, errors.Join(err, record.CheckWAL(contentOf(t, disk, FileName))))
	for i, db := range stores {
		var s store
		if must(t, s.open(db)); s.writes.Load() < record.Writes[i] {
			t.Errorf("store %d has %d writes, and the record claims %d", i, s.writes.Load(), record.Writes[i])
		}
	}
}

func TestAfterAKillEvenTheLastFrameIsNotTakenForTorn(t *testing.T) {
	m := boot(t, vfs.NewCrashableMem())
	must(t, errors.Join(m.logs.Enable(1), m.save(1, 1, 1, 10), m.save(1, 2, 1, 10)))
	disk := m.powerFailure(100, rand.New(rand.NewPCG(1, 1)))
	record, err := DecodeSyncRecord(contentOf(t, disk, SyncRecordName))
	file := contentOf(t, disk, FileName)
	must(t, errors.Join(err, record.CheckWAL(file)))
	file[m.logs.wal.Load().bytes()-frameAlign] ^= 1
	if _, records, err := decode(file); err != nil || len(records) != 1 || record.CheckWAL(file) == nil {
		t.Errorf("%d records (%v) pass as complete", len(records), err)
	}
}

func TestAfterAPowerFailureAShortenedWALIsNoticed(t *testing.T) {
	m := boot(t, vfs.NewCrashableMem())
	must(t, m.logs.Enable(1))
	for index := uint64(1); index <= 20; index++ {
		must(t, m.save(1, index, 1, growBytes/5))
		disk := m.powerFailure(0, nil)
		record, err := DecodeSyncRecord(contentOf(t, disk, SyncRecordName))
		must(t, err)
		if file := contentOf(t, disk, FileName); record.CheckWAL(file[:len(file)-1]) == nil {
			t.Fatalf("a cut after entry %d passes", index)
		}
	}
}

var sampleRecord = SyncRecord{Sequence: 1, Writes: [Stores]uint64{2, 3, 4, 5}, Opening: 6, WALBytes: 7, WALEpoch: 8, WALRecords: 9}

func TestSyncRecordFormat1(t *testing.T) {
	file, err := hex.DecodeString("01000000" + "0100000000000000020000000000000003000000000000000400000000000000" +
		"05000000000000000600000000000000070000000000000008000000000000000900000000000000" + "6b0afc25")
	must(t, err)
	if got, err := DecodeSyncRecord(file); err != nil || got != sampleRecord {
		t.Errorf("%+v, %v", got, err)
	}
}

// Any damage of one copy leaves the other.
func FuzzSyncRecord(f *testing.F) {
	f.Add([]byte("damage"))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, damage []byte) {
		if _, err := DecodeSyncRecord(damage); err == nil {
			return
		}
		block := func(data []byte) []byte { return slices.Concat(data, make([]byte, recentCopy))[:recentCopy] }
		valid := sampleRecord.Encode(nil)
		for _, file := range [][]byte{append(block(damage), valid...), append(block(valid), damage...)} {
			if got, err := DecodeSyncRecord(file); err != nil || got != sampleRecord {
				t.Errorf("%+v, %v", got, err)
			}
		}
	})
}
