package compiler

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

// A statement is first bound with the parameter types that its text implies. An argument
// is converted to that type if the result stays the same, which keeps key lookups free
// of casts. Otherwise the statement is bound again with the argument's own type. The
// plan cache holds one such variant per combination of types.

// maxSingleTrials bounds the parameters whose types are tried one at a time.
const maxSingleTrials = 32

// retyping is a request to give a parameter the type of its argument.
type retyping struct {
	index int
	own   arrow.DataType
	// narrow says that the argument is a BIGINT whose values fit INTEGER. Many functions
	// accept only the latter.
	narrow bool
	// loss is the reason why the implied type cannot hold the values, or nil if it can.
	loss error
}

// isTypeError reports whether other parameter types might avoid err.
func isTypeError(err error) bool {
	switch sqlstate.CodeOf(err) {
	case sqlstate.UndefinedFunction, sqlstate.AmbiguousFunction, sqlstate.DatatypeMismatch, sqlstate.CannotCoerce, sqlstate.WrongObjectType:
		return true
	}
	return false
}

// NeedsArguments reports whether a text that failed to compile with err may be valid once its arguments are known. For
// example, "SELECT ? + ?" needs their types, and "AS OF SYSTEM TIME ?" needs a value.
func (c *Compiler) NeedsArguments(ctx context.Context, tx *txn.Transaction, text string, err error) bool {
	if errors.Is(err, bind.ErrNeedsValue) {
		return true
	}
	typeError := isTypeError(err)
	if !typeError && sqlstate.CodeOf(err) != sqlstate.UndefinedColumn {
		return false
	}
	in, err := c.sessions.Scope(ctx, txn.Env{Tx: tx})
	if err != nil {
		return false
	}
	statements, err := sql.Parse(text)
	if err != nil || len(statements) != 1 || !statements[0].Parameterized {
		return false
	}
	saw := sources{env: txn.Env{Tx: tx}}
	return bind.DependsOnParamTypes(ctx, statements[0], in.Session, c.catalog(in, &saw)) && typeError || len(saw.past.parameters) > 0
}

// CompileFor compiles a text for which NeedsArguments holds. Pass the result to Apply.
func (c *Compiler) CompileFor(ctx context.Context, tx *txn.Transaction, in *sessionctx.Scope, text string, args *arrowconv.Arguments, caster *arrowconv.Caster) (*Statement, error) {
	var all []retyping
	for i := range args.Columns {
		if a := &args.Columns[i]; a.Type.ID() != arrow.NULL && a.Type.ID() != arrow.STRING {
			all = append(all, retypingOf(i, a, caster, nil))
		}
	}
	return c.variant(in, text, variantKey("all", all), func(version uint64) (*Statement, error) {
		st, err := c.bindWith(ctx, tx, in, text, version, make([]arrow.DataType, len(args.Columns)), all)
		if err != nil || st.ReadsPast() { // A time travel statement may hold argument values, because it is never cached.
			in = withFirstSet(in, args, caster)
			st, err = c.bindWith(ctx, tx, in, text, version, make([]arrow.DataType, len(args.Columns)), all)
		}
		if err != nil {
			return nil, err
		}
		// Parameters that are only compared or stored take their types from the text.
		declared := slices.Clone(st.declared)
		for i := range declared {
			if st.Bound.ParamUse(i)&bind.ParamComputed == 0 {
				declared[i] = nil
			}
		}
		for len(declared) > 0 && declared[len(declared)-1] == nil {
			declared = declared[:len(declared)-1]
		}
		return c.bind(ctx, txn.Env{Tx: tx}, in, text, version, declared)
	})
}

