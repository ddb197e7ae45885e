package e2e

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// smokeTests are the tests of this package that `make test` runs: the SQL suites, and one short test
// of each subject. `make test-e2e`, which is part of every landing, runs the other tests that are not long.
var smokeTests = strings.Fields(`
	TestSmokeTestsExist TestSLT TestSLTOverPostgres TestExplainGolden
	TestRestartKeepsData TestReleasedDevDirectory TestEmbeddedKeepsCommitsAndOpensUnderDev
	TestPlainFlight TestDescribe TestTransactionsThroughFlightSQL TestSettings TestSessionCookies
	TestAlterTable TestTableOptions TestForeignKeysThroughFlightSQL TestPastTimesAreEvaluatedAtEachRun TestFeedEndsWithAClearError
	TestLoginsFollowTheRole TestViolationsHideValues TestRestoreKeepsValues TestQueryHistoryOfPreparedStatements
	TestLoadKeepsValues TestCopyFrom TestCopyTo TestViewsOfAChangingLakeTable TestSpillLimitSetting
	TestShellAtTerminal TestConsoleLogin TestClusterSecret TestDistinctCountsOfManyTablets TestStoppingGatewayFinishesItsTransactions`)

func TestMain(m *testing.M) { os.Exit(harness.Main(m, smokeTests...)) }

// A renamed test would otherwise drop out of `make test` unnoticed.
func TestSmokeTestsExist(t *testing.T) {
	list := exec.Command(os.Args[0], "-test.list=.")
	list.Env = append(os.Environ(), "E2E_BINARY="+harness.Binary)
	all, err := list.Output()
	harness.NoError(t, err)
	for _, name := range smokeTests {
		if !slices.Contains(strings.Fields(string(all)), name) && name != "TestShellAtTerminal" { // That one needs Linux.
			t.Errorf("there is no %s", name)
		}
	}
}
