// Package lockmode defines the modes of locks, and which of them conflict.
//
// Gateways choose a mode for each thing that a statement locks, whatever its protocol. Workers decide
// every grant and every wait by Conflicts. Queries without a locking clause take no locks.
package lockmode

// Mode is a lock mode. It also determines the kind of object that is locked: a row, a key value or a table.
type Mode uint8

// The modes of a lock on one version of a row.
const (
	// Change is taken by a statement that deletes or replaces the row.
	Change Mode = iota
	// Update is taken by FOR UPDATE and FOR NO KEY UPDATE, and by an upsert whose condition is false.
	Update
	// Share is taken by FOR SHARE and FOR KEY SHARE.
	Share
	// Check is never held. A statement that finds its key in an existing row waits in this mode until the transaction
	// that is changing the row has ended.
	Check

	// RowModes is the number of modes in which a row can be held. Those modes come first.
	RowModes = Check
)

// The modes of a lock on a key value. Such a lock is independent of row versions, and the row need not exist.
const (
	// KeyShare is taken on a referenced value by a statement that writes a referencing row.
	KeyShare Mode = iota + Check + 1
	// KeyExclusive is taken on a new value of a primary or unique key. On a referenced value, it is taken
	// by a statement that removes the value, and by FOR UPDATE.
	KeyExclusive
)

// The modes of a lock on a table.
const (
	// Write is taken by every transaction that changes or locks rows of the table.
	Write Mode = iota + KeyExclusive + 1
	// Exclusive is the table's write lock. ALTER TABLE, DROP, TRUNCATE and LOCK TABLE take it.
	Exclusive

	// Modes is the number of all modes.
	Modes = Exclusive + 1
)

// Set is a set of modes.
type Set uint8

// Has reports whether the set has a mode.
func (s Set) Has(m Mode) bool { return s&m.Set() != 0 }

// Set returns the set that has only this mode.
func (m Mode) Set() Set { return 1 << m }

// conflicts lists, for each mode, the modes that no other transaction may hold on the same object. The relation is
// symmetric.
var conflicts = [Modes]Set{
	Change:       1<<Change | 1<<Update | 1<<Share | 1<<Check,
	Update:       1<<Change | 1<<Update | 1<<Share,
	Share:        1<<Change | 1<<Update,
	Check:        1 << Change,
	KeyShare:     1 << KeyExclusive,
	KeyExclusive: 1<<KeyShare | 1<<KeyExclusive,
	Write:        1 << Exclusive,
	Exclusive:    1<<Write | 1<<Exclusive,
}

// Conflicts reports whether a request in this mode must wait for another transaction that holds the modes in held.
func (m Mode) Conflicts(held Set) bool { return conflicts[m]&held != 0 }

func (m Mode) String() string {
	return [Modes]string{"Change", "Update", "Share", "Check", "KeyShare", "KeyExclusive", "Write", "Exclusive"}[m]
}
