package machine

import (
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/sessionrecord"
)

var recordSession = journal.Reserve(sessionrecord.Kind)

func init() {
	register(local|periodic, func(s *State, r *sessionrecord.Put) metastore.Answer {
		s.Sessions.Put(r)
		return s.Accepted(nil)
	})
}
