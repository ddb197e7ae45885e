package mirror

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// ALTER PUBLICATION takes a lock that conflicts with VACUUM and DDL, but not with reads and writes. Each statement
// locks one table and commits, so it holds no lock while it waits.
const (
	shortLockWait = 20 * time.Millisecond
	// longLockWait exceeds the default deadlock_timeout, after which autovacuum yields.
	longLockWait = 1200 * time.Millisecond
)

// ownsPublication is false with --publication and --once.
func (s *source) ownsPublication() bool { return s.publication == s.slot }

// createPublication creates an empty publication. Changes of a partitioned table arrive under the names
// of its partitions, because PostgreSQL would otherwise omit the TRUNCATE of one partition.
func (s *source) createPublication(ctx context.Context, owner string) error {
	var options string
	if s.sendsGenerated {
		options = " WITH (publish_generated_columns = stored)"
	}
	err := s.Exec(ctx, fmt.Sprintf("DROP PUBLICATION IF EXISTS %s; CREATE PUBLICATION %[1]s%s; COMMENT ON PUBLICATION %[1]s IS %[3]s", s.slot, options, sqllex.QuoteString(owner)))
	if err != nil {
		return fmt.Errorf("creating a publication, which needs the CREATE privilege on the database (--publication uses an existing one): %w", err)
	}
	return nil
}

func (s *source) dropPublication(ctx context.Context) error {
	if err := s.Exec(ctx, "DROP PUBLICATION IF EXISTS "+s.slot); err != nil {
		return fmt.Errorf("removing the publication %s: %w", s.slot, err)
	}
	return nil
}

func (s *source) alterPublication(ctx context.Context, wait time.Duration, action string) error {
	err := s.Exec(ctx, fmt.Sprintf("SET LOCAL lock_timeout = %d; ALTER PUBLICATION %s %s", wait.Milliseconds(), s.slot, action))
	switch pgsource.Code(err) {
	case sqlstate.UndefinedTable, sqlstate.UndefinedColumn, sqlstate.UndefinedObject, sqlstate.DuplicateObject, sqlstate.InvalidSchemaName, sqlstate.DivisionByZero:
		return fmt.Errorf("%w: %v", errChanged, err)
	case sqlstate.InsufficientPrivilege:
		return fmt.Errorf("publishing a table needs its ownership (--publication uses an existing publication): %w", err)
	}
	return err
}

// publish makes the mirror's own publication send exactly a table's columns.
func (s *source) publish(ctx context.Context, t *table) error {
	members, list := []part{*t.root()}, ""
	if t.needsColumnList(s.sendsGenerated) {
		// A new partition of a published parent would send all columns.
		members = t.leaves()
		list = " (" + columnList(slices.DeleteFunc(slices.Clone(t.Columns), func(c column) bool { return !c.sendable(s.sendsGenerated) })) + ")"
	}
	wrong := func(p part) bool { return !p.Member || p.Filtered || p.Listed != (list != "") }
	if !s.ownsPublication() || t.publicationProblem() == "" && !slices.ContainsFunc(members, wrong) {
		return nil
	}
	// A partition with the right column list stays published, so that it needs no new copy.
	stays := func(p part) bool {
		return list != "" && p.Kind != "p" && !wrong(p) && t.omission(p) == "" && !slices.ContainsFunc(t.Omitted, func(c column) bool { return p.sends(c.Name) })
	}
	var actions []string
	for _, p := range t.Parts {
		if p.Member && !stays(p) {
			actions = append(actions, "DROP TABLE ONLY "+p.Name)
		}
	}
	for _, p := range slices.DeleteFunc(members, stays) {
		// The division by zero aborts the transaction if another table has taken the name.
		actions = append(actions, fmt.Sprintf("ADD TABLE ONLY %s%s; SELECT 1 / (%s::regclass::oid = %d)::int", p.Name, list, sqllex.QuoteString(p.Name), p.OID))
	}
	for _, action := range actions {
		if err := s.alterPublication(ctx, longLockWait, action); err != nil {
			return err
		}
	}
	return nil
}

// surplusQuery takes the OIDs of the mirrored tables. It returns the publication's other members, and
// those on which PostgreSQL refuses UPDATE and DELETE because they lack a published replica identity.
const surplusQuery = `
WITH RECURSIVE tree (member, listed, oid) AS (
	SELECT prrelid, prattrs::int2[], prrelid FROM {members} r JOIN pg_publication p ON p.oid = prpubid WHERE pubname = $1
	UNION ALL SELECT member, listed, inhrelid FROM tree JOIN pg_inherits ON inhparent = oid)
SELECT DISTINCT member::regclass::text FROM tree JOIN pg_class c USING (oid)
WHERE member NOT IN (SELECT unnest($2::oid[])) AND NOT EXISTS (SELECT FROM pg_partition_ancestors(member) WHERE relid = ANY ($2))
	OR relkind = 'r' AND (relreplident <> 'f' OR listed IS NOT NULL) AND NOT EXISTS (
		SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indimmediate AND (listed IS NULL OR (indkey::int2[])[:indnkeyatts - 1] <@ listed)
			AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END)`

// prune removes the surplus members from the mirror's own publication. It reports whether none is left.
func (s *source) prune(ctx context.Context, mirrored []uint32, wait time.Duration) (done bool, _ error) {
	if !s.ownsPublication() {
		return true, nil
	}
	names, err := catalogObjects[string](ctx, s, nil, "SELECT to_json(name) FROM ("+surplusQuery+") s (name)", mirrored)
	if err != nil {
		return false, err
	}
	done = true
	for _, name := range names {
		if s.Encoding != "UTF8" && garbled(name) { // A statement in UTF-8 cannot name this table.
			continue
		}
		if err := s.alterPublication(ctx, wait, "DROP TABLE ONLY "+name); postponed(err) {
			done, wait = false, shortLockWait
		} else if err != nil {
			return false, err
		}
	}
	return done, nil
}
