package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/cespare/xxhash/v2"

	"skein/internal/base/wire"
	"skein/sqlstate"
	"skein/storage/internal/disk"
)

// A snapshot stream carries the keys and values of one space:
//
//	header   magic, version, kind, id
//	frames   length, CRC-32C, payload: pairs of key and value
//	trailer  a frame of length 0 and CRC 0, then the number of pairs and the
//	         xxHash64 of all payloads
//
// so that truncation anywhere, a flipped bit or a missing frame is noticed
// before anything takes effect.
const (
	streamMagic   = 0x4e534b53 // "SKSN"
	streamVersion = 1
	streamFrame   = 1 << 20 // a frame is closed when it has grown to this
	maxFrame      = 64 << 20
)

// ErrStopped reports that an operation's stop channel was closed.
var ErrStopped = errors.New("stopped")

// SnapshotWriter writes a snapshot stream for Space.ReceiveSnapshot.
type SnapshotWriter struct {
	w     io.Writer
	stop  <-chan struct{}
	frame []byte
	count uint64
	sum   *xxhash.Digest
	fault func(FaultPoint)
}

// NewSnapshotWriter writes the header of a snapshot of sp. Writing fails with
// ErrStopped once stop is closed.
func NewSnapshotWriter(w io.Writer, sp *Space, stop <-chan struct{}) (*SnapshotWriter, error) {
	head := binary.LittleEndian.AppendUint32(nil, streamMagic)
	head = append(head, streamVersion, byte(sp.kind))
	head = binary.LittleEndian.AppendUint64(head, sp.id)
	head = binary.LittleEndian.AppendUint32(head, crc32.Checksum(head, wire.Castagnoli))
	if _, err := w.Write(head); err != nil {
		return nil, err
	}
	return &SnapshotWriter{w: w, stop: stop, sum: xxhash.New(), fault: sp.db.opts.fault}, nil
}

// Put adds a pair. The key is relative to the space.
func (s *SnapshotWriter) Put(key, value []byte) error {
	s.frame = wire.AppendBytes(wire.AppendBytes(s.frame, key), value)
	s.count++
	if len(s.frame) < streamFrame {
		return nil
	}
	return s.flush()
}

func (s *SnapshotWriter) flush() error {
	if Stopped(s.stop) {
		return ErrStopped
	}
	if len(s.frame) == 0 {
		return nil
	}
	_, _ = s.sum.Write(s.frame) // never fails
	s.fault(FaultSaveFrame)
	head := binary.LittleEndian.AppendUint32(nil, uint32(len(s.frame)))
	head = binary.LittleEndian.AppendUint32(head, crc32.Checksum(s.frame, wire.Castagnoli))
	if _, err := s.w.Write(head); err != nil {
		return err
	}
	_, err := s.w.Write(s.frame)
	s.frame = s.frame[:0]
	return err
}

// Finish writes the last frame and the trailer.
func (s *SnapshotWriter) Finish() error {
	if err := s.flush(); err != nil {
		return err
	}
	tail := make([]byte, 8)
	tail = binary.LittleEndian.AppendUint64(tail, s.count)
	tail = binary.LittleEndian.AppendUint64(tail, s.sum.Sum64())
	_, err := s.w.Write(tail)
	return err
}

// Stopped reports whether stop is closed.
func Stopped(stop <-chan struct{}) bool {
	select {
	case <-stop:
		return true
	default:
		return false
	}
}

// readStream reads a whole stream of the given space and passes every pair,
// valid during the call only, to put. It returns nil only when the trailer
// matched.
func readStream(r io.Reader, sp *Space, stop <-chan struct{}, put func(key, value []byte) error) error {
	head := make([]byte, 18)
	if _, err := io.ReadFull(r, head); err != nil {
		return damagedStream("its header ends early: %w", err)
	}
	switch {
	case binary.LittleEndian.Uint32(head) != streamMagic,
		binary.LittleEndian.Uint32(head[14:]) != crc32.Checksum(head[:14], wire.Castagnoli):
		return damagedStream("it has no header")
	case head[4] != streamVersion:
		return damagedStream("its version is %d, this release reads %d", head[4], streamVersion)
	case head[5] != byte(sp.kind) || binary.LittleEndian.Uint64(head[6:]) != sp.id:
		return damagedStream("it is of %c%d, not %c%d", head[5], binary.LittleEndian.Uint64(head[6:]), sp.kind, sp.id)
	}
	sum := xxhash.New()
	var count uint64
	var frame []byte
	for {
		if Stopped(stop) {
			return ErrStopped
		}
		if _, err := io.ReadFull(r, head[:8]); err != nil {
			return damagedStream("it ends early: %w", err)
		}
		size := binary.LittleEndian.Uint32(head)
		if size == 0 {
			break
		}
		if size > maxFrame {
			return damagedStream("a frame of %d bytes", size)
		}
		if uint32(cap(frame)) < size {
			frame = make([]byte, size)
		}
		frame = frame[:size]
		if _, err := io.ReadFull(r, frame); err != nil {
			return damagedStream("a frame ends early: %w", err)
		}
		if crc32.Checksum(frame, wire.Castagnoli) != binary.LittleEndian.Uint32(head[4:]) {
			return damagedStream("a frame fails its checksum")
		}
		sp.db.opts.fault(FaultInstallFrame)
		_, _ = sum.Write(frame)
		n, err := eachPair(frame, put)
		if err != nil {
			return err
		}
		count += n
	}
	if _, err := io.ReadFull(r, head[:16]); err != nil {
		return damagedStream("its trailer ends early: %w", err)
	}
	if binary.LittleEndian.Uint64(head) != count || binary.LittleEndian.Uint64(head[8:]) != sum.Sum64() {
		return damagedStream("its trailer does not match")
	}
	return nil
}

func eachPair(frame []byte, put func(key, value []byte) error) (uint64, error) {
	rd := wire.NewReader(frame)
	var n uint64
	for rd.Len() > 0 {
		key, value := rd.Bytes(), rd.Bytes()
		if rd.Err() != nil || len(value) == 0 {
			return 0, damagedStream("a pair ends early")
		}
		if err := put(key, value); err != nil {
			return 0, err
		}
		n++
	}
	return n, nil
}

func damagedStream(format string, args ...any) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the snapshot stream is damaged: %w", fmt.Errorf(format, args...))
}

// ReceiveSnapshot writes a snapshot stream to the next epoch and returns that epoch.
// The caller makes it current. A tablet's snapshot fails with error 53100 on a full disk.
func (sp *Space) ReceiveSnapshot(r io.Reader, stop <-chan struct{}) (*Space, error) {
	next, err := sp.NextEpoch()
	if err != nil {
		return nil, err
	}
	batch := sp.db.NewBulkBatch()
	defer batch.Discard()
	unchecked := 0 // bytes since the last look at the free space
	err = readStream(r, next, stop, func(key, value []byte) error {
		if unchecked += len(key) + len(value); unchecked >= streamFrame && sp.kind == TabletSpace {
			if err := sp.db.CheckSpace(0); err != nil {
				return err
			}
			unchecked = 0
		}
		e := entryOf(next.Key(key), bytes.Clone(value))
		return disk.WrapError(batch.setEntry(e), "writing a snapshot")
	})
	if err != nil {
		return nil, err
	}
	if err := batch.Commit(); err != nil {
		return nil, disk.WrapError(err, "writing a snapshot")
	}
	return next, nil
}
