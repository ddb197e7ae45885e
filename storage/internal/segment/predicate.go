package segment

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/sqlstate"
)

// Op is the comparison of a Predicate.
type Op byte

// The comparisons. As in SQL, all but the null tests are not true for nulls.
const (
	OpEqual Op = iota + 1
	OpNotEqual
	OpLess
	OpLessEqual
	OpGreater
	OpGreaterEqual
	OpIn
	OpIsNull
	OpIsNotNull
	OpAny  // see Predicate.Branches
	OpTest // see Predicate.Test
)

// Predicate is a condition that all wanted rows satisfy. It serves to skip
// rows: a scan may still return rows that do not satisfy it.
//
// Values holds one value, any number for OpIn and none for the null tests, in
// the forms that catalog.AppendKeyValue takes for the column's type. Types are
// not converted: a value of the wrong form is an error.
type Predicate struct {
	Column int // ordinal in the table
	Op     Op
	Values []any
	// Branches are the alternatives of OpAny, which has no Column. A wanted row satisfies all predicates of one.
	Branches [][]Predicate
	// Test is the condition of OpTest, on a column of numbers or times. It takes the ends of a range, as catalog.KeyValue
	// returns them. some is false only if no value in the range is wanted. all says that no part of it needs a test.
	Test func(low, high any) (some, all bool)
}

// Filter is a compiled Predicate.
type Filter struct {
	column int
	op     Op
	keys   [][]byte // ascending
	words  []uint64 // the same as numbers, for the types that have block zones
	never  bool     // no row satisfies it: compared with NULL

	branches [][]Filter
	test     func(low, high any) (some, all bool)
}

// CompilePredicates validates predicates and encodes their values as keys.
func CompilePredicates(table *catalog.Table, predicates []Predicate) ([]Filter, error) {
	filters := make([]Filter, 0, len(predicates))
	for _, p := range predicates {
		if p.Op == OpAny {
			f, err := compileBranches(table, p.Branches)
			if err != nil {
				return nil, err
			}
			filters = append(filters, f)
			continue
		}
		if p.Column < 0 || p.Column >= len(table.Columns) {
			return nil, errPredicate("column %d of %d", p.Column, len(table.Columns))
		}
		if p.Op == OpTest && p.Test != nil {
			filters = append(filters, Filter{column: p.Column, op: OpTest, test: p.Test})
			continue
		}
		nullTest := p.Op == OpIsNull || p.Op == OpIsNotNull
		if p.Op < OpEqual || p.Op > OpIsNotNull || (nullTest && len(p.Values) != 0) ||
			(!nullTest && p.Op != OpIn && len(p.Values) != 1) {
			return nil, errPredicate("operator %d with %d values", p.Op, len(p.Values))
		}
		f := Filter{column: p.Column, op: p.Op}
		for _, v := range p.Values {
			if v == nil {
				continue // neither = NULL nor IN (NULL) is ever true
			}
			key, err := catalog.AppendKeyValue(nil, table.Columns[p.Column].Type, v)
			if err != nil {
				return nil, err
			}
			f.keys = append(f.keys, key)
		}
		slices.SortFunc(f.keys, bytes.Compare)
		for _, key := range f.keys {
			if word, ok := keyWord(key); ok && wordKeys(catalog.PhysicalType(table.Columns[p.Column].Type)) {
				f.words = append(f.words, word)
			}
		}
		f.never = !nullTest && len(f.keys) == 0
		filters = append(filters, f)
	}
	return filters, nil
}

// excludes reports that no row of a segment satisfies the filter.
func (f *Filter) excludes(table *catalog.Table, m *Meta) bool {
	if f.never {
		return true
	}
	if f.op == OpAny {
		return !slices.ContainsFunc(f.branches, func(branch []Filter) bool { return !Prune(table, m, branch) })
	}
	c := m.column(table, f.column)
	if c == nil {
		return false // the values may be anything
	}
	switch f.op {
	case OpIsNull:
		return c.Nulls == 0
	case OpIsNotNull:
		return c.Nulls == m.Rows
	}
	if c.Nulls == m.Rows {
		return true
	}
	z := &c.Zone
	if f.op == OpTest {
		some, _ := f.testKeys(table.Columns[f.column].Type, z.min(), z.max())
		return !some && z.minExact && z.maxExact
	}
	return f.excludesZone(z)
}

