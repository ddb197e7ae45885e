package powertest

import (
	"encoding/binary"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

// LoseUnsynced takes back a random part of the unsynced writes of a killed process, whose Disk has used dir. It removes
// dir, and returns the number of lost sectors.
func LoseUnsynced(dir string, random *rand.Rand) (lost int, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), undoSuffix); ok {
			n, err := loseSectors(filepath.Join(dir, name), random)
			if err != nil {
				return 0, err
			}
			lost += n
		}
	}
	return lost, os.RemoveAll(dir)
}

// loseSectors treats one file. Its size and each of its sectors reach the disk independently.
func loseSectors(path string, random *rand.Rand) (lost int, err error) {
	undo, err := os.ReadFile(path + undoSuffix)
	if err != nil || len(undo) < numberBytes {
		return 0, err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	percent := []int{100, 100, 50, 10, 0}[random.IntN(5)]
	maybeRestore := func(at int, sector []byte) {
		if at < len(data) && random.IntN(100) < percent {
			copy(data[at:], sector)
			lost++
		}
	}
	synced := min(int(binary.BigEndian.Uint64(undo)), len(data))
	// The kill may have cut the last record, whose write has then not begun.
	for undo = undo[numberBytes:]; len(undo) >= numberBytes+sectorBytes; undo = undo[numberBytes+sectorBytes:] {
		maybeRestore(int(binary.BigEndian.Uint64(undo)), undo[numberBytes:][:sectorBytes])
	}
	for at := (synced + sectorBytes - 1) / sectorBytes * sectorBytes; at < len(data); at += sectorBytes {
		maybeRestore(at, make([]byte, sectorBytes))
	}
	size := []int{synced, synced + random.IntN(len(data)-synced+1), len(data)}[random.IntN(3)]
	return lost, os.WriteFile(path, data[:size], 0o600)
}