// Apply returns the variant of a statement that suits the arguments, and the arguments
// as its parameter sets. These are nil if nothing is bound, and empty for a batch without rows.
func (c *Compiler) Apply(ctx context.Context, tx *txn.Transaction, st *Statement, args *arrowconv.Arguments, caster *arrowconv.Caster) (*Statement, [][]*planner.Literal, error) {
	if args.Columns == nil || args.Sets == 0 && len(st.Params()) == 0 {
		return st, nil, nil
	}
	if len(args.Columns) != len(st.Params()) {
		return nil, nil, sqlstate.New(sqlstate.ProtocolViolation, "the statement takes %d parameters, %d were bound", len(st.Params()), len(args.Columns))
	}
	for i, a := range args.Columns {
		leaf, _ := coltype.Leaf(st.Params()[i])
		switch use := st.Bound.ParamUse(i); {
		case a.Wide != nil && !st.Bound.OwnScales && (st.isDeclared(i) || !coltype.HasNumeric(leaf)):
			return nil, nil, a.Wide
		case a.Inexact == nil || use == bind.ParamAssigned || arrow.IsFloating(leaf.ID()):
		case a.Shortened != nil && use&(bind.ParamComputed|bind.ParamConverted) == 0:
			args.Columns[i] = *a.Shortened
		default:
			return nil, nil, a.Inexact
		}
	}
	var guesses []string
	if order := bind.SentDates(st.Scope.Session); order != "" {
		var err error
		if args, guesses, err = args.WithMonthFirst(st.Params(), dateorder.Order(order)); err != nil {
			return nil, nil, err
		}
	}
	// A declared type can change what the text implies for other parameters.
	for {
		wanted := st.retypings(args, caster)
		if len(wanted) == 0 {
			break
		}
		next, err := c.variant(st.Scope, st.Text, variantKey(st.variant, wanted), func(version uint64) (*Statement, error) {
			return c.retype(ctx, tx, st, version, wanted)
		})
		if err != nil {
			return nil, nil, err
		}
		if !slices.ContainsFunc(wanted, func(r retyping) bool { return next.isDeclared(r.index) }) {
			break
		}
		st = next
	}
	st, err := c.retypeWithinSchema(ctx, tx, st, "/wide", st.widenings(args))
	if err == nil {
		st, err = c.retypeWithinSchema(ctx, tx, st, "/text", st.textComparisons(args, caster))
	}
	if err != nil {
		return nil, nil, err
	}
	for i := range args.Columns {
		if err := args.Columns[i].CheckPlaces(st.Bound.ParamPlaces(i)); err != nil {
			return nil, nil, err
		}
	}
	sets, err := caster.Literals(args, st.Params(), st.Scope.Zone)
	if err == nil {
		st, err = c.withTimes(ctx, tx, st, sets)
	}
	if err == nil && guesses != nil {
		st, err = c.withNotices(ctx, tx, st, guesses)
	}
	return st, sets, err
}

// withNotices returns the variant of a statement that also has the notices about its arguments.
func (c *Compiler) withNotices(ctx context.Context, tx *txn.Transaction, st *Statement, notices []string) (*Statement, error) {
	return c.variant(st.Scope, st.Text, st.variant+"/"+strings.Join(notices, "/"), func(version uint64) (*Statement, error) {
		noted, err := c.bind(ctx, txn.Env{Tx: tx}, st.Scope, st.Text, version, st.declared)
		if err == nil {
			noted.reads.notices = append(noted.reads.notices, notices...)
		}
		return noted, err
	})
}

// widenings let integer arithmetic on columns use the width of the arguments, so that it does not overflow early.
func (st *Statement) widenings(args *arrowconv.Arguments) (wanted []retyping) {
	for i, implied := range st.Params() {
		own, use := args.Columns[i].Type, st.Bound.ParamUse(i)
		if use&(bind.ParamWithColumn|bind.ParamMatched) == bind.ParamWithColumn && !st.isDeclared(i) &&
			arrow.IsInteger(own.ID()) && arrow.IsInteger(implied.ID()) && columnar.Width(own) > columnar.Width(implied) {
			wanted = append(wanted, retyping{index: i, own: own})
		}
	}
	return wanted
}

// textComparisons give their own types to the arguments for which comparesWithText holds.
func (st *Statement) textComparisons(args *arrowconv.Arguments, caster *arrowconv.Caster) (wanted []retyping) {
	for i, implied := range st.Params() {
		a := &args.Columns[i]
		if own, to := elementTypes(a.Type, implied); !st.isDeclared(i) && st.comparesWithText(own, to, st.Bound.ParamUse(i)) {
			wanted = append(wanted, retypingOf(i, a, caster, nil))
		}
	}
	return wanted
}

// retypeWithinSchema declares more types, but only if the result keeps the schema that was prepared.
func (c *Compiler) retypeWithinSchema(ctx context.Context, tx *txn.Transaction, st *Statement, kind string, wanted []retyping) (*Statement, error) {
	if len(wanted) == 0 {
		return st, nil
	}
	return c.variant(st.Scope, st.Text, variantKey(st.variant+kind, wanted), func(version uint64) (*Statement, error) {
		declared := make([]arrow.DataType, len(st.Params()))
		copy(declared, st.declared)
		retyped, err := c.bindWith(ctx, tx, st.Scope, st.Text, version, declared, wanted)
		if err == nil && retyped.Schema().Equal(st.Schema()) {
			return retyped, nil
		}
		return c.bind(ctx, txn.Env{Tx: tx}, st.Scope, st.Text, version, declared)
	})
}

