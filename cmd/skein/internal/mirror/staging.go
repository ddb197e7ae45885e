package mirror

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
)

// missingRows bounds the addresses that a resumed copy holds in memory.
const missingRows = 500_000

// versionColumns identify the version of a source row in a staging table by its file, ctid and xmin. A row version is
// immutable, so a staged version that a new snapshot also sees need not be read again.
var versionColumns = []column{
	{Name: "_mirror_file", Target: sqlType{Name: "bigint"}}, {Name: "_mirror_ctid", Target: sqlType{Name: "bigint"}}, {Name: "_mirror_xmin", Target: sqlType{Name: "bigint"}},
}

const sameVersion = "a._mirror_file = b._mirror_file AND a._mirror_ctid = b._mirror_ctid AND a._mirror_xmin = b._mirror_xmin"

// stagingPrefix begins the names of the tables that copies fill.
func (t *store) stagingPrefix() string { return "_mirror_" + t.state.ID + "_" }

func (t *store) stagingPrefixOf(oid uint32) string {
	return fmt.Sprintf("%s%08x_", t.stagingPrefix(), oid)
}

// dropStaging drops the staging tables, except those of some entries.
func (t *store) dropStaging(ctx context.Context, except []*entry) error {
	ids, err := t.tableIDs(ctx)
	for name := range ids {
		needs := func(e *entry) bool { return strings.HasPrefix(name.Name, t.stagingPrefixOf(e.OID)) }
		if err == nil && strings.HasPrefix(name.Name, t.stagingPrefix()) && !slices.ContainsFunc(except, needs) {
			err = t.discard(ctx, name)
		}
	}
	return err
}

// discard drops a staging table. It sets the marker first, which a table from --once, release 0.3 or a backup lacks.
func (t *store) discard(ctx context.Context, name client.Table) error {
	if err := t.protect(ctx, name); err != nil {
		return err
	}
	return t.exec(ctx, "DROP TABLE %s", quoted(name))
}

// stagingName returns a new name for a staging table, and the prefix that it shares with those of the same definition.
func (c *copier) stagingName(t *table, private bool) (_ client.Table, same string) {
	meaning := []any{c.started, t.Columns, t.key(), private}
	if slices.ContainsFunc(t.Columns, func(c column) bool { return c.Generated == "v" }) {
		meaning = append(meaning, t.Fingerprints) // A new expression changes the values, but not the rows' versions.
	}
	encoded, _ := json.Marshal(meaning) // these types have no value that fails
	ours := c.target.stagingPrefixOf(t.OID)
	same = fmt.Sprintf("%s%.5x_", ours, sha256.Sum256(encoded))
	return client.Table{Schema: c.target.tableOf(t).Schema, Name: same + newID()[:6]}, same
}

// openStaging returns the staging table of an interrupted copy of the same definition, or else a new one.
func (c *copier) openStaging(ctx context.Context, t *table, resumable, private bool) (name client.Table, resumed bool, err error) {
	name, same := c.stagingName(t, private)
	ours, created := c.target.stagingPrefixOf(t.OID), false
	for old := range c.existing {
		switch {
		case err != nil || !strings.HasPrefix(old.Name, ours):
		case c.unused[old] && strings.HasPrefix(old.Name, same):
			name, created = old, true
		case resumable && !resumed && old.Schema == name.Schema && strings.HasPrefix(old.Name, same):
			// The rename fences off writes of the interrupted copy that are still in flight.
			if resumed, err = true, c.target.protect(ctx, old); err == nil {
				err = c.target.exec(ctx, "ALTER TABLE %s RENAME TO %s", quoted(old), sqllex.QuoteName(name.Name))
			}
		default:
			err = c.target.discard(ctx, old)
		}
	}
	if err == nil && !resumed && !created {
		err = c.target.create(ctx, name, t.Columns, t.key())
	}
	if err == nil && private {
		err = c.target.exec(ctx, "ALTER TABLE %s ENABLE ROW LEVEL SECURITY", quoted(name))
	}
	return name, resumed, err
}

// resume brings a staging table to the snapshot. For the blocks that were read before, it reads only the versions
// of the rows, deletes the staged rows that are not among them, and reads those that are missing.
func (c *copier) resume(ctx context.Context, scans []*scan, rows load) error {
	staging := quoted(rows.into)
	lasts, err := c.target.query(ctx, "SELECT _mirror_file, max(_mirror_ctid) FROM "+staging+" GROUP BY 1", nil)
	if err != nil {
		return err
	}
	reached := map[string]int64{}
	for _, r := range lasts {
		reached[r[0].text] = r[1].integer()>>offsetBits + 1
	}
	var read, unread []piece
	for _, s := range scans {
		end := min(reached[s.file], s.Blocks)
		read, unread = append(read, s.ranges(0, end)...), append(unread, s.ranges(end, s.Blocks)...)
	}
	versions := load{shape: &table{Schema: rows.shape.Schema, Name: rows.shape.Name, Columns: versionColumns}, versions: true,
		into: client.Table{Schema: rows.into.Schema, Name: c.target.stagingPrefixOf(rows.shape.OID) + "v" + newID()[:6]}}
	if err := c.target.create(ctx, versions.into, versionColumns, nil); err != nil {
		return err
	}
	live := quoted(versions.into)
	expected, err := c.run(ctx, versions, read)
	if err == nil {
		err = c.target.exec(ctx, "DELETE FROM %s a WHERE NOT EXISTS (SELECT 1 FROM %s b WHERE %s)", staging, live, sameVersion)
	}
	if err == nil {
		err = c.target.exec(ctx, "DELETE FROM %s a WHERE EXISTS (SELECT 1 FROM %s b WHERE %s)", live, staging, sameVersion)
	}
	for _, s := range scans {
		if err == nil && reached[s.file] > 0 {
			err = c.readMissing(ctx, s, live, rows)
		}
	}
	if err == nil {
		err = c.target.exec(ctx, "DROP TABLE %s", live)
	}
	if err != nil {
		return err
	}
	more, err := c.run(ctx, rows, unread)
	if err != nil {
		return err
	}
	count, err := c.target.query(ctx, "SELECT count(*) FROM "+staging, nil)
	if err != nil || count[0][0].integer() == expected+more {
		return err
	}
	if err := c.target.discard(ctx, rows.into); err != nil {
		return err
	}
	return fmt.Errorf("the resumed copy of %s has %s rows instead of %d: %w", rows.shape, count[0][0].text, expected+more, errRestart)
}

// readMissing reads the rows of a scan whose versions a table in Skein lists.
func (c *copier) readMissing(ctx context.Context, s *scan, versions string, rows load) error {
	for after := int64(-1); ; {
		var addresses []int64
		err := c.target.eachRow(ctx, fmt.Sprintf("SELECT _mirror_ctid FROM %s WHERE _mirror_file = %s AND _mirror_ctid > %d ORDER BY 1 LIMIT %d", versions, s.file, after, missingRows),
			nil, func(r row) { addresses = append(addresses, r[0].integer()) })
		if err != nil || len(addresses) == 0 {
			return err
		}
		if _, err := c.run(ctx, rows, s.rowsAt(addresses)); err != nil {
			return err
		}
		after = addresses[len(addresses)-1]
	}
}
