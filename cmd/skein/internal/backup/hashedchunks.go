package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/cli/client"
)

// This file backs up a cluster below compatibility version 7. Such a cluster cannot prove that a row id still
// has its values, so the workers hash all rows. The files are those that release 0.6 writes and reuses.

// hashedAtOnce bounds the arguments of one call of skein_hash.
const hashedAtOnce = 64

// hashedChunk is the rows of a tablet whose ids lie in one range.
type hashedChunk struct {
	tablet, number, rows int64
	// key begins the name of its file. It changes with the rows and with the table's columns.
	key string
}

// copyByHashes returns the files of a table, and writes those of which the location has no intact copy.
func (b *backup) copyByHashes(ctx context.Context, c *client.Client, t *catalog.Table, inOrder bool) ([]file, error) {
	chunks, err := b.hashChunks(ctx, c, t)
	if err == nil && inOrder {
		err = sortByTablet(ctx, b, c, t, chunks, func(k hashedChunk) int64 { return k.tablet })
	}
	if err != nil {
		return nil, err
	}
	files := make([]file, len(chunks))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(b.Jobs)
	for i, k := range chunks {
		var reused bool
		files[i], reused = b.known.withKey(k.key, k.rows)
		if !reused {
			group.Go(func() (err error) {
				files[i], err = b.copyHashedChunk(ctx, c, t, k)
				return err
			})
		}
	}
	return files, group.Wait()
}

// hashChunks has the workers hash the table's rows. No row leaves the cluster.
func (b *backup) hashChunks(ctx context.Context, c *client.Client, t *catalog.Table) (chunks []hashedChunk, _ error) {
	hash, columns := "row_id", sha256.New()
	for part := range slices.Chunk(backupstore.ColumnRefs(t), hashedAtOnce) {
		hash = "skein_hash(" + hash + ", " + strings.Join(part, ", ") + ")"
	}
	for _, c := range t.Columns {
		fmt.Fprintf(columns, "%q %s\n", c.Name, catalog.TypeDefinition(c.Type))
	}
	query := fmt.Sprintf("SELECT tablet, row_id / %d, count(*), sum(%s::decimal(19, 0))::text FROM %s GROUP BY 1, 2 ORDER BY 1, 2",
		chunkRows(t), hash, b.scanOf("stored_rows", t))
	err := eachBatch(ctx, c, query, func(batch arrow.RecordBatch) error {
		for i := range int(batch.NumRows()) {
			k := hashedChunk{tablet: bigints(batch, 0)[i], number: bigints(batch, 1)[i], rows: bigints(batch, 2)[i]}
			key := sha256.Sum256(fmt.Appendln(columns.Sum(nil), k.tablet, k.number, k.rows, batch.Column(3).ValueStr(i)))
			k.key = b.blindKey(hex.EncodeToString(key[:keyBytes]))
			chunks = append(chunks, k)
			b.effort.rows.Add(k.rows)
		}
		return nil
	})
	return chunks, err
}

func (b *backup) copyHashedChunk(ctx context.Context, c *client.Client, t *catalog.Table, k hashedChunk) (file, error) {
	query := fmt.Sprintf("SELECT %s FROM %s WHERE tablet = %d AND row_id >= %d AND row_id < %d",
		strings.Join(backupstore.ColumnRefs(t), ", "), b.scanOf("stored_rows", t), k.tablet, k.number*chunkRows(t), (k.number+1)*chunkRows(t))
	f, err := b.writeRows(ctx, c, t, b.newStem(t, k.key), query, k.rows, func(arrow.RecordBatch) {})
	if err != nil {
		return f, err
	}
	return f, b.noteWritten(ctx, f)
}
