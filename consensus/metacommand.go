package consensus

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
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
	metaHeaderSize = len(metaMagic) + 1 + 4
)

// formatOf is the format version that a command is written in. Format 2 adds
// two commands, the replicas option, splits into many parts and the spread
// settings. All other commands stay readable by workers that know format 1 only.
func formatOf(command string) byte {
	switch command {
	case MetaAddTablets, metaResizeGroup, MetaAlterTable, MetaReshape, MetaSetSetting:
		return metaFormat2
	}
	return metaFormat
}

// maxMetaCommand bounds one command's encoding; a table of 1,600 columns and a
// thousand tablets is far below it.
const maxMetaCommand = 1 << 20

// errBadMetaEntry is an entry that is damaged or of a newer release. Skipping it
// would make replicas differ, so it stops the replica.
var errBadMetaEntry = errors.New("unreadable meta log entry")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// MetaCommand is a command's name and its JSON request.
type MetaCommand struct {
	Command string          `json:"command"`
	Body    json.RawMessage `json:"body"`
}

func encodeMetaCommand(command string, request any) ([]byte, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("encoding meta command %s: %w", command, err)
	}
	payload, err := json.Marshal(MetaCommand{Command: command, Body: body})
	if err != nil {
		return nil, fmt.Errorf("encoding meta command %s: %w", command, err)
	}
	out := make([]byte, 0, metaHeaderSize+len(payload))
	out = append(out, metaMagic...)
	out = append(out, formatOf(command))
	out = binary.LittleEndian.AppendUint32(out, crc32.Checksum(payload, castagnoli))
	return append(out, payload...), nil
}

func decodeMetaCommand(entry []byte) (MetaCommand, error) {
	var c MetaCommand
	if len(entry) < metaHeaderSize || string(entry[:len(metaMagic)]) != metaMagic {
		return c, fmt.Errorf("%w: no header", errBadMetaEntry)
	}
	format := entry[len(metaMagic)]
	if format < metaFormat || format > metaFormat2 {
		return c, fmt.Errorf("%w: format %d, this release reads up to %d", errBadMetaEntry, format, metaFormat2)
	}
	payload := entry[metaHeaderSize:]
	if crc32.Checksum(payload, castagnoli) != binary.LittleEndian.Uint32(entry[len(metaMagic)+1:]) {
		return c, fmt.Errorf("%w: checksum mismatch", errBadMetaEntry)
	}
	if err := decodeStrict(payload, &c); err != nil {
		return c, fmt.Errorf("%w: %v", errBadMetaEntry, err)
	}
	if format > formatOf(c.Command) {
		return c, fmt.Errorf("%w: command %q has no format %d", errBadMetaEntry, c.Command, format)
	}
	switch c.Command {
	case MetaCreateTable, MetaPublishTable, MetaDropTable, MetaAlterTable, MetaRegisterNode, MetaAddKey,
		MetaRepairReplica, MetaAskRepair, MetaVouchRepair, MetaFinishRepair,
		MetaCreateJob, MetaClaimJob, MetaAdvanceJob, MetaEndJob, MetaCancelJob, MetaReshape, MetaPublishReshape,
		MetaMoveReplica, MetaAdvanceMove, MetaAskMove, MetaVouchMove, MetaAbortMove, MetaFinishMove, MetaReportTablets,
		MetaPutUser, MetaDropUser, MetaAddTablets, metaResizeGroup,
		MetaSetNodeState, MetaSetSeat, MetaHeartbeat, MetaAddToken, MetaRedeemToken, MetaSetSetting,
		MetaCreateSchema, MetaDropSchema, MetaLeaseGateway, MetaEndSessions:
		return c, nil
	}
	return c, fmt.Errorf("%w: unknown command %q", errBadMetaEntry, c.Command)
}

// decodeStrict decodes one JSON document with no unknown fields and nothing
// after it.
func decodeStrict(data []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("trailing data after the JSON document")
	}
	return nil
}
