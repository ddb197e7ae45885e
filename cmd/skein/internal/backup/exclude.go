package backup

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/client"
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
	if p.schema, err = compile(t.Schema); err == nil {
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
// without them. It returns the names of the removed relations and functions.
func exclude(c *metastore.MetaSnapshot, ids map[catalog.TableID]bool, note func(string, ...any)) (names []string) {
	all := slices.Concat(c.Tables, c.Views)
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
	for _, t := range all {
		if ids[t.ID] {
			names = append(names, t.QualifiedName())
			continue
		}
		for _, p := range t.RowSecurity.OrEmpty().Policies {
			t.RowSecurity = t.RowSecurity.With(withoutLost(c, t, p, func(id catalog.TableID) bool { return ids[id] }, note))
		}
		dropLostDefaults(t, func(id catalog.TableID) bool { return ids[id] }, note)
		t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool {
			if ids[k.Parent] {
				note("foreign key %q of %s is left out, because it references %s", k.Name, described(t), c.Relation(k.Parent).QualifiedName())
			}
			return ids[k.Parent]
		})
	}
	c.Objects = slices.DeleteFunc(c.Objects, func(o *catalog.Object) bool {
		if ids[catalog.TableID(o.ID)] {
			names = append(names, o.Signature())
		}
		return ids[catalog.TableID(o.ID)]
	})
	gone := func(t *catalog.Table) bool { return ids[t.ID] }
	c.Tables, c.Views = slices.DeleteFunc(c.Tables, gone), slices.DeleteFunc(c.Views, gone)
	users := findSequenceUsers(c.Tables)
	c.Sequences = slices.DeleteFunc(c.Sequences, func(q *metastore.SequenceState) bool {
		if !ids[q.OwnerTable] {
			return false
		}
		q.OwnerTable, q.OwnerColumn = 0, 0
		return len(users.of(q)) == 0
	})
	return names
}
