package system

import (
	"iter"
	"math"
	"slices"
	"strings"

	"skein/gateway/internal/valueset"
	"skein/internal/types/pgtypes"
)

// selector selects the owners that have one of some keys, or a name that matches a pattern.
type selector struct {
	keys     map[key]bool
	patterns []valueset.Pattern
}

// oidSelector selects the owners of objects and row types.
func oidSelector(x *catalogIndex, oids *valueset.Set) *selector {
	c := &selector{keys: make(map[key]bool, len(oids.Numbers))}
	for oid := range oids.Numbers {
		c.keys[x.keyOf(oid)] = true
	}
	return c
}

// keyOf returns the key under which the owner of an OID is indexed.
func (x *catalogIndex) keyOf(oid int64) key {
	switch {
	case x.postgreSQL && oid >= pgtypes.Derived && oid < hashedOID:
		oid -= pgtypes.Derived
	case !x.postgreSQL && oid >= rowTypeOIDs && oid < defaultOIDs:
		oid -= rowTypeOIDs
	}
	if holder, moved := x.holders[oid]; moved {
		return holder.key
	}
	return key{kind: byOID, number: oid}
}

func nameSelector(_ *catalogIndex, names *valueset.Set) *selector {
	c := &selector{make(map[key]bool, len(names.Texts)), names.Patterns}
	for name := range names.Texts {
		c.keys[key{kind: byName, text: name}] = true
	}
	return c
}

// schemaSelector takes the OIDs or the names of schemas.
func schemaSelector(x *catalogIndex, schemas *valueset.Set) *selector {
	c := &selector{keys: map[key]bool{}}
	if schemas == nil || len(schemas.Patterns) > 0 {
		for k := range x.schemas(0, math.MaxInt64) {
			if schemas.HasText(k.text) {
				c.keys[k] = true
			}
		}
		return c
	}
	for name := range schemas.Texts {
		c.keys[key{bySchema, schemaOID(x.postgreSQL, name), name}] = true
	}
	for oid := range schemas.Numbers {
		for k := range x.schemas(oid, oid) {
			c.keys[k] = true
		}
	}
	return c
}

// referenceSelector selects some tables or views, and the owners that depend on them. It returns nil if an OID is
// that of anything else, whose dependents are not indexed.
func referenceSelector(x *catalogIndex, oids *valueset.Set) *selector {
	c := oidSelector(x, oids)
	for oid := range oids.Numbers {
		found := false
		for e := range x.find(x.keyOf(oid)) {
			if e.at > 0 || e.owner.list > inViews {
				return nil
			}
			c.keys[key{kind: byReference, number: int64(e.owner.id)}], found = true, true
		}
		if !found {
			return nil
		}
	}
	return c
}

func (c *selector) selects(o *owner) bool {
	return slices.ContainsFunc(o.keys, func(k key) bool {
		return c.keys[k] || k.kind == byName && slices.ContainsFunc(c.patterns, func(p valueset.Pattern) bool { return p.Matches(k.text) })
	})
}

// namesPerStep is how many names a pattern rejects in about the time that one selected owner takes.
const namesPerStep = 16

// steps yields each selected owner at least once. It yields nil for other work.
func (c *selector) steps(x *catalogIndex) iter.Seq[*owner] {
	return func(yield func(*owner) bool) {
		for k := range c.keys {
			for e := range x.find(k) {
				if !yield(e.owner) {
					return
				}
			}
		}
		rejected := 0
		for _, p := range c.patterns {
			for e := range x.from(key{kind: byName, text: p.Prefix}) {
				if !strings.HasPrefix(e.text, p.Prefix) {
					break
				}
				if !p.Matches(e.text) {
					if rejected++; rejected%namesPerStep != 0 {
						continue
					}
					e.owner = nil
				}
				if !yield(e.owner) {
					return
				}
			}
		}
	}
}

// within returns the selected owners, or false if it takes more steps than limit to find them.
func (c *selector) within(x *catalogIndex, limit int) (owners []*owner, _ bool) {
	if len(c.keys) > limit {
		return nil, false
	}
	for o := range c.steps(x) {
		if limit--; limit < 0 {
			return nil, false
		}
		if o != nil {
			owners = append(owners, o)
		}
	}
	return owners, true
}

// search returns the owners that all selectors select, in the catalog's order. It tries the selectors under a growing
// limit, so its cost follows the most selective one. There must be at least one.
func (x *catalogIndex) search(selectors []*selector) []*owner {
	for limit := 16; ; limit *= 8 {
		for _, c := range selectors {
			owners, ok := c.within(x, limit)
			if !ok {
				continue
			}
			owners = slices.DeleteFunc(owners, func(o *owner) bool {
				return slices.ContainsFunc(selectors, func(other *selector) bool { return other != c && !other.selects(o) })
			})
			slices.SortFunc(owners, (*owner).compare)
			return slices.Compact(owners)
		}
	}
}
