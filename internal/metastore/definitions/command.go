package definitions

import (
	"slices"

	"skein/internal/metastore"
	"skein/sqlstate"
)

// Command is a command over the catalog. All may be sent over the network.
type Command struct {
	// NewRequest returns a pointer to an empty request.
	NewRequest func() metastore.Request
	// Apply takes such a pointer.
	Apply func(*Set, metastore.Request) metastore.Answer
	// Periodic is set if the request has no id and is idempotent.
	Periodic bool
}

var commands []Command

// Commands lists the commands that this package implements.
func Commands() []Command { return slices.Clone(commands) }

// register defines a command. Call it from the init function of the command's file. R must have a string field
// RequestID, and apply does not run again for an id with a recorded answer.
func register[R metastore.Request](apply func(*Set, *R) metastore.Answer) {
	commands = append(commands, Command{
		NewRequest: func() metastore.Request { return any(new(R)).(metastore.Request) },
		Apply:      func(s *Set, r metastore.Request) metastore.Answer { return apply(s, any(r).(*R)) },
	})
}

// registerPeriodic is register for a request without an id.
func registerPeriodic[R metastore.Request](apply func(*Set, *R) metastore.Answer) {
	register(apply)
	commands[len(commands)-1].Periodic = true
}

// outcome returns the answer of a command whose only result is its error.
func outcome(s *Set, err *sqlstate.Error) metastore.Answer {
	if err != nil {
		return metastore.Reject(err)
	}
	return s.Accepted(nil)
}
