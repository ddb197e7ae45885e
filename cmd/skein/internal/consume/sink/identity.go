package sink

import (
	"context"
	"fmt"
	"strconv"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// identity has the present ids of the session's tables, with "" for a missing one. A rewrite gives a table another id.
type identity struct {
	table, offsets, rejects, moved, versions string
	version                                  string // of the target's definition
	// binding is the difference between the origins of the target and the offsets. It changes when one of them is
	// restored or replaced without the other. See catalog.Table.OriginIn.
	binding int64
}

func (s *Session) identify(ctx context.Context) (ids identity, _ error) {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT table_name, table_id, version, origin FROM skein.tables WHERE table_schema = %s AND table_name IN (%s)",
		sqllex.QuoteString(s.table.Schema), stringList(s.table.Name, s.offsets.Name, s.rejects.Name, s.moved.Name, s.versions.Name)))
	if sqlstate.CodeOf(err) == sqlstate.UndefinedColumn {
		return ids, sqlstate.New(sqlstate.FeatureNotSupported, "skein consume needs a server of release 0.6 or later").WithHint("Upgrade the cluster first.")
	}
	for _, r := range rows {
		origin, err := strconv.ParseInt(r[3], 10, 64)
		if err != nil {
			return ids, err
		}
		switch r[0] {
		case s.table.Name:
			ids.table, ids.version, ids.binding = r[1], r[2], ids.binding+origin
		case s.offsets.Name:
			ids.offsets, ids.binding = r[1], ids.binding-origin
		case s.rejects.Name:
			ids.rejects = r[1]
		case s.moved.Name:
			ids.moved = r[1]
		case s.versions.Name:
			ids.versions = r[1]
		}
	}
	return ids, err
}

func (s *Session) diverged() error {
	return sqlstate.New(sqlstate.ObjectNotInState, "table %s may not match its offsets in %s, because one was restored or replaced without the other", quoted(s.table), quoted(s.offsets)).
		WithHint("Restore both in one command, to a moment before that happened. Or run the command once with a --seek for all partitions: stored if the two do match, or earliest if the table is empty.")
}

// checkOwners fails if a role could read records or move offsets only because it was first to take a companion's name.
func (s *Session) checkOwners(ctx context.Context) error {
	const (
		privileged   = "has_table_privilege(r.rolname, %[1]s, 'SELECT') AND has_table_privilege(r.rolname, %[1]s, 'INSERT')"
		unrestricted = "NOT t.relrowsecurity OR r.rolsuper OR r.rolbypassrls OR pg_has_role(r.rolname, t.relowner, 'MEMBER')"
	)
	rows, err := s.query(ctx, fmt.Sprintf(`SELECT c.relname, r.rolname FROM pg_catalog.pg_class t
		JOIN pg_catalog.pg_class c ON c.relnamespace = t.relnamespace JOIN pg_catalog.pg_roles r ON r.oid = c.relowner
		WHERE t.oid = to_regclass(%[1]s) AND c.relname IN (%[2]s) AND r.rolname <> current_user AND NOT (`+privileged+" AND ("+unrestricted+"))",
		sqllex.QuoteString(quoted(s.table)), stringList(s.offsets.Name, s.rejects.Name, s.moved.Name, s.versions.Name)))
	if err != nil || len(rows) == 0 {
		return err
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "table %q belongs to %q, who may not read and write all rows of %s", rows[0][0], rows[0][1], quoted(s.table)).
		WithHint("Drop it, or check its grants and give it another owner.")
}
