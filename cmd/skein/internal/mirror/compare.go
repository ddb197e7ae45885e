package mirror

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
)

// maxRanges bounds the ranges that are printed for a table. The last one covers all further differences.
const maxRanges = 50

// comparison compares one table. A row's checksum is 60 bits of the MD5 of its text, and a table's is their sum.
type comparison struct {
	*session
	snapshot *pgsource.Snapshot
	changes  *changes
	table    *table
	key      []column
	// temporary lists the tables that the comparison has created in Skein's open transaction.
	temporary []string
}

// compare reports whether a table in Skein, with its pending changes, equals the snapshot's table. It also returns the
// lines to print.
func (s *session) compare(ctx context.Context, snapshot *pgsource.Snapshot, pending *changes) (bool, []string, error) {
	t := pending.table
	c := &comparison{session: s, snapshot: snapshot, changes: pending, table: t}
	for _, name := range t.key() {
		c.key = append(c.key, t.Columns[t.column(name)])
	}
	defer func() {
		if len(c.temporary) > 0 {
			_ = c.target.exec(ctx, "DROP TABLE %s", strings.Join(c.temporary, ", ")) // The rollback drops them too.
		}
	}()
	ours, err := c.skeinRows(ctx)
	if err != nil {
		return false, nil, err
	}
	total, err := c.target.query(ctx, "SELECT coalesce(sum(sign), 0)::text, coalesce(sum((sign * checksum)::decimal(38,0)), 0)::text FROM ("+ours+") r", nil)
	if err != nil {
		return false, nil, err
	}
	scans, err := planScans(ctx, snapshot, s.source.publication, t, t.leaves())
	if err != nil {
		return false, nil, err
	}
	rows, sum, err := c.sourceTotal(ctx, allRanges(scans))
	if err != nil || rows == total[0][0].integer() && sum == total[0][1].text {
		return true, []string{fmt.Sprintf("%s: equal, %d rows", t, rows)}, err
	}
	lines, err := c.differences(ctx, ours, allRanges(scans))
	return false, append([]string{fmt.Sprintf("%s: differs, with %d rows in PostgreSQL and %s in Skein", t, rows, total[0][0].text)}, lines...), err
}

func (c *comparison) sourceChecksum() string {
	values := join(c.table.Columns, ", ", func(_ int, c column) string { return c.converted(sqllex.QuoteName(c.Name)) })
	return "('x' || md5(convert_to(ROW(" + values + ")::text, 'UTF8')))::bit(60)::int8"
}

// signed selects the key as k0, k1, ..., a checksum and a sign.
func (c *comparison) signed(sign int, checksum, from string) string {
	keys := join(c.key, "", func(i int, c column) string { return fmt.Sprintf("%s AS k%d, ", sqllex.QuoteName(c.Name), i) })
	return fmt.Sprintf("SELECT %s%s AS checksum, %d AS sign FROM %s", keys, checksum, sign, from)
}

func (c *comparison) createTemporary(ctx context.Context, columns []column) (client.Table, *table, error) {
	name := client.Table{Schema: "pg_temp", Name: "_verify_" + newID()}
	c.temporary = append(c.temporary, quoted(name))
	return name, &table{Schema: c.table.Schema, Name: c.table.Name, Columns: columns}, c.target.create(ctx, name, columns, nil)
}

// skeinRows returns a signed query for the rows that the table has after its pending changes.
func (c *comparison) skeinRows(ctx context.Context) (_ string, err error) {
	values := join(c.table.Columns, ", ", func(_ int, c column) string { return c.stored() })
	stored, checksum := c.target.nameOf(c.table), "('0x' || left(md5(ROW("+values+")::text), 15))::bigint"
	// A missing row leaves its unchanged values NULL, and so shows as a difference.
	if err := c.readUnchanged(ctx, c.changes); errors.Is(err, errReplay) {
		return "", needsCopy("the mirror has too many large values left to apply")
	} else if err != nil && !isOutdated(err) {
		return "", err
	}
	var inserted, deleted []row
	for _, p := range c.changes.pending(func(*pendingRow) bool { return true }) {
		for range p.count {
			inserted = append(inserted, slices.Clone(p.values))
		}
		for range -p.count {
			deleted = append(deleted, slices.Clone(p.values))
		}
	}
	if c.changes.replaceAll && len(c.changes.rows) > 0 {
		return "", needsCopy("it has no key, and its generated values are changing")
	}
	if err := c.complete(ctx, slices.Concat(inserted, deleted)); err != nil {
		return "", err
	}
	store := func(columns []column, rows []row) string {
		if err != nil {
			return ""
		}
		name, shape, failed := c.createTemporary(ctx, columns)
		if err = failed; err == nil {
			err = c.target.ingest(ctx, name, readerOf(shape, rows))
		}
		return quoted(name)
	}
	kept := stored + " t"
	if c.changes.truncated {
		kept += " WHERE false"
	} else if len(c.changes.deleted) > 0 {
		var identity []column
		for _, at := range c.changes.match {
			identity = append(identity, c.table.Columns[at])
		}
		same := join(identity, " AND ", func(_ int, c column) string { return fmt.Sprintf("d.%s = t.%[1]s", sqllex.QuoteName(c.Name)) })
		kept += " WHERE NOT EXISTS (SELECT 1 FROM " + store(identity, c.changes.deleted) + " d WHERE " + same + ")"
	}
	query := c.signed(1, checksum, kept)
	for sign, rows := range map[int][]row{1: inserted, -1: deleted} {
		if len(rows) > 0 {
			query += " UNION ALL " + c.signed(sign, checksum, store(c.table.Columns, rows)+" t")
		}
	}
	return query, err
}

