package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/sqllex"
)

const (
	// pieceBytes is how much of a table, with its TOAST data, one statement reads.
	pieceBytes = 4 << 20
	// offsetBits is the part of a row's address that is its place in its block.
	offsetBits = 16
)

// scan says how the rows of one leaf are read. Its exported fields are the result of scanQuery.
type scan struct {
	Blocks, BlockBytes, Bytes int64
	// Direct is false if the user may read a partition only through its table.
	Direct bool
	// Ranges means that the user may select by ctid.
	Ranges        bool
	Bound, Filter string // the conditions of the partition and of the publication

	table   *table
	leaf    part
	file    string // a number for the leaf and its storage
	version int
}

// scanQuery takes the OIDs of a leaf and of its table, and an expression for the row filter.
const scanQuery = `SELECT json_build_object('Blocks', pg_relation_size(leaf) / block, 'BlockBytes', block, 'Bytes', pg_table_size(leaf), 'Direct', direct,
	'Ranges', (SELECT bool_and(has_column_privilege(CASE WHEN direct THEN leaf ELSE root END, c, 'SELECT')) FROM unnest('{ctid,xmin}'::text[]) c)
		AND (direct OR has_column_privilege(root, 'tableoid', 'SELECT')),
	'Bound', CASE WHEN NOT direct THEN pg_get_partition_constraintdef(leaf) END, 'Filter', %[3]s)
FROM (VALUES (%[1]d::oid, %[2]d::oid, current_setting('block_size')::int)) t (leaf, root, block), LATERAL (SELECT leaf = root OR has_table_privilege(leaf, 'SELECT')) p (direct)`

func planScans(ctx context.Context, snapshot *pgsource.Snapshot, publication string, t *table, leaves []part) (scans []*scan, _ error) {
	readers, err := snapshot.Readers(ctx, 1)
	if err != nil {
		return nil, err
	}
	for _, leaf := range leaves {
		sender, filter := leaf, "NULL"
		if t.ViaRoot {
			sender = *t.root()
		}
		if sender.Filtered {
			filter = fmt.Sprintf("(SELECT pg_get_expr(prqual, prrelid) FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid WHERE prrelid = %d AND pubname = %s)",
				sender.OID, sqllex.QuoteString(publication))
		}
		s := &scan{table: t, leaf: leaf, file: strconv.FormatInt(int64(leaf.OID)<<32|int64(leaf.Storage), 10), version: snapshot.Version}
		rows, err := readers[0].Lookup(ctx, pgsource.Statement{SQL: fmt.Sprintf(scanQuery, leaf.OID, t.OID, filter)})
		if err == nil {
			err = json.Unmarshal(rows[0][0], s)
		}
		if err != nil {
			return nil, fmt.Errorf("reading %s from PostgreSQL: %w", leaf.Name, err)
		}
		// An empty table is read too, because the read finds out if it was truncated after the snapshot.
		s.Blocks, s.Ranges = max(s.Blocks, 1), s.Ranges && leaf.Kind == "r"
		scans = append(scans, s)
	}
	return scans, nil
}

// piece is the rows that one statement reads: a range of blocks, or the rows at some addresses.
type piece struct {
	*scan
	from, to  int64
	addresses []int64
}

func (s *scan) pieceBlocks() int64 { return max(pieceBytes/max(s.Bytes/s.Blocks, s.BlockBytes), 1) }

func (s *scan) ranges(from, to int64) (pieces []piece) {
	if !s.Ranges {
		return []piece{{scan: s}}
	}
	for step := s.pieceBlocks(); from < to; from += step {
		pieces = append(pieces, piece{scan: s, from: from, to: min(from+step, to)})
	}
	return pieces
}

func allRanges(scans []*scan) (pieces []piece) {
	for _, s := range scans {
		pieces = append(pieces, s.ranges(0, s.Blocks)...)
	}
	return pieces
}

