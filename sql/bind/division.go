package bind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/sql/parse"
)

const divisionNotice = "an integer division drops the fraction that PostgreSQL keeps, because sum(bigint) and extract return integers: " +
	"cast an operand to numeric, or SET numeric_rules = 'postgresql' (views and functions keep the rules that they were created with); " +
	"SET skein.division_notice = off hides this notice"

// noteTruncation gives a notice if the bound statement divides integers where PostgreSQL divides decimals.
func (b *binder) noteTruncation(stmt *parse.Statement, params []arrow.DataType) {
	client := b.Env.Session.Notices
	if client == nil || b.Session.NoDivisionNotice || !b.Types.Divisions.Suspect() {
		return
	}
	trial := newBinder(b.Ctx, stmt, b.Session, b.Env.Catalog, params)
	trial.Types.Divisions, trial.Files.Known = b.Types.Divisions.Trial(), b.Files.Opened
	_, _ = trial.statement(stmt.Tree) // The statement may fail to bind with PostgreSQL's types. The divisions that precede the error still count.
	if trial.Types.Divisions.Truncates {
		client.Notice(divisionNotice)
	}
}
