package system

import (
	"fmt"
	"hash/crc32"
	"time"

	"skein/catalog"
)

// The types of locks, as PostgreSQL names them.
const (
	AdvisoryLock    = "advisory"
	RelationLock    = "relation"
	TransactionLock = "transactionid"
)

// Lock is a lock that a session of any gateway holds or awaits.
type Lock struct {
	Type        string
	Key         int64           // of an AdvisoryLock
	Pair        bool            // Key holds two integers.
	Table       catalog.TableID // of a RelationLock
	Transaction string          // of a TransactionLock

	PID     uint32 // or 0
	Owner   string // the transaction that holds or awaits it, or ""
	Mode    string
	Granted bool
	Since   time.Time // of a wait
}

// LocksTable is the table that needs State.Locks.
const LocksTable = "pg_locks"

// xidOf shortens the id of a transaction. It is 0 for "".
func xidOf(transaction string) uint32 { return crc32.ChecksumIEEE([]byte(transaction)) }

func fillLocks(s *State, r *rows) {
	for _, l := range s.Locks {
		table, known := s.Meta.Table(l.Table)
		if l.Type == RelationLock && (!known || table.StateOf != 0) {
			continue
		}
		r.row().set("locktype", l.Type).set("pid", unlessZero(l.PID)).set("virtualtransaction", fmt.Sprintf("%d/%d", l.PID, xidOf(l.Owner))).
			set("mode", l.Mode).set("granted", l.Granted).set("fastpath", false).set("waitstart", unlessZero(l.Since))
		switch l.Type {
		case AdvisoryLock:
			if r.set("database", DatabaseOIDFor(s.PostgreSQL)).set("classid", uint32(l.Key>>32)).set("objid", uint32(l.Key)).set("objsubid", 1); l.Pair {
				r.set("objsubid", 2)
			}
		case RelationLock:
			r.set("database", DatabaseOIDFor(s.PostgreSQL)).set("relation", s.RelationOID(table))
		case TransactionLock:
			r.set("transactionid", xidOf(l.Transaction))
		}
	}
}
