package logcheck

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/consensus/internal/raftdir"
)

// dragonboat's snapshot files. It panics at a damaged one, and does not export its reader.
//
//	header  length (8 bytes, little-endian), raftpb.SnapshotHeader, CRC-32 or zero (4), padding
//	blocks  data, CRC-32 (4, big-endian)
//	tail    length of the blocks (8, little-endian), magic number (8)
const (
	snapshotHeaderBytes = 1024
	snapshotBlockBytes  = 2 << 20
	snapshotTailBytes   = 16
	// emptyBlocksBytes is the length of the blocks of a snapshot without rows.
	emptyBlocksBytes = 16 + crc32.Size
	// snapshotFolders is the number of folders among which dragonboat divides the groups.
	snapshotFolders = 512
	// UnfinishedFlag lies beside a snapshot until the log store has recorded that snapshot.
	UnfinishedFlag = "dragonboat.snapshot.message"
)

func (s *store) snapshotsOf(id replicaID) string {
	part, own := fmt.Sprint("snapshot-part-", id.group%snapshotFolders), fmt.Sprintf("snapshot-%d-%d", id.group, id.replica)
	return filepath.Join(filepath.Dir(string(s.dir)), part, own)
}

// verifySnapshots checks the files that dragonboat reads when it starts a replica. It never reads the snapshots that it has
// made to truncate a log.
func (l *Logs) verifySnapshots(ctx context.Context) {
	for _, s := range l.stores {
		for id, log := range s.logs {
			if !log.exists || s.err != nil || ctx.Err() != nil {
				continue
			}
			if log.received {
				name := fmt.Sprintf("snapshot-%016X", log.snapshot)
				var err error
				log.uninstalled, err = verifySnapshotFile(ctx, filepath.Join(s.snapshotsOf(id), name, name+".gbsnap"))
				l.note(err)
			}
			if l.crashed && log.snapshot > 0 {
				l.note(verifyUnfinished(s.snapshotsOf(id)))
			}
		}
	}
}

func verifyUnfinished(dir string) error {
	snapshots, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, snapshot := range snapshots {
		if err == nil && snapshot.IsDir() && !isTemporary(snapshot.Name()) {
			err = raftdir.VerifyFlagFile(filepath.Join(dir, snapshot.Name(), UnfinishedFlag))
		}
	}
	return err
}

// isTemporary reports whether a folder has a snapshot that was being written, which the next start deletes.
func isTemporary(name string) bool {
	return filepath.Ext(name) == ".generating" || filepath.Ext(name) == ".receiving"
}

func verifySnapshotFile(ctx context.Context, path string) (hasRows bool, _ error) {
	file, err := os.Open(path)
	if err != nil {
		return false, classify(path, err)
	}
	defer func() { _ = file.Close() }() // read only
	info, err := file.Stat()
	if err != nil {
		return false, err
	}
	hasRows = info.Size() > snapshotHeaderBytes+emptyBlocksBytes+snapshotTailBytes
	return hasRows, classify(path, verifySnapshot(ctx, file, info.Size()))
}

func verifySnapshot(ctx context.Context, r io.Reader, size int64) error {
	blocks := size - snapshotHeaderBytes - snapshotTailBytes
	if blocks < emptyBlocksBytes {
		return fmt.Errorf("it has only %d bytes", size)
	}
	buffer := make([]byte, min(size, snapshotBlockBytes+crc32.Size))
	if _, err := io.ReadFull(r, buffer[:snapshotHeaderBytes]); err != nil {
		return err
	}
	if !validHeader(buffer[:snapshotHeaderBytes]) {
		return errors.New("its header fails its checksum")
	}
	for left := blocks; left > 0; {
		block := buffer[:min(left, int64(len(buffer)))]
		if _, err := io.ReadFull(r, block); err != nil || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		if end := len(block) - crc32.Size; end <= 0 || !hasChecksum(block[:end], block[end:]) {
			return fmt.Errorf("the block at byte %d fails its checksum", snapshotHeaderBytes+blocks-left)
		}
		left -= int64(len(block))
	}
	if _, err := io.ReadFull(r, buffer[:snapshotTailBytes]); err != nil {
		return err
	}
	if binary.LittleEndian.Uint64(buffer) != uint64(blocks) {
		return errors.New("its length differs from the recorded one")
	}
	return nil
}

// validHeader accepts a checksum after the header, as in a received file, or within it, as in a file that was written here.
func validHeader(data []byte) (valid bool) {
	defer func() { valid = recover() == nil && valid }() // dragonboat's decoder trusts its input.
	length := binary.LittleEndian.Uint64(data)
	if length > snapshotHeaderBytes-8-crc32.Size {
		return false
	}
	encoded, sum := data[8:][:length], data[8+length:][:crc32.Size]
	if binary.BigEndian.Uint32(sum) != 0 {
		return hasChecksum(encoded, sum)
	}
	var header raftpb.SnapshotHeader
	if header.Unmarshal(encoded) != nil {
		return false
	}
	sum, header.HeaderChecksum = header.HeaderChecksum, nil
	return hasChecksum(raftpb.MustMarshal(&header), sum)
}

func hasChecksum(data, sum []byte) bool {
	return bytes.Equal(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(data)), sum)
}
