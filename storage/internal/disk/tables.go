package disk

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/table"
)

const blockBytes = 4 << 10

// tableFile is an SSTable.
type tableFile struct {
	name        string
	level       uint32
	compression options.CompressionType

	// Set by verify:
	whole             bool
	version           uint64 // the greatest
	smallest, biggest []byte // keys
}

// verify checks the checksums of the table's index and blocks. It turns Badger's panics into errors.
func (f *tableFile) verify(dir string) (err error) {
	data, err := os.ReadFile(filepath.Join(dir, f.name))
	if isGone(err) {
		return damagedFile(dir, f.name, errors.New("it is missing, or MANIFEST has lost the record of its removal"))
	}
	if err != nil {
		return readFailed(dir, f.name, err)
	}
	defer func() {
		if recover() != nil || err != nil {
			err = damagedFile(dir, f.name, errors.New("it does not parse or fails its checksums"))
		}
	}()
	t, err := table.OpenInMemoryTable(data, uint64(FileNumber(f.name)),
		&table.Options{ChkMode: options.OnBlockRead, Compression: f.compression, BlockSize: blockBytes})
	if err != nil {
		return err
	}
	if err := t.VerifyChecksum(); err != nil {
		return err
	}
	f.whole, f.version, f.smallest, f.biggest = true, t.MaxVersion(), userKey(t.Smallest()), userKey(t.Biggest())
	return nil
}
