package backup

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/client"
)

const (
	// chunkRows is the number of row ids that one file covers.
	chunkRows = 1 << 19
	// hashedAtOnce bounds the arguments of one call of skein_hash.
	hashedAtOnce = 64
	bufferBytes  = 1 << 20
)

// errTabletChanged says that the rows of a chunk are no longer in its tablet.
var errTabletChanged = errors.New("a tablet was split or merged")

// chunk is the rows of a tablet whose ids lie in one range.
type chunk struct {
	tablet, number, rows int64
	// key begins the name of its file. It changes with the rows and with the table's columns.
	key string
}

// columnRefs returns the names that skein.stored_rows gives to the columns of a table.
func columnRefs(t *catalog.Table) (refs []string) {
	for i := range t.Columns {
		refs = append(refs, fmt.Sprintf("c%d", t.ColumnID(i)))
	}
	return refs
}

// listChunks has the workers hash the table's rows. No row leaves the cluster.
func listChunks(ctx context.Context, c *client.Client, t *catalog.Table) (chunks []chunk, _ error) {
	hash, columns := "row_id", sha256.New()
	for part := range slices.Chunk(columnRefs(t), hashedAtOnce) {
		hash = "skein_hash(" + hash + ", " + strings.Join(part, ", ") + ")"
	}
	for _, c := range t.Columns {
		fmt.Fprintf(columns, "%q %s\n", c.Name, catalog.TypeDefinition(c.Type))
	}
	r, err := c.Run(ctx, fmt.Sprintf("SELECT tablet, row_id / %d, count(*), sum(%s::decimal(19, 0))::text FROM skein.stored_rows(%d) GROUP BY 1, 2 ORDER BY 1, 2", chunkRows, hash, t.ID))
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
			k.key = hex.EncodeToString(key[:16])
			chunks = append(chunks, k)
		}
	}
}

// copyTable returns the files of a table, and writes those of which the location has no intact copy.
func (b *backup) copyTable(ctx context.Context, c *client.Client, t *catalog.Table, inOrder bool) ([]file, error) {
	chunks, err := listChunks(ctx, c, t)
	if err == nil && inOrder {
		err = sortChunks(ctx, c, t, chunks)
	}
	if err != nil {
		return nil, err
	}
	files := make([]file, len(chunks))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(b.Jobs)
	for i, k := range chunks {
		var reused bool
		if files[i], reused = b.reusable(k); !reused {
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

func (b *backup) copyChunk(ctx context.Context, c *client.Client, t *catalog.Table, k chunk) (file, error) {
	folder := unsafeInPaths.ReplaceAllString(t.Schema, "_") + "." + unsafeInPaths.ReplaceAllString(t.Name, "_")
	// A path is never written twice, because another copy of the rows has another checksum.
	f := file{Path: fmt.Sprintf("data/%s/%s-%08x.arrow", strings.ToLower(folder), k.key, rand.Uint32())}
	r, err := c.Run(ctx, fmt.Sprintf("SELECT %s FROM skein.stored_rows(%d) WHERE tablet = %d AND row_id >= %d AND row_id < %d",
		strings.Join(columnRefs(t), ", "), t.ID, k.tablet, k.number*chunkRows, (k.number+1)*chunkRows))
	if err != nil {
		return f, err
	}
	defer r.Close()
	upload, err := b.to.store.Create(ctx, b.to.root+f.Path)
	if err != nil {
		return f, err
	}
	defer upload.Abort()
	sum, size := sha256.New(), &counter{meter: b.meter}
	if err = b.writeRows(&f, io.MultiWriter(upload, sum, size), coltype.StorageSchema(t.ArrowSchema()), r); err != nil {
		return f, err
	}
	if f.Rows != k.rows {
		return f, errTabletChanged
	}
	f.Bytes, f.SHA256 = size.bytes, hex.EncodeToString(sum.Sum(nil))
	entry, err := json.Marshal(f)
	if err == nil {
		err = upload.Commit()
	}
	if err == nil { // Read the file back to verify it. The meter has already counted its bytes.
		err = b.to.check(ctx, f, &meter{})
	}
	if err == nil {
		err = b.to.write(ctx, f.Path+doneSuffix, entry)
	}
	if err != nil {
		return f, err
	}
	b.accept(f, true)
	return f, nil
}

// writeRows writes a result as an Arrow IPC file with the names of schema, and describes its rows in f.
func (b *backup) writeRows(f *file, to io.Writer, schema *arrow.Schema, r *client.Result) error {
	buffered := bufio.NewWriterSize(to, bufferBytes)
	w, err := ipc.NewFileWriter(buffered, ipc.WithSchema(schema), ipc.WithZstd())
	if err != nil {
		return err
	}
	for {
		batch, err := r.Next()
		if err != nil {
			return err
		}
		if batch == nil {
			return errors.Join(w.Close(), buffered.Flush())
		}
		named := array.NewRecordBatch(schema, batch.Columns(), batch.NumRows())
		err = w.Write(named)
		named.Release()
		if err != nil {
			return err
		}
		f.Rows += batch.NumRows()
		f.Infinite = f.Infinite || slices.ContainsFunc(batch.Columns(), hasInfinity)
		f.InfiniteInterval = f.InfiniteInterval || slices.ContainsFunc(batch.Columns(), hasInfiniteInterval)
		b.meter.rows.Add(batch.NumRows())
	}
}

// counter counts the bytes of one file.
type counter struct {
	bytes int64
	meter *meter
}

func (c *counter) Write(p []byte) (int, error) {
	c.bytes += int64(len(p))
	c.meter.bytes.Add(int64(len(p)))
	return len(p), nil
}