// complete gives pending rows their generated values.
func (c *comparison) complete(ctx context.Context, rows []row) error {
	readers, err := c.snapshot.Readers(ctx, 1)
	if err != nil {
		return err
	}
	return c.source.on(readers[0]).generate(ctx, c.table, rows)
}

func (c *comparison) sourceTotal(ctx context.Context, pieces []piece) (rows int64, _ string, _ error) {
	readers, err := c.snapshot.Readers(ctx, 1)
	var sum, part big.Int
	for _, p := range pieces {
		if err == nil {
			err = p.read(ctx, readers[0], "count(*), coalesce(sum("+c.sourceChecksum()+"), 0)", func(values [][]byte) bool {
				rows += borrowedCell(values[0]).integer()
				part.SetString(string(values[1]), 10)
				sum.Add(&sum, &part)
				return true
			})
		}
	}
	return rows, sum.String(), err
}

// keyRange is a range of consecutive keys whose rows differ.
type keyRange struct {
	first, last               string
	missing, surplus, changed int64
}

// differences sends the checksum of each source row to Skein, and compares the checksums there.
func (c *comparison) differences(ctx context.Context, ours string, pieces []piece) (lines []string, _ error) {
	name, shape, err := c.createTemporary(ctx, append(slices.Clone(c.key), column{Name: "_mirror_checksum", Target: sqlType{Name: "bigint"}}))
	if err != nil {
		return nil, err
	}
	checksums := transfer{snapshot: c.snapshot, parallel: 1, writers: []*target{c.target.target}}
	if _, err := checksums.run(ctx, load{into: name, shape: shape, selected: strings.TrimPrefix(columnList(c.key)+", "+c.sourceChecksum(), ", ")}, pieces); err != nil {
		return nil, err
	}
	both := ours + " UNION ALL " + c.signed(-1, "_mirror_checksum", quoted(name))
	if len(c.key) == 0 {
		err := c.target.eachRow(ctx, "SELECT sum(greatest(-n, 0))::text, sum(greatest(n, 0))::text FROM (SELECT sum(sign) AS n FROM ("+both+") r GROUP BY checksum) g", nil, func(r row) {
			lines = append(lines, fmt.Sprintf("  it has no key: %s rows only in PostgreSQL, %s only in Skein", r[0].text, r[1].text))
		})
		return lines, err
	}
	keys := join(c.key, ", ", func(i int, _ column) string { return fmt.Sprint("k", i) })
	var ranges []*keyRange
	previous := int64(-1)
	err = c.target.eachRow(ctx, fmt.Sprintf(`SELECT place, ROW(%s)::text, n::bigint FROM (
		SELECT %[1]s, sum(sign) AS n, sum(sign * checksum) AS rest, row_number() OVER (ORDER BY %[1]s) AS place FROM (%s) r GROUP BY %[1]s) g
		WHERE n <> 0 OR rest <> 0 ORDER BY place`, keys, both), nil, func(r row) {
		if r[0].integer() != previous+1 && len(ranges) < maxRanges {
			ranges = append(ranges, &keyRange{first: r[1].text})
		}
		open := ranges[len(ranges)-1]
		previous, open.last = r[0].integer(), r[1].text
		switch n := r[2].integer(); {
		case n < 0:
			open.missing++
		case n > 0:
			open.surplus++
		default:
			open.changed++
		}
	})
	for _, r := range ranges {
		lines = append(lines, fmt.Sprintf("  keys %s to %s: %d rows only in PostgreSQL, %d only in Skein, %d with other values", r.first, r.last, r.missing, r.surplus, r.changed))
	}
	return lines, err
}
