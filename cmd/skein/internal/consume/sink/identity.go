package sink

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"skein/internal/base/sqllex"
	"skein/internal/client"
	"skein/sqlstate"
)

// binding has the ids of the tables for which offsets were stored. A restore or a rewrite gives a table another id.
type binding struct{ cluster, table, offsets string }

// identity has the present ids of the session's tables, with "" for a missing one.
type identity struct {
	binding
	rejects string
	version string // of the target's definition
}

func (s *Session) identify(ctx context.Context) (identity, error) {
	q := sqllex.QuoteString
	rows, err := s.query(ctx, fmt.Sprintf("SELECT table_name, table_id, version FROM skein.tables WHERE table_schema = %s AND table_name IN (%s, %s, %s)",
		q(s.table.Schema), q(s.table.Name), q(s.offsets.Name), q(s.rejects.Name)))
	ids := identity{binding: binding{cluster: s.cluster}}
	for _, r := range rows {
		switch r[0] {
		case s.table.Name:
			ids.table, ids.version = r[1], r[2]
		case s.offsets.Name:
			ids.offsets = r[1]
		case s.rejects.Name:
			ids.rejects = r[1]
		}
	}
	return ids, err
}

// checkBinding fails unless offsets that were stored for some tables still describe the rows of the present ones.
// They do if both tables have kept their rows, or if one transaction has replaced both.
func (s *Session) checkBinding(ctx context.Context, stored, now binding) error {
	if stored == now {
		return nil
	}
	moved := stored.cluster != now.cluster
	if moved {
		stored = binding{} // Equal ids would be a coincidence.
	}
	table, err := s.trace(ctx, s.table, stored.table, now.table)
	if err != nil {
		return err
	}
	offsets, err := s.trace(ctx, s.offsets, stored.offsets, now.offsets)
	// In the same cluster, the end of the history must not turn a refusal into consent.
	if traced := moved || table != (origin{}); err != nil || traced && table == offsets {
		return err
	}
	moment, err := s.firstReplacement(ctx, stored)
	if err != nil {
		return err
	}
	return s.diverged(moment)
}

// firstReplacement returns when the first of two tables lost its id, or "" if the history does not say.
// A restore of both to a later moment may bring back their mismatch.
func (s *Session) firstReplacement(ctx context.Context, b binding) (string, error) {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT min(ended)::text FROM skein.table_history WHERE table_id::text IN (%s, %s)",
		sqllex.QuoteString(b.table), sqllex.QuoteString(b.offsets)))
	if err != nil {
		return "", err
	}
	return rows[0][0], nil
}

func (s *Session) diverged(moment string) error {
	return sqlstate.New(sqlstate.ObjectNotInState, "table %s may not match its offsets in %s, because one was restored, replaced or rewritten without the other", quoted(s.table), quoted(s.offsets)).
		WithHint("Restore both together, with %s, to a moment before %s. Or run the command once with --seek stored if they do match, or with --seek earliest if the table is empty.", quoted(s.rejects), cmp.Or(moment, "that happened"))
}

// origin says where a table's rows come from.
type origin struct {
	// kept says that they are those of the former table, which at most ALTER TABLE has rewritten.
	kept bool
	// replaced is otherwise when they were last replaced, in Unix microseconds, or 0 if the history does not say.
	replaced int64
}

// trace looks up in the history how a table got from a former id to its present one.
func (s *Session) trace(ctx context.Context, name client.Table, former, present string) (origin, error) {
	if former == present {
		return origin{kept: true}, nil
	}
	rows, err := s.query(ctx, fmt.Sprintf(`
		SELECT table_id, related, state = 'rewritten' AND NOT restored, (extract(epoch FROM ended) * 1000000)::bigint
		FROM (SELECT *, lineage IN (SELECT lineage FROM skein.table_history WHERE table_id = %s) AS related FROM skein.table_history) h
		WHERE ended IS NOT NULL AND (related OR %s) ORDER BY ended DESC`, sqllex.QuoteString(present), named(name)))
	if sqlstate.CodeOf(err) == sqlstate.UndefinedColumn { // Release 0.5 cannot tell a restore from an ALTER TABLE.
		return origin{}, s.diverged("")
	}
	for _, r := range rows {
		id, related, altered := r[0], r[1] == "true", r[2] == "true"
		if !related || !altered {
			ended, err := strconv.ParseInt(r[3], 10, 64)
			return origin{replaced: ended}, err
		}
		if id == former {
			return origin{kept: true}, nil
		}
	}
	return origin{}, err
}

// checkOwners fails if a role could read records or move offsets only because it was first to take a companion's name.
func (s *Session) checkOwners(ctx context.Context) error {
	q := sqllex.QuoteString
	rows, err := s.query(ctx, fmt.Sprintf(`SELECT tablename, tableowner FROM pg_catalog.pg_tables WHERE schemaname = %s AND tablename IN (%s, %s)
		AND tableowner <> current_user AND NOT (has_table_privilege(tableowner, %[4]s, 'SELECT') AND has_table_privilege(tableowner, %[4]s, 'INSERT'))`,
		q(s.table.Schema), q(s.offsets.Name), q(s.rejects.Name), q(quoted(s.table))))
	if err != nil || len(rows) == 0 {
		return err
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "table %q belongs to %q, who may not read and write %s", rows[0][0], rows[0][1], quoted(s.table)).
		WithHint("Drop it, or check its grants and give it another owner.")
}