func (st *Statement) isDeclared(i int) bool { return i < len(st.declared) && st.declared[i] != nil }

// retypings lists the parameters whose implied types do not suit the arguments.
func (st *Statement) retypings(args *arrowconv.Arguments, caster *arrowconv.Caster) []retyping {
	var wanted []retyping
	for i, implied := range st.Params() {
		a, use := &args.Columns[i], st.Bound.ParamUse(i)
		if !coltype.HasNumeric(a.Type) && use&bind.ParamComputed != 0 && !isText(a.Type) {
			implied = coltype.FixedType(implied) // An argument beyond the announced type must widen a Flight client's result.
		}
		own, to := elementTypes(a.Type, implied)
		switch {
		case own.ID() == arrow.STRING && use != bind.ParamAssigned && !st.isDeclared(i):
			if wider := caster.WiderType(a, implied, st.Scope.Zone); wider != nil {
				wanted = append(wanted, retyping{index: i, own: wider})
			}
		case own.ID() == arrow.NULL || own.ID() == arrow.STRING: // NULL and text arguments convert to any type, as their literals do.
		case use == 0 && to.ID() == arrow.STRING, st.isDeclared(i), arrow.TypeEqual(own, to):
		case use == bind.ParamAssigned && isNumber(own) && isNumber(to): // The cast rounds.
		case isNumber(own) && bind.IsDigitsText(to):
			wanted = append(wanted, retypingOf(i, a, caster, nil))
		case st.comparesWithText(own, to, use): // See textComparisons.
		case coltype.IsNumeric(own) && isExact(to) && !ignoresScale(use):
			wanted = append(wanted, retypingOf(i, a, caster, caster.CheckExact(a, implied, st.Scope.Zone)))
		case coltype.IsNumeric(own) && isExact(to):
			if loss := caster.CheckExact(a, implied, st.Scope.Zone); loss != nil {
				wanted = append(wanted, retyping{index: i, own: a.ComparedType(), loss: loss})
			}
		default:
			loss := caster.CheckExact(a, implied, st.Scope.Zone)
			if loss != nil || use&bind.ParamComputed != 0 && !a.Widened && !computesAlike(own, to, use) {
				wanted = append(wanted, retypingOf(i, a, caster, loss))
			}
		}
	}
	return wanted
}

// comparesWithText reports whether DuckDB's dialect compares an argument with a text as a value of its own type, so that 7 equals '007'.
func (st *Statement) comparesWithText(own, implied arrow.DataType, use bind.ParamUse) bool {
	hasManyTexts := isNumber(own) || own.ID() == arrow.DATE32 || own.ID() == arrow.TIMESTAMP || own.ID() == arrow.TIME64
	isCompared := use&(bind.ParamMatched|bind.ParamConverted) == bind.ParamMatched
	return hasManyTexts && isCompared && implied.ID() == arrow.STRING && st.Scope.Has(semantics.DuckDBExpressions)
}

// ignoresScale reports whether a parameter is only compared or rounded, so that 1.5 and 1.50 give the same result.
func ignoresScale(use bind.ParamUse) bool { return use&^bind.ParamOrdered == bind.ParamMatched }

// TypeFor returns the type to declare for the parameter with index i, if it is to follow its argument.
func (st *Statement) TypeFor(i int, a *arrowconv.Argument) arrow.DataType {
	if ignoresScale(st.Bound.ParamUse(i)) {
		return a.ComparedType()
	}
	return a.Type
}

func retypingOf(i int, a *arrowconv.Argument, caster *arrowconv.Caster, loss error) retyping {
	narrow := a.Type.ID() == arrow.INT64 && caster.CheckExact(a, catalog.Integer, "") == nil
	return retyping{index: i, own: a.Type, narrow: narrow, loss: loss}
}

// elementTypes removes the list levels that two types have in common.
func elementTypes(a, b arrow.DataType) (arrow.DataType, arrow.DataType) {
	for a.ID() == arrow.LIST && b.ID() == arrow.LIST {
		a, b = a.(*arrow.ListType).Elem(), b.(*arrow.ListType).Elem()
	}
	return a, b
}

func isNumber(dt arrow.DataType) bool {
	return arrow.IsInteger(dt.ID()) || arrow.IsFloating(dt.ID()) || isExact(dt)
}

func isExact(dt arrow.DataType) bool { return arrow.IsDecimal(dt.ID()) || coltype.IsNumeric(dt) }

