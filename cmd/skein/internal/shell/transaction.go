package shell

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"skein/internal/cli/client"
	"skein/sqlstate"
)

var (
	beginsTransaction = regexp.MustCompile(`(?i)^(begin|start)\b`)
	// After a statement with more words, such as ROLLBACK TO, only the server can say whether a transaction is open.
	endsTransaction = regexp.MustCompile(`(?i)^(commit|end|rollback|abort)(\s+(work|transaction))?\s*$`)
)

// rollBackTimeout bounds the wait for the server when the shell ends.
const rollBackTimeout = 5 * time.Second

// followTransaction notes whether a transaction may be open after a statement that ended with err.
func (s *Shell) followTransaction(statement string, err error) {
	switch statement = client.SkipBlank(statement); {
	case err != nil:
	case beginsTransaction.MatchString(statement):
		s.began = true
	case endsTransaction.MatchString(statement):
		s.began = false
	}
}

// RollBack ends a transaction that the statements have left open, and warns of it. It
// works after ctx is cancelled.
func (s *Shell) RollBack(ctx context.Context) error {
	if !s.began {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollBackTimeout)
	defer cancel()
	// ROLLBACK alone would also succeed after a COMMIT whose answer was lost.
	_, err := s.client.Exec(ctx, "SAVEPOINT skein_shell")
	if sqlstate.CodeOf(err) == sqlstate.NoActiveTransaction {
		return nil
	}
	warning := "the open transaction was rolled back, so none of its changes are stored; COMMIT keeps them"
	if _, rollBackErr := s.client.Exec(ctx, "ROLLBACK"); rollBackErr != nil || sqlstate.CodeOf(err) == sqlstate.SessionExpired {
		warning = "the session was lost in a transaction, which is rolled back unless the server has received its COMMIT"
	}
	s.began = false
	_, err = fmt.Fprintln(s.err, "skein: warning:", warning)
	return err
}
