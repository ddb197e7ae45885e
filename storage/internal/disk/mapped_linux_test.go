package disk

import (
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/dgraph-io/badger/v4"
	"github.com/lni/vfs/hook"

	"skein/internal/base/reserve"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestLogsAreAllocatedBeforeBadgerWrites fails too if Badger's files do not come through the hook.
func TestLogsAreAllocatedBeforeBadgerWrites(t *testing.T) {
	const threshold, writers = 1 << 10, 3
	dir := t.TempDir()
	a := NewAllocator(dir, threshold, slog.New(slog.DiscardHandler))
	db, err := badger.Open(badger.DefaultOptions(dir).WithLogger(nil).WithValueThreshold(threshold).
		WithMemTableSize(1 << 20).WithValueLogFileSize(1 << 20))
	must(t, err)
	defer func() { must(t, db.Close()); must(t, a.Close()) }()
	commit := func(random *rand.Rand) error {
		txn, growth := db.NewTransaction(true), Growth{}
		defer txn.Discard()
		for range 1 + random.IntN(60) {
			key, value := fmt.Append(nil, random.Uint64()), make([]byte, random.IntN(3*threshold))
			a.Count(&growth, len(key), len(value))
			if err := txn.Set(key, value); err != nil {
				return err
			}
		}
		return a.Commit(growth, txn.Commit)
	}
	for round := range uint64(120) {
		var group sync.WaitGroup
		for writer := range uint64(writers) {
			group.Go(func() {
				if err := commit(rand.New(rand.NewPCG(round, writer))); err != nil {
					t.Error(err)
				}
			})
		}
		group.Wait()
		files, err := List(dir)
		must(t, err)
		for l, names := range map[*activeLog][]string{&a.mem: files.MemLogs, &a.values: files.ValueLogs} {
			path := filepath.Join(dir, names[len(names)-1])
			end, err := scanLog(path, 0, math.MaxUint64)
			must(t, err)
			info, err := os.Stat(path)
			must(t, err)
			if l.file == nil || l.file.Name() != path || end.offset > l.end+logHead || l.end+logSlack > reserve.Allocated(info) {
				t.Fatalf("%s ends at %d and takes %d bytes, but the allocator has %+v", path, end.offset, reserve.Allocated(info), l)
			}
		}
	}
	if file, _ := a.ValueLogEnd(); file < 3 || strings.HasSuffix(a.mem.file.Name(), "01.mem") {
		t.Error("the logs were not switched")
	}
}

func TestATableIsCreatedWholeDespiteFailures(t *testing.T) {
	const size = 300 << 10
	dir := t.TempDir()
	a := NewAllocator(dir, 1, slog.New(slog.DiscardHandler))
	defer func() { must(t, a.Close()) }()
	failures := []error{syscall.ENOMEM, syscall.ENOSPC}
	must(t, hook.Map(filepath.Join(dir, "000001.sst"), os.O_CREATE|os.O_RDWR|os.O_EXCL, size, func(f *os.File) (err error) {
		if len(failures) > 0 {
			err, failures = failures[0], failures[1:]
			return err
		}
		info, err := f.Stat()
		if must(t, err); info.Size() != 0 || reserve.Allocated(info) < size {
			t.Errorf("the table has size %d and takes %d bytes", info.Size(), reserve.Allocated(info))
		}
		return f.Close()
	}))
	if len(failures) > 0 {
		t.Error("the creation was not repeated")
	}
}