// excludesZone reports that no value within the bounds satisfies a comparison.
func (f *Filter) excludesZone(z *ZoneMap) bool {
	hasMin, hasMax := len(z.min()) > 0, len(z.max()) > 0
	switch f.op {
	case OpEqual, OpIn:
		return !slices.ContainsFunc(f.keys, z.mayHold)
	case OpNotEqual:
		return z.minExact && z.maxExact && bytes.Equal(z.min(), z.max()) && bytes.Equal(z.min(), f.keys[0])
	case OpLess:
		return hasMin && bytes.Compare(z.min(), f.keys[0]) >= 0
	case OpLessEqual:
		return hasMin && bytes.Compare(z.min(), f.keys[0]) > 0
	case OpGreater:
		return hasMax && bytes.Compare(z.max(), f.keys[0]) <= 0
	case OpGreaterEqual:
		return hasMax && bytes.Compare(z.max(), f.keys[0]) < 0
	}
	return false
}

// covers reports whether every value within the bounds satisfies the filter, so a search for the matching range is
// unnecessary.
func (f *Filter) covers(z *ZoneMap) bool {
	hasMin, hasMax := len(z.min()) > 0, len(z.max()) > 0
	switch f.op {
	case OpLess:
		return hasMax && bytes.Compare(z.max(), f.keys[0]) < 0
	case OpLessEqual:
		return hasMax && bytes.Compare(z.max(), f.keys[0]) <= 0
	case OpGreater:
		return hasMin && z.minExact && bytes.Compare(z.min(), f.keys[0]) > 0
	case OpGreaterEqual:
		return hasMin && z.minExact && bytes.Compare(z.min(), f.keys[0]) >= 0
	}
	return false
}

// mayHold reports whether a value can lie within the bounds. An inexact minimum
// is below every value and an inexact maximum above.
func (z *ZoneMap) mayHold(key []byte) bool {
	return (len(z.min()) == 0 || bytes.Compare(z.min(), key) <= 0) && (len(z.max()) == 0 || bytes.Compare(key, z.max()) <= 0)
}

// KeyProbe is a key for a point lookup.
type KeyProbe struct {
	Key  []byte // the encoded key
	Hash uint64 // xxHash64 of Key, for Bloom filters
}

// maxProbes is how many keys are looked up one by one; for more of them the
// blocks that may hold them are read.
const maxProbes = 1024

// KeyProbes returns the primary keys that the filters allow. It returns nil if a key
// column has no equality filter, or if there are more than maxProbes keys.
func KeyProbes(table *catalog.Table, filters []Filter) []KeyProbe {
	return Probes(table.PrimaryKey, filters)
}

// Probes is KeyProbes for a key of any columns.
func Probes(columns []int, filters []Filter) []KeyProbe {
	return ProbesUpTo(maxProbes, columns, filters)
}

// ProbesUpTo is Probes with another limit.
func ProbesUpTo(limit int, columns []int, filters []Filter) []KeyProbe {
	if len(columns) == 0 {
		return nil
	}
	keys := [][]byte{nil}
	for _, c := range columns {
		i := slices.IndexFunc(filters, func(f Filter) bool {
			return f.column == c && (f.op == OpEqual || f.op == OpIn)
		})
		if i < 0 || len(filters[i].keys)*len(keys) > limit {
			return nil
		}
		longer := make([][]byte, 0, len(keys)*len(filters[i].keys))
		for _, key := range keys {
			for k, part := range filters[i].keys {
				if k > 0 && bytes.Equal(part, filters[i].keys[k-1]) {
					continue // IN with repeated values
				}
				longer = append(longer, append(key[:len(key):len(key)], part...))
			}
		}
		keys = longer
	}
	probes := make([]KeyProbe, len(keys))
	for i, key := range keys {
		probes[i] = KeyProbe{Key: key, Hash: xxhash.Sum64(key)}
	}
	return probes
}

func errPredicate(format string, args ...any) error {
	return sqlstate.New(sqlstate.InternalError, "scan predicate: %w", fmt.Errorf(format, args...))
}
