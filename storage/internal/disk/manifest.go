package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/pb"
	"github.com/dgraph-io/badger/v4/table"
	"google.golang.org/protobuf/proto"

	"skein/internal/base/wire"
)

// manifestName is Badger's list of SSTables: a magic number, then records of a length, a CRC-32C and a list of changes.
// Badger treats a short record as a torn write, drops it, and deletes the tables that are then unlisted.
const (
	manifestName = "MANIFEST"
	recordHead   = 8
)

var manifestMagic = []byte("Bdgr\x00\x00\x00\x08")

// manifest is the content of the whole records at the start of a MANIFEST.
type manifest struct {
	tables map[uint64]*tableFile
	first  uint64 // see Checkpoint.First
	end    int64  // of the whole records
	torn   bool   // other bytes follow them
}

// readManifest reads a MANIFEST, and fails if it lacks a record that was synced.
func readManifest(dir string, synced *Checkpoint) (manifest, error) {
	b, err := os.ReadFile(filepath.Join(dir, manifestName))
	if err != nil {
		return manifest{}, readFailed(dir, manifestName, err)
	}
	m, err := parseManifest(b)
	if err != nil {
		return m, damagedFile(dir, manifestName, err)
	}
	// Only the manifest of a new database begins with an empty record, which looks like zeroed bytes.
	rewritten := m.first != synced.First && (m.first != 0 || !m.torn)
	if !rewritten && m.end < synced.Manifest {
		return m, damagedFile(dir, manifestName, shortError(m.end, synced.Manifest))
	}
	return m, nil
}

func parseManifest(b []byte) (manifest, error) {
	if !bytes.HasPrefix(b, manifestMagic) {
		return manifest{}, errors.New("it does not start with the magic number of this version")
	}
	m := manifest{tables: map[uint64]*tableFile{}}
	at := len(manifestMagic)
	for len(b)-at >= recordHead {
		length, sum, body := binary.BigEndian.Uint32(b[at:]), binary.BigEndian.Uint32(b[at+4:]), b[at+recordHead:]
		zeroed := length == 0 && at > len(manifestMagic)
		if zeroed || uint64(length) > uint64(len(body)) || crc32.Checksum(body[:length], wire.Castagnoli) != sum {
			break
		}
		var set pb.ManifestChangeSet
		if err := proto.Unmarshal(body[:length], &set); err != nil {
			return manifest{}, fmt.Errorf("the record at byte %d: %w", at, err)
		}
		for _, c := range set.Changes {
			if c.Op == pb.ManifestChange_DELETE {
				delete(m.tables, c.Id)
				continue
			}
			m.tables[c.Id] = &tableFile{name: table.IDToFilename(c.Id), level: c.Level, compression: options.CompressionType(c.Compression)}
		}
		at += recordHead + int(length)
	}
	if at == len(manifestMagic) { // Badger syncs the first record before it gives the file its name.
		return manifest{}, errors.New("its first record is incomplete or fails its checksum")
	}
	m.first, m.end, m.torn = binary.BigEndian.Uint64(b[len(manifestMagic):]), int64(at), at < len(b)
	return m, nil
}

// writeManifest writes the MANIFEST of a temporary view. It does not sync.
func writeManifest(dir string, tables []*tableFile) error {
	var set pb.ManifestChangeSet
	for _, t := range tables {
		set.Changes = append(set.Changes, &pb.ManifestChange{Id: uint64(FileNumber(t.name)), Level: t.level, Compression: uint32(t.compression)})
	}
	body, err := proto.Marshal(&set)
	if err != nil {
		return err
	}
	b := binary.BigEndian.AppendUint32(bytes.Clone(manifestMagic), uint32(len(body)))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(body, wire.Castagnoli))
	return os.WriteFile(filepath.Join(dir, manifestName), append(b, body...), 0o600)
}

// manifestHead returns the size of the list of tables and the head of its first
// record.
func manifestHead(dir string) (size int64, first uint64, err error) {
	f, err := os.Open(filepath.Join(dir, manifestName))
	if err != nil {
		return 0, 0, err
	}
	defer func() { _ = f.Close() }() // read only
	head := make([]byte, len(manifestMagic)+8)
	if _, err := io.ReadFull(f, head); err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return 0, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return 0, 0, err
	}
	return info.Size(), binary.BigEndian.Uint64(head[len(manifestMagic):]), nil
}
