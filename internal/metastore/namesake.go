package metastore

import (
	"math"
	"slices"

	"skein/catalog"
)

// A tool such as dbt rebuilds a table under another name, swaps the two by renames, and drops the old table. The grants
// and policies of the dropped table can then no longer be changed. So those of its namesake, the relation that has
// taken its name, apply to its history as well.

// HistoricalRead is a read of a stored table's history.
type HistoricalRead struct {
	Table catalog.TableID
	// Schema and Name are those under which the statement has found it.
	Schema, Name string
	// At is the timestamp of the read.
	At uint64
}

// formerName is a name of a table that is read.
type formerName struct {
	schema, name string
	// follows is set if the name's last holder counts even after it is renamed.
	follows bool
}

// Namesakes returns the relations outside a table's lineage whose grants and policies apply to a read of its history.
// That is the relation which now has the name used in the read. If there is none, they are the last holders of that
// name and, for a dropped table, of its other names. Each is a view or the newest table of its lineage.
func Namesakes(s *MetaSnapshot, a Access, read HistoricalRead) (found []*catalog.Table) {
	stored, ok := s.Stored(read.Table)
	if !ok || a.Superuser {
		return nil
	}
	own, dropped := LastOfLineage(s, stored)
	names := []formerName{{read.Schema, read.Name, true}}
	if dropped {
		for _, t := range TablesOfLineage(s, s.Lineage(own)) {
			for _, d := range allDefinitions(s, t) {
				names = append(names, formerName{d.Schema, d.Name, d.Until > read.At})
			}
		}
	}
	// A reader must not displace a namesake with a table of its own.
	counts := func(t *catalog.Table) bool { return !a.Is(t.ACL.OwnerName()) || a.Is(own.ACL.OwnerName()) }
	asked := map[formerName]bool{}
	for i := 0; i < len(names); i++ {
		n := names[i]
		if asked[n] {
			continue
		}
		asked[n] = true
		t, gone := lastHolder(s, n, counts)
		if t == nil || t.ID == own.ID || slices.Contains(found, t) {
			continue
		}
		holds := t.Schema == n.schema && t.Name == n.name
		if i == 0 && holds && !gone {
			return []*catalog.Table{t}
		}
		if holds || n.follows || dropped && succeeds(s, t, n, own) {
			if found = append(found, t); gone {
				names = append(names, formerName{t.Schema, t.Name, false})
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(found), func(t *catalog.Table) bool {
		return slices.ContainsFunc(found, func(other *catalog.Table) bool { return supersedes(s, other, t) })
	})
}

// succeeds reports whether a former holder of a name had taken it over from a dropped table: it was renamed to that
// name, or had the name at the drop. Neither holds for a table that was merely built under the same temporary name.
func succeeds(s *MetaSnapshot, later *catalog.Table, n formerName, dropped *catalog.Table) (found bool) {
	end, _ := s.RetiredByID(dropped.ID)
	for _, t := range TablesOfLineage(s, s.Lineage(later)) {
		renamed := false
		for _, d := range allDefinitions(s, t) {
			named := d.Schema == n.schema && d.Name == n.name
			found = found || named && (renamed || d.From <= end.At && end.At <= d.Until)
			renamed = renamed || !named
		}
	}
	return found
}

// supersedes reports whether a relation has taken a name of a dropped table, and has outlived it. After
// several swaps, the rules of the tables in between do not count.
func supersedes(s *MetaSnapshot, later, t *catalog.Table) bool {
	r, dropped := s.RetiredByID(t.ID)
	if other, ended := s.RetiredByID(later.ID); !dropped || ended && CompareRetired(other, r) <= 0 {
		return false
	}
	return slices.ContainsFunc(allDefinitions(s, t), func(d catalog.FormerDefinition) bool {
		holder, _ := lastHolder(s, formerName{schema: d.Schema, name: d.Name}, func(*catalog.Table) bool { return true })
		return holder == later
	})
}

// LastOfLineage returns the newest table in the lineage of a stored one, and reports whether that is dropped.
func LastOfLineage(s *MetaSnapshot, t *catalog.Table) (last *catalog.Table, dropped bool) {
	r, retired := s.RetiredByID(t.ID)
	if !retired {
		return t, false
	}
	last = s.Newest(r)
	_, dropped = s.RetiredByID(last.ID)
	return last, dropped
}

// lastHolder returns the relation that has a name or has had it last, among those that count, or nil.
func lastHolder(s *MetaSnapshot, n formerName, counts func(*catalog.Table) bool) (holder *catalog.Table, dropped bool) {
	if v, ok := s.ViewNamed(n.schema, n.name); ok && counts(v) {
		return v, false
	}
	var until uint64
	for _, t := range TablesEverNamed(s, n.schema, n.name) {
		for _, d := range allDefinitions(s, t) {
			if d.Schema != n.schema || d.Name != n.name || d.Until <= until {
				continue
			}
			if last, gone := LastOfLineage(s, t); counts(last) {
				holder, dropped, until = last, gone, d.Until
			}
		}
	}
	return holder, dropped
}

// allDefinitions returns the known definitions of a stored table, also those that can no longer be read.
func allDefinitions(s *MetaSnapshot, t *catalog.Table) []catalog.FormerDefinition {
	end, history := uint64(math.MaxUint64), s.Histories[t.ID]
	if r, retired := s.RetiredByID(t.ID); retired {
		end = r.At
	}
	return append(slices.Clone(history.OrEmpty().Former), history.Present(t, end))
}
