package e2e

import "skein/e2e/internal/harness"

const inDialect = "SET skein.dialect = duckdb; "

// defineDateCasts stores casts from text to dates while compat.DayFirstDates is closed.
func (g gateChecks) defineDateCasts() {
	g.mustExecPostgres(inDialect + "CREATE TABLE text_dates (dots text, slashes text, day date GENERATED ALWAYS AS (dots::date) STORED)")
	g.mustExecPostgres(inDialect + "CREATE VIEW cast_dates AS SELECT dots::date AS day FROM text_dates")
}

// expectDateOrders checks that queries read the day first, and that those definitions keep the month first.
func (g gateChecks) expectDateOrders() {
	harness.MustExec(g.T, g.client(), "INSERT INTO text_dates VALUES ('02.03.2024', '03/04/2024'), ('02.03.2024', '25/04/2024')")
	g.mustExecPostgres(inDialect + "SELECT 1 / (month(dots::date) = 3 AND month(slashes::date) = 4)::int FROM text_dates")
	harness.ExpectRows(g.T, g.client(), "SELECT month(day) FROM text_dates UNION SELECT month(day) FROM cast_dates", "2")
}
