package logcheck

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"

	"skein/consensus/internal/groupcommit"
	"skein/consensus/internal/raftdir"
)

// These begin the names of the empty files in which Pebble records its manifest and its format.
const (
	manifestMarker = "marker.manifest."
	formatMarker   = "marker.format-version."
)

// store is what one of the Pebble databases holds, without the entries themselves.
type store struct {
	dir raftdir.LogStore
	err error // the first damage, or the failure to read
	// unconverted is set for a store of release 0.1 or 0.2, which is not read. Its conversion verifies it.
	unconverted bool

	logs   map[replicaID]*replicaLog
	writes uint64 // see groupcommit.CounterKey
	marker []byte // see groupcommit.MarkerKey

	// tail is the last of Pebble's logs that was read, and nextSequence is the sequence number that must follow.
	tail         string
	nextSequence uint64
}

// read verifies the store's files. It lets Pebble read the tables, and reads Pebble's logs itself, because it must see each
// value of the write counter. That is also cheaper than building a memtable.
func (s *store) read(ctx context.Context) error {
	_, s.unconverted = s.dir.Unconverted()
	if s.unconverted {
		return nil
	}
	names, err := vfs.Default.List(string(s.dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// Pebble creates an empty log before its markers, and repeats an interrupted creation.
	holdsData := func(name string) bool {
		info, err := os.Stat(filepath.Join(string(s.dir), name))
		isEmpty := err == nil && info.Size() == 0
		return filepath.Ext(name) == ".sst" || filepath.Ext(name) == ".log" && !isEmpty || strings.HasPrefix(name, formatMarker)
	}
	if !slices.ContainsFunc(names, holdsData) {
		return nil
	}
	has := func(marker string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, marker) })
	}
	switch {
	case !has(manifestMarker):
		return raftdir.Damaged(filepath.Join(string(s.dir), manifestMarker+"*"),
			"the Raft logs in %s lack the file that names their manifest", filepath.Base(string(s.dir)))
	case !has(formatMarker):
		return raftdir.Damaged(filepath.Join(string(s.dir), formatMarker+"*"), "it is missing")
	}
	files := &tablesOnly{FS: vfs.Default}
	if err := s.readTables(ctx, files); err != nil {
		return classify(files.lastOpened(string(s.dir)), err)
	}
	logs, err := wal.Scan(wal.Dir{FS: vfs.Default, Dirname: string(s.dir)})
	if err != nil {
		return err
	}
	for i, log := range logs {
		if _, path := log.SegmentLocation(0); slices.Contains(files.opened, path) {
			if err := s.readLog(ctx, log, i == len(logs)-1); err != nil {
				return classify(path, err)
			}
			s.tail = path
		}
	}
	return nil
}

// classify takes an error of reading a file for damage, unless the operating system has refused the read.
func classify(path string, err error) error {
	errno, fromSystem := errors.AsType[syscall.Errno](err)
	// A damaged offset causes EINVAL, and a bad sector EIO.
	refused := fromSystem && !slices.Contains([]syscall.Errno{syscall.ENOENT, syscall.EINVAL, syscall.EIO}, errno)
	if err == nil || refused || errors.Is(err, raftdir.ErrDamaged) {
		return err
	}
	return raftdir.Damaged(path, "%s", strings.Join(strings.Fields(err.Error()), " "))
}

func (s *store) readTables(ctx context.Context, files *tablesOnly) (err error) {
	defer func() {
		if failure := recover(); failure != nil { // Pebble trusts the parts of its files that have no checksum.
			err = fmt.Errorf("%v", failure)
		}
	}()
	db, err := pebble.Open(string(s.dir), readOnly(files))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	levels, err := db.SSTables()
	if err != nil {
		return err
	}
	for _, table := range slices.Concat(levels...) {
		path := filepath.Join(string(s.dir), table.BackingSSTNum.String()+".sst")
		err := errors.Join(ctx.Err(), verifyTable(ctx, files, path))
		if errors.Is(err, fs.ErrNotExist) {
			return raftdir.Damaged(path, "it is missing, or %s has lost its end", filepath.Base(s.manifest()))
		}
		if err != nil {
			return err
		}
	}
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte(groupcommit.MarkerKey)})
	if err != nil {
		return err
	}
	for it.First(); it.Valid() && err == nil; it.Next() {
		err = s.set(it.Key(), it.Value())
	}
	return errors.Join(err, it.Close())
}

