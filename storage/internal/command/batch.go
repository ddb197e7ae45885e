package command

import (
	"encoding/binary"
	"fmt"

	"skein/internal/base/wire"
)

// JoinBatch returns the log entry that carries some encoded commands, to be applied in their order. A single command is its
// own entry. Several need the gate compat.BatchedWrites. The batch has no checksum, because each command has one:
//
//	version | kindBatch | count | length and bytes of each command
func JoinBatch(commands [][]byte) []byte {
	if len(commands) == 1 {
		return commands[0]
	}
	size := 2 + binary.MaxVarintLen32
	for _, c := range commands {
		size += binary.MaxVarintLen32 + len(c)
	}
	entry := binary.AppendUvarint(append(make([]byte, 0, size), checksumCommandVersion, byte(kindBatch)), uint64(len(commands)))
	for _, c := range commands {
		entry = wire.AppendBytes(entry, c)
	}
	return entry
}

func isBatch(entry []byte) bool {
	return len(entry) > 1 && entry[0] == checksumCommandVersion && commandKind(entry[1]) == kindBatch
}

// Count returns the number of commands in a valid log entry.
func Count(entry []byte) int {
	if !isBatch(entry) {
		return 1
	}
	return wire.NewReader(entry[2:]).Count(uint64(len(entry)))
}

// DecodeEntry appends the commands of a log entry to dst. Their byte fields alias the entry.
func DecodeEntry(dst []Command, entry []byte) ([]Command, error) {
	if !isBatch(entry) {
		c, err := Decode(entry)
		if err != nil {
			return nil, err
		}
		return append(dst, c), nil
	}
	r := wire.NewReader(entry[2:])
	count := r.Count(uint64(r.Len()))
	if count < 2 {
		return nil, fmt.Errorf("a batch of %d commands", count)
	}
	for i := range count {
		c, err := Decode(r.Bytes())
		if err != nil {
			return nil, fmt.Errorf("command %d of a batch: %w", i, err)
		}
		dst = append(dst, c)
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("a batch of commands: %w", err)
	}
	return dst, nil
}

// EncodeResults encodes the results of a log entry's commands. For one result, it is EncodeResult.
func EncodeResults(results []Result) []byte {
	b := append(make([]byte, 0, 24*len(results)), resultVersion)
	for _, r := range results {
		b = r.append(b)
	}
	return b
}

// DecodeResults reverses EncodeResults. The bytes never leave their process, so they have the current version.
func DecodeResults(b []byte) (results []Result, _ error) {
	r := wire.NewReader(b)
	if r.Byte() != resultVersion {
		r.Fail()
	}
	for r.Err() == nil && r.Len() > 0 {
		results = append(results, readResult(r, resultVersion))
	}
	return results, r.Done()
}
