package adbc

import (
	"context"
	"testing"

	"github.com/apache/arrow-adbc/go/adbc"
	"github.com/apache/arrow-adbc/go/adbc/validation"
	"github.com/stretchr/testify/suite"
)

// TestWithTransactions runs the suite on connections that ask for transactions.
func TestWithTransactions(t *testing.T) {
	t.Parallel()
	t.Run("connection", func(t *testing.T) {
		suite.Run(t, &connectionTests{validation.ConnectionTests{Quirks: newQuirks(t, true)}})
	})
	t.Run("statement", func(t *testing.T) {
		suite.Run(t, &transactionTests{statementTests{validation.StatementTests{Quirks: newQuirks(t, true)}}})
	})
}

// transactionTests run each statement test in a transaction. The suite itself never turns
// autocommit off for them.
type transactionTests struct{ statementTests }

func (s *transactionTests) BeforeTest(_, _ string) {
	s.Require().NoError(s.Cnxn.(adbc.PostInitOptions).SetOption(adbc.OptionKeyAutoCommit, adbc.OptionValueDisabled))
}

func (s *transactionTests) AfterTest(suite, test string) {
	s.statementTests.AfterTest(suite, test)
	s.NoError(s.Cnxn.Commit(context.Background()))
}
