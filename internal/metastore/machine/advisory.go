package machine

import (
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
	"skein/internal/metastore/journal"
	"skein/sqlstate"
)

var recordAdvisory = journal.Reserve(advisory.Record)

func init() {
	registerAdvisory((*advisory.Table).Open)
	registerAdvisory((*advisory.Table).Update)
	registerAdvisory((*advisory.Table).Expire)
}

// registerAdvisory defines a command whose proposer reads the result from its own replica.
func registerAdvisory[R metastore.Request](apply func(*advisory.Table, *R)) {
	register(local|periodic, func(s *State, r *R) metastore.Answer {
		apply(s.Advisory, r)
		return s.Accepted(nil)
	})
}

func errLocksLost() *sqlstate.Error {
	return sqlstate.New(sqlstate.SerializationFailure, "the session has lost its advisory locks, and nothing is committed").
		WithHint("Connect again, take the locks, and repeat the work.")
}