func isText(dt arrow.DataType) bool {
	leaf, _ := coltype.Leaf(dt)
	return leaf.ID() == arrow.STRING
}

// computesAlike reports whether a value that fits both types gives the same results in the implied type as in its own
// type.
func computesAlike(own, implied arrow.DataType, use bind.ParamUse) bool {
	switch from, to := own.ID(), implied.ID(); {
	case use&bind.ParamOverloaded != 0:
		return false
	case arrow.IsInteger(from):
		return isNumber(implied)
	case arrow.IsFloating(from) && arrow.IsDecimal(to):
		return use&bind.ParamDivided == 0 // A decimal quotient has fewer digits.
	case isNumber(own):
		return arrow.IsFloating(to) || arrow.IsDecimal(to)
	case from == arrow.DATE32:
		return to == arrow.TIMESTAMP
	case from == arrow.TIMESTAMP && to == arrow.TIMESTAMP:
		zone := own.(*arrow.TimestampType).TimeZone
		return zone == implied.(*arrow.TimestampType).TimeZone || zone == "" && use&bind.ParamZoned == 0
	}
	return false
}

// retype binds a statement again with the wanted types. If the statement is invalid with
// the type of an argument that converts without loss, that parameter keeps its implied
// type. An example is the length 2.0 in substr.
func (c *Compiler) retype(ctx context.Context, tx *txn.Transaction, st *Statement, version uint64, wanted []retyping) (*Statement, error) {
	declared := make([]arrow.DataType, len(st.Params()))
	copy(declared, st.declared)
	best, err := c.bindWith(ctx, tx, st.Scope, st.Text, version, declared, wanted)
	if err == nil || ctx.Err() != nil {
		return best, err
	}
	var required, optional []retyping
	var loss error
	for _, r := range wanted {
		if r.loss != nil {
			required, loss = append(required, r), cmp.Or(loss, r.loss)
		} else {
			optional = append(optional, r)
		}
	}
	if len(optional) > maxSingleTrials {
		// The usual cause of the failure is a parameter for which the statement implies a string.
		optional = slices.DeleteFunc(optional, func(r retyping) bool { return st.Params()[r.index].ID() == arrow.STRING })
		if len(optional) > maxSingleTrials {
			return nil, err
		}
	}
	if best, err = c.bindWith(ctx, tx, st.Scope, st.Text, version, declared, required); err != nil {
		if isTypeError(err) {
			err = cmp.Or(loss, err)
		}
		return nil, err
	}
	for i := range optional {
		better, err := c.bindWith(ctx, tx, st.Scope, st.Text, version, best.declared, optional[i:i+1])
		if err == nil {
			best = better
		} else if ctx.Err() != nil || sqlstate.CodeOf(err) == sqlstate.QueryCanceled {
			return nil, err
		}
	}
	return best, nil
}

// bindWith binds a text with more declared types. It tries INTEGER where BIGINT fails.
func (c *Compiler) bindWith(ctx context.Context, tx *txn.Transaction, in *sessionctx.Scope, text string, version uint64, declared []arrow.DataType, more []retyping) (*Statement, error) {
	declared = slices.Clone(declared)
	narrow := false
	for _, r := range more {
		declared[r.index], narrow = r.own, narrow || r.narrow
	}
	st, err := c.bind(ctx, txn.Env{Tx: tx}, in, text, version, declared)
	if !narrow || !isTypeError(err) {
		return st, err
	}
	for _, r := range more {
		if r.narrow {
			declared[r.index] = catalog.Integer
		}
	}
	return c.bind(ctx, txn.Env{Tx: tx}, in, text, version, declared)
}

// variantKey returns the cache key of the variant that results from applying retypings to the variant from.
func variantKey(from string, wanted []retyping) string {
	var key strings.Builder
	key.WriteString(from + "/")
	for _, r := range wanted {
		key.WriteString("$" + strconv.Itoa(r.index) + " " + strconv.Quote(catalog.TypeName(r.own)))
		if r.narrow {
			key.WriteByte('n')
		}
		if r.loss != nil {
			key.WriteByte('l')
		}
	}
	return key.String()
}

// variant returns a statement from the plan cache, or compiles and caches it.
func (c *Compiler) variant(in *sessionctx.Scope, text, key string, compile func(version uint64) (*Statement, error)) (*Statement, error) {
	version := c.cluster.Current().Version()
	if st, ok := c.plans.statement(in, text, key, version); ok {
		return st, nil
	}
	st, err := compile(version)
	if err != nil {
		return nil, err
	}
	st.variant = key
	c.plans.keep(st)
	return st, nil
}
