package logcheck

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"
)

// snapshotOf returns a file as a follower receives it.
func snapshotOf(payload []byte) []byte {
	summed := func(to, data []byte) []byte {
		return binary.BigEndian.AppendUint32(append(to, data...), crc32.ChecksumIEEE(data))
	}
	file := make([]byte, snapshotHeaderBytes)
	summed(binary.LittleEndian.AppendUint64(file[:0], 6), []byte("header"))
	for block := range slices.Chunk(payload, snapshotBlockBytes) {
		file = summed(file, block)
	}
	return append(binary.LittleEndian.AppendUint64(file, uint64(len(file)-snapshotHeaderBytes)), "8 bytes."...)
}

func FuzzSnapshot(f *testing.F) {
	f.Add(make([]byte, snapshotHeaderBytes+100), uint32(0), uint32(3))
	f.Add([]byte{}, uint32(snapshotBlockBytes), uint32(snapshotBlockBytes+9))
	f.Fuzz(func(t *testing.T, noise []byte, length, at uint32) {
		verify := func(file []byte) error { return verifySnapshot(t.Context(), bytes.NewReader(file), int64(len(file))) }
		_ = verify(noise) // It must not panic.
		payload := 16 + length%(2*snapshotBlockBytes)
		file := snapshotOf(bytes.Repeat([]byte{1}, int(payload)))
		if err := verify(file); err != nil {
			t.Fatal(err)
		}
		if verify(file[:int(at)%len(file)]) == nil {
			t.Error("a cut passes")
		}
		if file[snapshotHeaderBytes+at%payload] ^= 2; verify(file) == nil {
			t.Error("a flipped bit passes")
		}
	})
}
