package infobind

import (
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

// An xid is the low 32 bits of a transaction number. Those below firstNormalXID are older than all others.
const (
	xidCount       = 1 << 32
	firstNormalXID = 3
)

// transactionNumber returns the number of the statement's transaction. function names the caller in errors.
func transactionNumber(b *Binder, function string, location int32) (int64, error) {
	numbers := b.env.Session.Numbers
	if numbers == nil || b.caller.InView || b.caller.InTable {
		return 0, b.Unsupported(location, "function %s in a definition", function).WithHint("Call it in the statement itself.")
	}
	number, err := numbers.TransactionNumber(b.ctx)
	return int64(number), b.WithLocation(err, location)
}

// transactionNumberCall binds txid_current and pg_current_xact_id.
func transactionNumberCall(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	if len(f.Args) > 0 {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args))
	}
	if err := b.OnlyFields(f, "funcname"); err != nil {
		return nil, err
	}
	number, err := transactionNumber(b, name, f.Location)
	if err != nil {
		return nil, err
	}
	return b.At(&planner.Literal{Value: number, DataType: catalog.BigInt}, f.Location), nil
}

// multiXactAge binds mxid_age: the signed 32-bit distance from a multixact id to the next one. Skein takes none, so that is 1.
func multiXactAge(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	const id = "$1::xid::text::bigint"
	distance := fmt.Sprintf("(%d - %s) %% %d - %d", int64(1+xidCount+xidCount/2), id, int64(xidCount), int64(xidCount/2))
	return b.formulaCall(name, formula{1, always(fmt.Sprintf("CASE %s WHEN 0 THEN %d ELSE %s END::integer", id, math.MaxInt32, distance))}, f)
}

// transactionAge binds age(xid): the signed 32-bit distance from the xid to that of the statement's transaction.
func transactionAge(b *Binder, xid planner.Expr, location int32) (planner.Expr, error) {
	b.NoteNewForm() // A user may have defined the function for an earlier release.
	now, err := transactionNumber(b, "age(xid)", location)
	if err != nil {
		return nil, err
	}
	apply := func(operator string, dt arrow.DataType, left, right planner.Expr) planner.Expr {
		return &planner.Call{Func: operator, Args: []planner.Expr{left, right}, DataType: dt, Null: xid.Nullable()}
	}
	number := func(n int64) planner.Expr { return &planner.Literal{Value: n, DataType: catalog.BigInt} }
	shared := b.types.Let()
	low := shared.Share(apply("%", catalog.BigInt, b.types.Aliases.Retype(xid, catalog.BigInt), number(xidCount)), 2)
	shifted := apply("-", catalog.BigInt, number(now%xidCount+xidCount+xidCount/2), low)
	distance := apply("-", catalog.BigInt, apply("%", catalog.BigInt, shifted, number(xidCount)), number(xidCount/2))
	return shared.Around(b.At(&planner.Case{
		Whens: []planner.When{{
			Cond: apply("<", catalog.Boolean, low, number(firstNormalXID)), Then: &planner.Literal{Value: int64(math.MaxInt32), DataType: catalog.Integer},
		}},
		Else: &planner.Cast{Arg: distance, DataType: catalog.Integer}, DataType: catalog.Integer,
	}, location)), nil
}
