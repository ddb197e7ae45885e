package querybind

import "skein/sqlstate"

const (
	// maxBoundExprs bounds the expressions that one statement binds. It exceeds what
	// fits in a statement's text, but stars expand and some queries are bound again.
	maxBoundExprs = 1 << 21
	// maxUnionRefs bounds the FROM entries and subqueries in the branches of all unions.
	maxUnionRefs = 1 << 14
	// maxWindows bounds the different PARTITION BY and ORDER BY clauses of one SELECT.
	maxWindows = 2048
	// maxGroupingKeys bounds the grouping sets of one SELECT times its grouping keys.
	maxGroupingKeys = 1 << 20
	// maxOutputColumns bounds a select list. No Arrow message may have more fields.
	maxOutputColumns = 1 << 16
)

// step counts bound expressions and checks for cancellation.
func (b *ExprBinder) step(exprs int) error {
	b.bound += exprs
	if b.bound > maxBoundExprs {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the statement expands to more than %d expressions", maxBoundExprs).
			WithHint("Split the statement, or remove NOT MATERIALIZED from its WITH queries.")
	}
	return b.Ctx.Err()
}

// refBudget counts the FROM entries and subqueries that a statement expands to.
type refBudget struct {
	refs      int // so far; for a union, only its largest branch counts
	unionRefs int // in the other branches of unions
}

// take counts one more, and reports whether the statement is still within MaxTableRefs.
func (b *refBudget) take() bool {
	b.refs++
	return b.refs <= MaxTableRefs
}

// discountBranch exempts the references of a union's smaller operand from MaxTableRefs. That bound
// limits the work of ordering joins, and branches are not joined to each other.
func (b *refBudget) discountBranch(refs int) error {
	b.refs -= refs
	b.unionRefs += refs
	if b.unionRefs >= maxUnionRefs {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the unions of the statement have more than %d subqueries and table references", maxUnionRefs).
			WithHint("Split the statement.")
	}
	return nil
}

// MaxTableRefs bounds how many FROM entries one statement may expand to:
// WITH queries are inlined, so that their references can multiply.
const MaxTableRefs = 512
