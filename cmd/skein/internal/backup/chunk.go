package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/cli/client"
)

// keyBytes is the size of the key that begins the name of a file.
const keyBytes = 16

// errTabletChanged says that the rows of a chunk are no longer in its tablet.
var errTabletChanged = errors.New("a tablet was split or merged")

// chunkRows returns the number of row ids that one chunk of a table covers. No file has rows of two chunks.
func chunkRows(t *catalog.Table) int64 {
	if t.HasSortKey() { // The query for each file reads most blocks of a sorted run, which has up to 1 << 23 rows.
		return 1 << 21
	}
	return 1 << 19
}

// scanOf returns the SQL that scans a table as of the backup, with skein.stored_rows or skein.backup_rows.
func (b *backup) scanOf(function string, t *catalog.Table) string {
	if b.moment != 0 {
		return fmt.Sprintf("skein.%s(%d, %d)", function, t.ID, b.moment)
	}
	return fmt.Sprintf("skein.%s(%d)", function, t.ID)
}

// eachBatch runs a query, and visits its batches up to the first error.
func eachBatch(ctx context.Context, c *client.Client, query string, visit func(arrow.RecordBatch) error) error {
	r, err := c.Run(ctx, query)
	if err != nil {
		return err
	}
	defer r.Close()
	for {
		batch, err := r.Next()
		if batch == nil {
			return err
		}
		if err := visit(batch); err != nil {
			return err
		}
	}
}

// bigints returns the values of a column of that type.
func bigints(batch arrow.RecordBatch, column int) []int64 {
	return batch.Column(column).(*array.Int64).Int64Values()
}

// unsafeInPaths matches what some file system or object store would refuse or misread.
var unsafeInPaths = regexp.MustCompile(`[^A-Za-z0-9_-]`)

// folderOf returns the folder of a table's files. An encrypted location shows no names.
func (b *backup) folderOf(t *catalog.Table) string {
	if b.Keys.Encrypts() {
		return fmt.Sprintf("data/%d", t.ID)
	}
	return "data/" + strings.ToLower(unsafeInPaths.ReplaceAllString(t.Schema, "_")+"."+unsafeInPaths.ReplaceAllString(t.Name, "_"))
}

// isNamedFolder reports whether a folder is that of a table in an unencrypted backup.
func isNamedFolder(folder string) bool { return strings.Contains(folder, ".") }

// newStem returns a path without its suffix. A path is never written twice, because another copy of the rows has another checksum.
func (b *backup) newStem(t *catalog.Table, key string) string {
	return fmt.Sprintf("%s/%s-%08x", b.folderOf(t), key, rand.Uint32())
}

// writeRows writes the result of a query to a file, and verifies it. The result must have the given number of rows.
// Its first columns are those of the table, and only visit sees any others.
func (b *backup) writeRows(ctx context.Context, c *client.Client, t *catalog.Table, stem, query string, rows int64, visit func(arrow.RecordBatch)) (file, error) {
	if err := b.to.store.RefusePlaintext(ctx); err != nil { // Encryption may have been turned on meanwhile.
		return file{}, err
	}
	w, err := b.to.store.BufferRows(ctx, stem, backupstore.Schema(t), &b.meter.Progress)
	if err != nil {
		return file{}, err
	}
	defer w.Abort()
	err = eachBatch(ctx, c, query, func(batch arrow.RecordBatch) error {
		visit(batch)
		b.effort.rows.Add(batch.NumRows())
		return w.Write(batch)
	})
	if err != nil {
		return file{}, err
	}
	if w.Rows() != rows {
		return file{}, errTabletChanged
	}
	f, err := w.Commit()
	if err != nil {
		return file{}, err
	}
	return f, b.to.store.Check(ctx, f, nil) // The meter has already counted its bytes.
}

// noteWritten offers a new file to later attempts of this backup, and to a backup that resumes it.
func (b *backup) noteWritten(ctx context.Context, f file) error {
	entry, _ := json.Marshal(f) // It has only texts, integers and booleans.
	if err := b.to.store.Write(ctx, f.Path+doneSuffix, entry); err != nil {
		return err
	}
	b.known.add(candidate{file: f, intact: true})
	b.advance(f.Path)
	return nil
}
