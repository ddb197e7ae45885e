package definitions

import (
	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/recordset"
)

// claim is a set of things that a transaction does with an id.
type claim uint8

const (
	createsTable claim = 1 << iota
	locksTable
	createsSequence
)

// footprint has what one change of a transaction must know of the others.
type footprint struct {
	claims          *recordset.Set[catalog.TableID, claim]
	definesSequence bool
}

func newFootprint() *footprint { return &footprint{claims: recordset.New[catalog.TableID, claim](nil)} }

func (f *footprint) add(c metastore.CatalogChange) {
	note := func(id catalog.TableID, what claim) { f.claims.Put(id, f.claims.Get(id)|what) }
	if id := c.Creates(); id != 0 {
		note(id, createsTable)
	}
	if c.Unlock != nil {
		note(c.Unlock.ID, locksTable)
	}
	if c.RenameSchema != nil { // It renames sequences.
		f.definesSequence = true
	}
	if c.Sequence != nil {
		f.definesSequence = true
		note(c.ViewID, createsSequence)
	}
}

func (f *footprint) has(id catalog.TableID, oneOf claim) bool { return f.claims.Get(id)&oneOf != 0 }

// shields reports whether changes of sequences must leave a hidden table alone, because a later change publishes it
// and its defaults were bound afterwards. The footprint may be nil.
func (f *footprint) shields(id catalog.TableID) bool {
	return f != nil && f.definesSequence && f.has(id, createsTable)
}
