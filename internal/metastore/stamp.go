package metastore

import (
	"math"

	"skein/catalog"
	"skein/internal/base/sorted"
)

// One counter numbers the transactions that ask for a number, and the commits that change the catalog. A change that
// commits after a number was given out therefore has a higher one, even if its transaction began earlier.
// All of this needs the gate compat.TransactionNumbers.

// CmdNumberTransaction takes a NumberTransaction and answers a TableReply with the Number.
const CmdNumberTransaction = "number_transaction"

// NumberTransaction asks for the next transaction number. It makes no metadata version.
type NumberTransaction struct{}

func (NumberTransaction) Command() string { return CmdNumberTransaction }

// FirstNormalXID is the least value of the low 32 bits of a transaction number. PostgreSQL reserves the lower ones.
const FirstNormalXID = 3

// Stamp has the transaction number of the last change to a relation, a sequence, a function or a type, which share their ids.
type Stamp struct {
	ID     uint64 `json:"id"`
	Number uint64 `json:"number"`
}

// The stamps that belong to no single object.
const (
	// SharedStamp covers the schemas, the roles, the database, and their privileges and comments.
	SharedStamp = 0
	// LatestStamp covers the whole catalog.
	LatestStamp = math.MaxInt64
)

var stampList = sorted.By(func(s Stamp) uint64 { return s.ID })

// LastChange returns the Number of a stamp. It is 0 if the last change is older than all transaction numbers.
func LastChange(s *MetaSnapshot, id uint64) uint64 {
	stamp, _ := stampList.Find(s.Stamps, id)
	return stamp.Number
}

// IsUncommitted reports whether an open transaction has changed what a stamp covers. p may be nil.
func IsUncommitted(p *Preview, id uint64) bool {
	if p == nil {
		return false
	}
	switch id {
	case LatestStamp:
		return true
	case SharedStamp:
		return len(p.Schemas.Changed)+len(p.Schemas.Dropped)+len(p.Users.Changed)+len(p.Users.Dropped)+len(p.Comments) > 0
	}
	_, object := objectList.Search(p.Objects, catalog.ObjectID(id))
	_, sequence := sequenceList.Search(p.Sequences.Changed, catalog.SequenceID(id))
	return object || sequence || p.Has(catalog.TableID(id))
}
