package mirror

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/schema/sortkey"
	"skein/sqlstate"
)

// A value of --sort-key takes effect when it is new or changed, and when its table is created. From then on Skein keeps
// the key through renamed and dropped columns, so the unchanged command goes on working.

// parseSortKeys reads the values of --sort-key. It returns the keys by the quoted names of their tables, or nil.
func parseSortKeys(flags []string) (keys map[string]string, _ error) {
	for _, flag := range flags {
		sides := splitUnquoted(flag, '=')
		names, err := parseNames("--sort-key", sides[:1], 2)
		if oneTable := err == nil && len(names) == 1 && !strings.HasSuffix(names[0], "*"); !oneTable || len(sides) != 2 {
			return nil, sqlstate.New(sqlstate.InvalidParameter, "--sort-key %q must name a table and its columns, as in events=tenant,ts", flag)
		}
		if _, twice := keys[names[0]]; twice {
			return nil, sqlstate.New(sqlstate.InvalidParameter, "--sort-key names %s twice", names[0])
		}
		parts, err := sortkey.Parse(sides[1])
		if err != nil {
			return nil, fmt.Errorf("--sort-key of %s: %w", names[0], err)
		}
		if keys == nil {
			keys = map[string]string{}
		}
		keys[names[0]] = sortkey.Format(parts)
	}
	return keys, nil
}

// newSortKey returns the key for the table with a name, or "" unless the last run had another one.
func (p *planner) newSortKey(name string) string {
	if key := p.want.SortKeys[name]; key != p.before.SortKeys[name] {
		return key
	}
	return ""
}

// checkSortKeys fails if a new key does not fit its table. described has the source's tables by their OIDs.
func (p *planner) checkSortKeys(ctx context.Context, described map[uint32]*table) error {
	for name := range p.want.SortKeys {
		key := p.newSortKey(name)
		if key == "" {
			continue
		}
		if open, err := gateOpen(ctx, p.target.target, compat.SortKeys); err != nil {
			return err
		} else if !open {
			return sqlstate.New(sqlstate.ObjectNotInState, "--sort-key needs a newer Skein than 0.5").
				WithHint("Upgrade all nodes, and run skein admin upgrade finalize.")
		}
		named := p.state.where(func(e *entry) bool { return e.String() == name && described[e.OID] != nil })
		if len(named) == 0 {
			return sqlstate.New(sqlstate.UndefinedTable, "--sort-key names %s, which is not mirrored", name).
				WithHint("Use the table's present name in PostgreSQL.")
		}
		t := named[0].Table
		if t == nil {
			t = described[named[0].OID]
		}
		if _, err := sortkey.Bind(t.typedColumns(), key); err != nil {
			return fmt.Errorf("--sort-key of %s: %w", name, err)
		}
	}
	return nil
}

// applySortKeys gives the existing tables their new keys.
func (p *planner) applySortKeys(ctx context.Context) error {
	for _, e := range p.state.entries {
		if key := p.newSortKey(e.String()); key != "" && e.Table != nil {
			if err := p.target.setSortKey(ctx, quoted(p.targetOf(e.Source)), key); err != nil {
				return err
			}
		}
	}
	return nil
}

// sortNewTable gives a table that was just created its key, without the columns that the source has lost since the check.
func (s *session) sortNewTable(ctx context.Context, e *entry, t *table) error {
	keys, names := s.target.state.Selection.SortKeys, append([]string{e.String()}, e.FormerNames...)
	at := slices.IndexFunc(names, func(name string) bool { return keys[name] != "" })
	if at < 0 {
		return nil
	}
	parts, err := sortkey.Parse(keys[names[at]])
	fitting := sortkey.Fitting(t.typedColumns(), parts)
	if len(fitting) < len(parts) {
		s.warnf("%s can no longer be sorted by all columns of its --sort-key", e)
	}
	if len(fitting) == 0 {
		return err
	}
	return s.target.setSortKey(ctx, s.target.nameOf(t), sortkey.Format(fitting))
}

func (t *target) setSortKey(ctx context.Context, table, key string) error {
	return t.exec(ctx, "ALTER TABLE %s SET (sort_key = %s)", table, sqllex.QuoteString(key))
}

// typedColumns describes the table as far as a sort key needs. Text stands for the types that only the server can
// resolve, such as enums, all of which are sortable.
func (t *table) typedColumns() *catalog.Table {
	described := &catalog.Table{Name: t.Name}
	for _, c := range t.Columns {
		dt, err := catalog.ParseType(c.Target.Name)
		if err != nil {
			if dt = catalog.Text; strings.HasSuffix(c.Target.Name, "]") {
				dt = arrow.ListOf(dt)
			}
		}
		described.Columns = append(described.Columns, catalog.Column{Name: c.Name, Type: dt})
	}
	return described
}
