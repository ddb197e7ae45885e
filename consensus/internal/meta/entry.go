package meta

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"skein/consensus/internal/strictjson"
)

// A meta log entry is
//
//	magic "SKMC" | format version, 1 byte | CRC-32C of the rest, 4 bytes | JSON
//
// and the JSON is a MetaCommand. All replicas must read an entry alike, so any
// change to what a request may hold takes a new format version.
const (
	metaMagic      = "SKMC"
	metaFormat     = 1
	metaFormat2    = 2
	metaFormat3    = 3
	metaFormat4    = 4
	metaHeaderSize = len(metaMagic) + 1 + 4
)

// formatOf returns the format version that a request is written in.
func formatOf(command string, request any) byte {
	if commands[command].flags&format4 != 0 || needsFormat4(request) {
		return metaFormat4
	}
	if r, ok := request.(extensible); commands[command].flags&format3 != 0 || ok && r.needsFormat3() {
		return metaFormat3
	}
	if commands[command].flags&format2 != 0 {
		return metaFormat2
	}
	return metaFormat
}

// MaxEntryBytes is the maximum size of a log entry. A table with 1,600 columns and a
// thousand tablets needs far less.
const MaxEntryBytes = 1 << 20

// errBadMetaEntry is an entry that is damaged or of a newer release. Skipping it
// would make replicas differ, so it stops the replica.
var errBadMetaEntry = errors.New("unreadable meta log entry")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// MetaCommand is a command's name and its JSON request.
type MetaCommand struct {
	Command string          `json:"command"`
	Body    json.RawMessage `json:"body"`
	// KeepsDropped says that a table which the command removes becomes a DroppedTable. The
	// entries of earlier releases lack it, and replay as they did.
	KeepsDropped bool `json:"keeps_dropped,omitempty"`
}

// EncodeEntry returns the Raft log entry for a command.
func EncodeEntry(command string, request any) ([]byte, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("encoding meta command %s: %w", command, err)
	}
	payload, err := json.Marshal(MetaCommand{Command: command, Body: body, KeepsDropped: true})
	if err != nil {
		return nil, fmt.Errorf("encoding meta command %s: %w", command, err)
	}
	out := make([]byte, 0, metaHeaderSize+len(payload))
	out = append(out, metaMagic...)
	out = append(out, formatOf(command, request))
	out = binary.LittleEndian.AppendUint32(out, crc32.Checksum(payload, castagnoli))
	return append(out, payload...), nil
}

// DecodeEntry reverses EncodeEntry. It refuses a corrupt entry, an unknown format
// and an unknown command.
func DecodeEntry(entry []byte) (MetaCommand, error) {
	var c MetaCommand
	if len(entry) < metaHeaderSize || string(entry[:len(metaMagic)]) != metaMagic {
		return c, fmt.Errorf("%w: no header", errBadMetaEntry)
	}
	format := entry[len(metaMagic)]
	if format < metaFormat || format > metaFormat4 {
		return c, fmt.Errorf("%w: format %d, this release reads up to %d", errBadMetaEntry, format, metaFormat4)
	}
	payload := entry[metaHeaderSize:]
	if crc32.Checksum(payload, castagnoli) != binary.LittleEndian.Uint32(entry[len(metaMagic)+1:]) {
		return c, fmt.Errorf("%w: checksum mismatch", errBadMetaEntry)
	}
	if err := strictjson.Unmarshal(payload, &c); err != nil {
		return c, fmt.Errorf("%w: %v", errBadMetaEntry, err)
	}
	spec, ok := commands[c.Command]
	if !ok {
		return c, fmt.Errorf("%w: unknown command %q", errBadMetaEntry, c.Command)
	}
	if _, extended := spec.newRequest().(extensible); format > formatOf(c.Command, nil) && (!extended || format < metaFormat3) {
		return c, fmt.Errorf("%w: command %q has no format %d", errBadMetaEntry, c.Command, format)
	}
	return c, nil
}
