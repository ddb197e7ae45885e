package backup

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Pattern names tables and views to leave out.
type Pattern struct {
	text         string
	schema, name *regexp.Regexp
	wild         bool
}

// ParsePattern reads name or schema.name as SQL does. Outside double quotes, * matches any text.
func ParsePattern(text string) (Pattern, error) {
	const star = "\x00" // a byte that no name contains
	p, pieces := Pattern{text: text}, strings.Split(text, `"`)
	for i := 0; i < len(pieces); i += 2 {
		p.wild = p.wild || strings.Contains(pieces[i], "*")
		pieces[i] = strings.ReplaceAll(pieces[i], "*", star)
	}
	t, err := client.ParseTable(strings.Join(pieces, `"`))
	if err != nil {
		return p, fmt.Errorf("--exclude %q is not name or schema.name; put a name with dots, capitals or a * in double quotes", text)
	}
	if t.Schema == "" {
		t.Schema = catalog.DefaultSchema
	}
	compile := func(part string) (*regexp.Regexp, error) {
		return regexp.Compile("(?s)^" + strings.ReplaceAll(regexp.QuoteMeta(part), star, ".*") + "$")
	}
	p.schema, err = compile(t.Schema)
	if err == nil {
		p.name, err = compile(t.Name)
	}
	if err != nil {
		return p, fmt.Errorf("--exclude %q cannot be used: %w", text, err)
	}
	return p, nil
}

// excluded returns the relations that the patterns match. A pattern without wildcards must match, or a typo would
// silently include the table. holder names the catalog's source in errors.
func excluded(c *metastore.MetaSnapshot, patterns []Pattern, holder string, note func(string, ...any)) (map[catalog.TableID]bool, error) {
	ids, all := map[catalog.TableID]bool{}, slices.Concat(c.Tables, c.Views)
	for _, p := range patterns {
		found := false
		for _, t := range all {
			if p.schema.MatchString(t.Schema) && p.name.MatchString(t.Name) {
				ids[t.ID], found = true, true
			}
		}
		switch {
		case found:
		case p.wild:
			note("--exclude %s matches no table or view of the %s", p.text, holder)
		default:
			return nil, sqlstate.New(sqlstate.UndefinedTable, "--exclude %s names no table or view of the %s", p.text, holder).
				WithHint("It has %s. A pattern with * may match nothing.", nameList(all))
		}
	}
	return ids, nil
}

// exclude removes relations from the catalog of a new backup, together with what cannot exist
// without them. It returns the names of the removed relations and functions. It gives c new lists, and
// changes no element of the old ones.
func exclude(c *metastore.MetaSnapshot, ids map[catalog.TableID]bool, note func(string, ...any)) (names []string) {
	if len(ids) == 0 {
		return nil
	}
	for before := 0; before != len(ids); {
		before = len(ids)
		for _, id := range members(c) {
			needed := needs(c, id)
			if at := slices.IndexFunc(needed, func(other catalog.TableID) bool { return ids[other] }); at >= 0 && !ids[id] {
				ids[id] = true
				note("%s is left out, because it reads %s", describedMember(c, id), memberName(c, needed[at]))
			}
		}
	}
	remaining := func(relations []*catalog.Table) (kept []*catalog.Table) {
		for _, t := range relations {
			if ids[t.ID] {
				names = append(names, t.QualifiedName())
			} else {
				kept = append(kept, detached(c, t, ids, note))
			}
		}
		return kept
	}
	c.Tables, c.Views = remaining(c.Tables), remaining(c.Views)
	c.Objects = slices.DeleteFunc(slices.Clone(c.Objects), func(o *catalog.Object) bool {
		if ids[catalog.TableID(o.ID)] {
			names = append(names, o.Signature())
		}
		return ids[catalog.TableID(o.ID)]
	})
	users, sequences := findSequenceUsers(c.Tables), c.Sequences
	c.Sequences = nil
	for _, q := range sequences {
		if ids[q.OwnerTable] {
			if len(users.of(q)) == 0 {
				continue
			}
			q = new(*q)
			q.OwnerTable, q.OwnerColumn = 0, 0
		}
		c.Sequences = append(c.Sequences, q)
	}
	return names
}

// detached returns a relation without the conditions, defaults and foreign keys that need an excluded member. If it has
// none, the result is t itself.
func detached(c *metastore.MetaSnapshot, t *catalog.Table, ids map[catalog.TableID]bool, note func(string, ...any)) *catalog.Table {
	lost := func(id catalog.TableID) bool { return ids[id] }
	if !slices.ContainsFunc(policyNeeds(t), lost) && !slices.ContainsFunc(defaultNeeds(t), lost) &&
		!slices.ContainsFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return ids[k.Parent] }) {
		return t
	}
	t = new(*t)
	for _, p := range t.RowSecurity.OrEmpty().Policies {
		t.RowSecurity = t.RowSecurity.With(withoutLost(c, t, p, lost, note))
	}
	dropLostDefaults(t, lost, note)
	t.ForeignKeys = slices.DeleteFunc(slices.Clone(t.ForeignKeys), func(k catalog.ForeignKey) bool {
		if ids[k.Parent] {
			note("foreign key %q of %s is left out, because it references %s", k.Name, described(t), c.Relation(k.Parent).QualifiedName())
		}
		return ids[k.Parent]
	})
	return t
}

// Canonical returns a text that is the same for all spellings of the pattern.
func (p Pattern) Canonical() string { return fmt.Sprintf("%q.%q", p.schema, p.name) }

// Optional returns patterns that match the same names, and need not match any.
func Optional(patterns []Pattern) []Pattern {
	patterns = slices.Clone(patterns)
	for i := range patterns {
		patterns[i].wild = true
	}
	return patterns
}

// Without returns what a backup with some exclusions holds of a catalog. It leaves c alone.
func Without(c *metastore.MetaSnapshot, patterns []Pattern) *metastore.MetaSnapshot {
	if len(patterns) == 0 {
		return c
	}
	c = new(*c)
	ids, _ := excluded(c, Optional(patterns), "", noNote) // An optional pattern cannot fail.
	exclude(c, ids, noNote)
	return c
}

func noNote(string, ...any) {}

// CheckSelection fails if a plain name among the patterns does not exist, or if a policy hides rows of a table that
// they do not exclude.
func CheckSelection(ctx context.Context, c *client.Client, patterns []Pattern) error {
	now, err := dumpCatalog(ctx, c)
	if err != nil {
		return err
	}
	if _, err := excluded(now, patterns, "cluster", noNote); err != nil {
		return err
	}
	if err := requireAllRows(ctx, c, Without(now, patterns).Tables); sqlstate.CodeOf(err) != sqlstate.UndefinedTable {
		return err
	}
	return nil // The table was dropped in between.
}
