package groupcommit

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"

	"skein/internal/base/wire"
)

// The WAL is a header followed by frames, one for each sync. All numbers are little-endian.
//
//	header  format (4 bytes), checksum (4), epoch (8)
//	frame   length of the records (4), checksum (4), epoch (8), records, padding to a multiple of 8 bytes
//	record  length (uvarint), bytes
//
// The file is reused, so old frames lie behind the last one. Each use has a random epoch, which tells them apart.
const (
	format      = 1
	headerBytes = 16
	frameHead   = 16
	frameAlign  = 8
	// maxFrameBytes bounds the length that a reader accepts.
	maxFrameBytes = 1 << 20
)

// errDamaged is the error for a WAL that has lost a part which was synced.
var errDamaged = errors.New("invalid content")

// newEpoch never returns 0, which stands for no WAL.
func newEpoch() uint64 { return rand.Uint64() | 1 }

func checksum(epoch uint64, data []byte) uint32 {
	return crc32.Update(crc32.Checksum(binary.LittleEndian.AppendUint64(nil, epoch), wire.Castagnoli), wire.Castagnoli, data)
}

func encodeHeader(epoch uint64) []byte {
	header := binary.LittleEndian.AppendUint32(nil, format)
	header = binary.LittleEndian.AppendUint32(header, checksum(epoch, header))
	return binary.LittleEndian.AppendUint64(header, epoch)
}

// appendRecord adds a record to a frame, which may be empty.
func appendRecord(frame, record []byte) []byte {
	if len(frame) == 0 {
		frame = append(frame, make([]byte, frameHead)...)
	}
	return wire.AppendBytes(frame, record)
}

// finishFrame fills in the head of a frame, and pads it.
func finishFrame(epoch uint64, frame []byte) []byte {
	binary.LittleEndian.PutUint32(frame, uint32(len(frame)-frameHead))
	binary.LittleEndian.PutUint32(frame[4:], checksum(epoch, frame[frameHead:]))
	binary.LittleEndian.PutUint64(frame[8:], epoch)
	return append(frame, make([]byte, padded(len(frame))-len(frame))...)
}

func padded(n int) int { return (n + frameAlign - 1) / frameAlign * frameAlign }

// frameAt returns the records of the frame at an offset, or nil if no valid frame begins there.
func frameAt(epoch uint64, file []byte, offset int) []byte {
	if offset+frameHead > len(file) || binary.LittleEndian.Uint64(file[offset+8:]) != epoch {
		return nil
	}
	length, rest := binary.LittleEndian.Uint32(file[offset:]), file[offset+frameHead:]
	if length == 0 || length > maxFrameBytes || int(length) > len(rest) || checksum(epoch, rest[:length]) != binary.LittleEndian.Uint32(file[offset+4:]) {
		return nil
	}
	return rest[:length]
}

// decode returns the epoch and the records of a WAL. A frame is written only after the previous one is synced, so an invalid
// frame before a valid one is damage. An invalid last frame is ignored, because only the SyncRecord tells whether it is torn.
func decode(file []byte) (epoch uint64, records [][]byte, _ error) {
	if len(file) <= headerBytes { // The header may be torn too.
		return 0, nil, nil
	}
	epoch = binary.LittleEndian.Uint64(file[8:])
	if checksum(epoch, file[:4]) != binary.LittleEndian.Uint32(file[4:]) {
		return 0, nil, fmt.Errorf("%w: its header fails its checksum", errDamaged)
	}
	if found := binary.LittleEndian.Uint32(file); found != format {
		return 0, nil, fmt.Errorf("the file has format %d, and this release reads %d", found, format)
	}
	end := headerBytes
	for frame := frameAt(epoch, file, end); frame != nil; frame = frameAt(epoch, file, end) {
		end += padded(frameHead + len(frame))
		for len(frame) > 0 {
			length, n := binary.Uvarint(frame)
			if n <= 0 || length > uint64(len(frame)-n) {
				return 0, nil, fmt.Errorf("%w: a record before byte %d exceeds its frame", errDamaged, end)
			}
			records, frame = append(records, frame[n:][:length]), frame[n:][length:]
		}
	}
	for offset := end + frameAlign; offset < len(file); offset += frameAlign {
		if frameAt(epoch, file, offset) != nil {
			return 0, nil, fmt.Errorf("%w: the frame at byte %d fails its checksum", errDamaged, end)
		}
	}
	return epoch, records, nil
}
