package wire

import (
	"errors"
	"hash/crc32"
)

// ErrChecksum reports data that does not match its checksum.
var ErrChecksum = errors.New("checksum mismatch")

// ErrVersion reports an intact record of an unknown version. It does not mean
// corruption.
var ErrVersion = errors.New("written by a later release")

// Castagnoli is the CRC-32C table.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)