func verifyTable(ctx context.Context, files vfs.FS, path string) error {
	file, err := files.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(file)
	if err != nil {
		return errors.Join(err, file.Close())
	}
	table, err := sstable.NewReader(ctx, readable, sstable.ReaderOptions{})
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(table.ValidateBlockChecksums(), table.Close())
}

// readLog applies one of Pebble's logs. Only the last may end in an invalid record, because Pebble syncs a log before it
// begins the next.
func (s *store) readLog(ctx context.Context, log wal.LogicalLog, last bool) (err error) {
	records := log.OpenForRead()
	defer func() { err = errors.Join(err, records.Close()) }()
	var batch bytes.Buffer
	for ctx.Err() == nil {
		r, offset, err := records.NextRecord()
		mayBeTorn := last && errors.Is(err, record.ErrUnexpectedEOF)
		if errors.Is(err, io.EOF) || mayBeTorn {
			return nil
		}
		if batch.Reset(); err == nil {
			_, err = io.Copy(&batch, r)
		}
		if err != nil {
			return fmt.Errorf("the record at byte %d is invalid: %w", offset.Physical, err)
		}
		if err := s.applyBatch(batch.Bytes()); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (s *store) applyBatch(batch []byte) error {
	header, _ := batchrepr.ReadHeader(batch) // The log's reader has checked the length.
	if s.nextSequence != 0 && uint64(header.SeqNum) != s.nextSequence {
		return s.lost("the changes %d to %d are missing", s.nextSequence, uint64(header.SeqNum)-1)
	}
	s.nextSequence = uint64(header.SeqNum) + uint64(header.Count)
	for changes := batchrepr.Read(batch); ; {
		kind, key, value, ok, err := changes.Next()
		if !ok {
			return err
		}
		switch before := s.writes; kind {
		case pebble.InternalKeyKindDelete:
			s.delete(key)
		case pebble.InternalKeyKindSet:
			if err := s.set(key, value); err != nil {
				return err
			}
			if s.writes > before+1 {
				return s.lost("the writes %d to %d are missing", before+1, s.writes-1)
			}
		}
	}
}

// lost returns the damage of a store that lacks writes although its files could be read. Such writes were at the end of a
// log, or in a table that the end of the manifest had named.
func (s *store) lost(format string, args ...any) *raftdir.Damage {
	cause, manifest := fmt.Sprintf(format, args...), s.manifest()
	switch {
	case manifest == "":
		return raftdir.Damaged(string(s.dir), "its files are missing: %s", cause)
	case endsInvalid(manifest):
		return raftdir.Damaged(manifest, "a record is invalid: %s", cause)
	case s.tail == "":
		return raftdir.Damaged(string(s.dir), "a .log file is missing, or %s has lost its end: %s", filepath.Base(manifest), cause)
	}
	return raftdir.Damaged(s.tail, "its valid records end too early, or a later .log file is missing: %s", cause)
}

// manifest returns the path of Pebble's current manifest, or "".
func (s *store) manifest() string {
	found, err := pebble.Peek(string(s.dir), vfs.Default)
	if err != nil {
		return ""
	}
	return found.ManifestFilename
}

func endsInvalid(manifest string) bool {
	file, err := os.Open(manifest)
	if err != nil {
		return true
	}
	defer func() { _ = file.Close() }() // read only
	for records := record.NewReader(file, 0); ; {
		if _, err := records.Next(); err != nil {
			return err != io.EOF
		}
	}
}
