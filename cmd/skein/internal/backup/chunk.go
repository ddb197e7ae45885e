package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/array"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/cli/client"
)

const (
	// hashedAtOnce bounds the arguments of one call of skein_hash.
	hashedAtOnce = 64
	keyBytes     = 16
)

// errTabletChanged says that the rows of a chunk are no longer in its tablet.
var errTabletChanged = errors.New("a tablet was split or merged")

// chunk is the rows of a tablet whose ids lie in one range.
type chunk struct {
	tablet, number, rows int64
	// key begins the name of its file. It changes with the rows and with the table's columns.
	key string
}

// chunkRows returns the number of row ids that one file of a table covers.
func chunkRows(t *catalog.Table) int64 {
	if t.HasSortKey() { // The query for each file reads most blocks of a sorted run, which has up to 1 << 23 rows.
		return 1 << 21
	}
	return 1 << 19
}

// storedRows returns the SQL that scans a table as of the backup.
func (b *backup) storedRows(t *catalog.Table) string {
	if b.moment != 0 {
		return fmt.Sprintf("skein.stored_rows(%d, %d)", t.ID, b.moment)
	}
	return fmt.Sprintf("skein.stored_rows(%d)", t.ID)
}

// listChunks has the workers hash the table's rows. No row leaves the cluster.
func (b *backup) listChunks(ctx context.Context, c *client.Client, t *catalog.Table) (chunks []chunk, _ error) {
	hash, columns := "row_id", sha256.New()
	for part := range slices.Chunk(backupstore.ColumnRefs(t), hashedAtOnce) {
		hash = "skein_hash(" + hash + ", " + strings.Join(part, ", ") + ")"
	}
	for _, c := range t.Columns {
		fmt.Fprintf(columns, "%q %s\n", c.Name, catalog.TypeDefinition(c.Type))
	}
	r, err := c.Run(ctx, fmt.Sprintf("SELECT tablet, row_id / %d, count(*), sum(%s::decimal(19, 0))::text FROM %s GROUP BY 1, 2 ORDER BY 1, 2",
		chunkRows(t), hash, b.storedRows(t)))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for {
		batch, err := r.Next()
		if batch == nil {
			return chunks, err
		}
		for i := range int(batch.NumRows()) {
			number := func(column int) int64 { return batch.Column(column).(*array.Int64).Value(i) }
			k := chunk{tablet: number(0), number: number(1), rows: number(2)}
			key := sha256.Sum256(fmt.Appendln(columns.Sum(nil), k.tablet, k.number, k.rows, batch.Column(3).ValueStr(i)))
			k.key = hex.EncodeToString(key[:keyBytes])
			if b.Keys.Encrypts() {
				k.key = b.blindKey(k.key)
			}
			chunks = append(chunks, k)
		}
	}
}

// copyTable returns the files of a table, and writes those of which the location has no intact copy.
func (b *backup) copyTable(ctx context.Context, c *client.Client, t *catalog.Table, inOrder bool) ([]file, error) {
	chunks, err := b.listChunks(ctx, c, t)
	if err == nil && inOrder {
		err = b.sortChunks(ctx, c, t, chunks)
	}
	if err != nil {
		return nil, err
	}
	files := make([]file, len(chunks))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(b.Jobs)
	for i, k := range chunks {
		var reused bool
		files[i], reused = b.reusable(k)
		if !reused {
			group.Go(func() (err error) {
				files[i], err = b.copyChunk(ctx, c, t, k)
				return err
			})
		}
	}
	return files, group.Wait()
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

// copyChunk writes a file, verifies it, and notes it for a backup that resumes this one.
func (b *backup) copyChunk(ctx context.Context, c *client.Client, t *catalog.Table, k chunk) (file, error) {
	if err := b.to.store.RefusePlaintext(ctx); err != nil { // Encryption may have been turned on meanwhile.
		return file{}, err
	}
	f, err := b.writeChunk(ctx, c, t, k)
	if err != nil {
		return f, err
	}
	if err := b.to.store.Check(ctx, f, nil); err != nil { // The meter has already counted its bytes.
		return f, err
	}
	entry, _ := json.Marshal(f) // It has only texts, integers and booleans.
	if err := b.to.store.Write(ctx, f.Path+doneSuffix, entry); err != nil {
		return f, err
	}
	b.accept(f, true)
	return f, nil
}

func (b *backup) writeChunk(ctx context.Context, c *client.Client, t *catalog.Table, k chunk) (file, error) {
	r, err := c.Run(ctx, fmt.Sprintf("SELECT %s FROM %s WHERE tablet = %d AND row_id >= %d AND row_id < %d",
		strings.Join(backupstore.ColumnRefs(t), ", "), b.storedRows(t), k.tablet, k.number*chunkRows(t), (k.number+1)*chunkRows(t)))
	if err != nil {
		return file{}, err
	}
	defer r.Close()
	// A path is never written twice, because another copy of the rows has another checksum.
	stem := fmt.Sprintf("%s/%s-%08x", b.folderOf(t), k.key, rand.Uint32())
	w, err := b.to.store.CreateRows(ctx, stem, backupstore.Schema(t), &b.meter.Progress)
	if err != nil {
		return file{}, err
	}
	defer w.Abort()
	for {
		batch, err := r.Next()
		if err != nil {
			return file{}, err
		} else if batch == nil {
			break
		}
		if err := w.Write(batch); err != nil {
			return file{}, err
		}
	}
	if w.Rows() != k.rows {
		return file{}, errTabletChanged
	}
	return w.Commit()
}