// rowsAt returns the pieces that read the rows at sorted addresses. Each touches as many blocks as a range does.
func (s *scan) rowsAt(addresses []int64) (pieces []piece) {
	start, blocks := 0, int64(0)
	for i, address := range addresses {
		last := i+1 == len(addresses)
		if last || addresses[i+1]>>offsetBits != address>>offsetBits {
			blocks++
		}
		if last || blocks == s.pieceBlocks() {
			pieces, start, blocks = append(pieces, piece{scan: s, addresses: addresses[start : i+1]}), i+1, 0
		}
	}
	return pieces
}

// addressOf returns the address of a ctid such as (7,2).
func addressOf(ctid []byte) int64 {
	var block, number int64
	for _, b := range ctid {
		if b == ',' {
			block, number = number, 0
		} else if b >= '0' && b <= '9' {
			number = 10*number + int64(b-'0')
		}
	}
	return block<<offsetBits | number
}

func (p piece) condition() string {
	switch {
	case !p.Ranges:
		return "true"
	case p.addresses != nil:
		ctids := join(p.addresses, ",", func(_ int, a int64) string { return fmt.Sprintf(`"(%d,%d)"`, a>>offsetBits, a&(1<<offsetBits-1)) })
		return "ctid = ANY (" + sqllex.QuoteString("{"+ctids+"}") + "::tid[])"
	case p.version < 14_00_00: // PostgreSQL 13 has no TID range scan. A row takes at least 28 bytes of its block.
		return fmt.Sprintf("ctid = ANY (ARRAY(SELECT ROW(b, o)::text::tid FROM generate_series(%d, %d) b, generate_series(1, %d) o))", p.from, p.to-1, p.BlockBytes/28)
	}
	return fmt.Sprintf("ctid >= '(%d,0)' AND ctid < '(%d,0)'", p.from, p.to)
}

// read visits the result of a select list. No lock is held between pieces, and names are resolved in the current
// catalog. It therefore fails with errChanged unless the names still refer to the snapshot's columns and storage.
func (p piece) read(ctx context.Context, reader *pgsource.Conn, selected string, visit func([][]byte) bool) error {
	from, through, where := "ONLY "+p.leaf.Name, &p.leaf, ""
	if !p.Direct {
		if from, through = p.table.root().Name, p.table.root(); p.Ranges {
			where = fmt.Sprintf(" AND tableoid = %d", p.leaf.OID)
		}
	}
	for _, condition := range []string{p.Bound, p.Filter} {
		if condition != "" {
			where += " AND (" + condition + ")"
		}
	}
	err := reader.Read(ctx, pgsource.Query{
		SQL: fmt.Sprintf("SELECT %s FROM %s WHERE %s%s", selected, from, p.condition(), where), Unbounded: !p.Ranges,
		Guards: []pgsource.Statement{
			{SQL: fmt.Sprintf("SELECT %s FROM %s WHERE true%s LIMIT 0", columnList(p.table.Columns), from, where)},
			{SQL: fmt.Sprintf("SELECT coalesce(pg_relation_filenode(%d), 0) = %d AND (%t OR %d IN (SELECT relid::oid FROM pg_partition_ancestors(%[1]d)))",
				p.leaf.OID, p.leaf.Storage, p.Direct, p.table.OID)},
		},
		Check: func(results []*pgconn.Result) error {
			same := func(f pgconn.FieldDescription, c column) bool {
				return f.TableOID == through.OID && int(f.TableAttributeNumber) == slices.Index(through.Layout, c.Name)+1 && (c.Type != c.Base || f.DataTypeOID == c.Type)
			}
			if !slices.EqualFunc(results[0].FieldDescriptions, p.table.Columns, same) || string(results[1].Rows[0][0]) != "t" {
				return errChanged
			}
			return nil
		},
	}, visit)
	if err != nil {
		return fmt.Errorf("reading %s from PostgreSQL: %w", p.leaf.Name, err)
	}
	return nil
}
