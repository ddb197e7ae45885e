package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/exec"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// Call resolves a scalar function and converts the arguments to its signature. It folds
// an immutable call on literals.
func (c *Checker) Call(name string, args []planner.Expr, location int32) (planner.Expr, error) {
	e, err := c.call(func(types []arrow.DataType) (exec.Signature, error) { return exec.ResolveScalar(name, types) }, args, location)
	if missing, ok := err.(*sqlstate.Error); ok && missing.Code == sqlstate.UndefinedFunction && syntax.IsTextSearch(name) {
		return nil, missing.WithHint("%s %s", missing.Hint, syntax.TextSearchHint)
	} else if ok && missing.Code == sqlstate.UndefinedFunction && syntax.FunctionAlternative(name) != "" {
		return nil, missing.WithHint("%s", syntax.FunctionAlternative(name))
	}
	return e, err
}

// CallInternal is Call for a function that SQL text cannot name.
func (c *Checker) CallInternal(name string, args []planner.Expr, location int32) (planner.Expr, error) {
	return c.call(scalar.Lookup(name).Resolve, args, location)
}

func (c *Checker) call(resolve func([]arrow.DataType) (exec.Signature, error), args []planner.Expr, location int32) (planner.Expr, error) {
	resolveFor := func(args []planner.Expr) (exec.Signature, error) {
		types := make([]arrow.DataType, len(args))
		for i, a := range args {
			types[i] = a.Type()
		}
		return resolve(types)
	}
	written := args
	args = c.Constructors.retypeLists(args...)
	signature, err := resolveFor(args)
	if prefersNames(args, signature.Result, err) {
		if args, err = c.Aliases.AllNames(written); err != nil {
			return nil, err
		}
		return c.call(resolve, args, location)
	}
	if err != nil && !slices.Equal(written, args) { // The list arguments of a function may have different types.
		if own, ownErr := resolveFor(written); ownErr == nil {
			args, signature, err = written, own, nil
		}
	}
	if err != nil {
		if integers := c.trialIntegers(written, location); integers != nil {
			return c.call(resolve, integers, location)
		}
		if cast := c.Shapes.listArguments(args, resolveFor); cast != nil {
			return c.call(resolve, cast, location)
		}
		if cast := c.DuckDB.arguments(written, resolveFor, location); cast != nil {
			return c.call(resolve, cast, location)
		}
		if cast := c.Shapes.numberArguments(written, resolveFor); cast != nil {
			return c.call(resolve, cast, location)
		}
		return nil, c.report.WithLocation(err, location)
	}
	if signature.Gate != 0 {
		if err := syntax.RequireGate(c.report, signature.Gate, location, "the function "+signature.Name); err != nil {
			return nil, err
		}
	}
	if coltype.IsJSON(signature.Result) && slices.ContainsFunc(args, c.reals.widened) {
		if args, err = c.allNarrowed(args); err != nil {
			return nil, err
		}
		return c.call(resolve, args, location)
	}
	if coltype.IsJSON(signature.Result) && slices.ContainsFunc(args, func(e planner.Expr) bool { return coltype.HasEnum(e.Type()) }) {
		return c.call(resolve, Labels(args), location)
	}
	if padded := paddedArguments(signature.Name, signature.Result, args); padded != nil {
		return c.call(resolve, padded, location)
	}
	if numbers, err := c.Decimals.operands(signature, args); err != nil {
		return nil, err
	} else if numbers != nil {
		return c.call(resolve, numbers, location)
	}
	if typed := c.withOwnDigits(args, signature.Args); typed != nil {
		return c.call(resolve, typed, location)
	}
	if args, err = c.realSearch(signature.Name, args); err != nil {
		return nil, err
	}
	signature.Result = resultType(signature.Name, signature.Result, args)
	if c.Decimals.needsNumericResult(signature.Name, args) && c.Decimals.OwnScales() {
		signature.Result = coltype.Numeric
	}
	if signature.Result == coltype.Numeric {
		signature.Result = NumericResult(signature.Name, args...)
	}
	converted := make([]planner.Expr, len(args))
	constant := true
	for i, a := range args {
		if joinsAddresses(signature.Name, a) {
			a = CastIfNeeded(a, signature.Args[i])
		}
		converted[i], err = c.Convert(a, signature.Args[i])
		if err != nil {
			return nil, err
		}
		_, literal := converted[i].(*planner.Literal)
		constant = constant && literal
	}
	widened, err := c.withMicroseconds(signature.Result, converted)
	if err != nil {
		return nil, err
	}
	if widened != nil {
		return c.call(resolve, widened, location)
	}
	if signature.Name == "/" {
		c.Divisions.note(signature.Result, divisionSite{len(c.report.Statement().Text), location})
	}
	if isDecimalArithmetic(signature) {
		return c.Decimals.arithmetic(signature.Name, converted[0], converted[1], location)
	}
	if err := c.jsonPathArguments(signature.Name, converted); err != nil {
		return nil, err
	}
	if err := c.Shapes.jsonArguments(signature, converted); err != nil {
		return nil, err
	}
	if err := c.jsonInZone(signature, converted, location); err != nil {
		return nil, err
	}
	if e, ok, err := c.inZone(signature, converted, location); ok || err != nil {
		return e, err
	}
	e := c.report.At(&planner.Call{
		Func: c.PatternFunction(signature.Name, converted), Args: converted, DataType: signature.Result,
		Null: callNullable(signature, converted),
	}, location)
	if constant && signature.Volatility == exec.Immutable {
		if e, err = c.build.Fold(e); err != nil {
			return nil, err
		}
	}
	if choosesArgument(signature.Name) && c.reals[args[0]] {
		c.reals.mark(e)
	}
	return e, nil
}

// choosesArgument reports whether a function returns one of its arguments that is not NULL.
func choosesArgument(name string) bool {
	return name == "coalesce" || name == "greatest" || name == "least"
}

// callNullable says whether a call may yield NULL, from its signature.
func callNullable(s exec.Signature, args []planner.Expr) bool {
	some, all := false, true
	for _, a := range args {
		some = some || a.Nullable()
		all = all && a.Nullable()
	}
	switch {
	case s.NeverNull:
		return false
	case choosesArgument(s.Name):
		return all
	case s.Strict || s.Name == "and" || s.Name == "or":
		return some
	}
	return true
}

// ExtractFunction returns the name of the scalar function that computes EXTRACT of a
// field.
func (c *Checker) ExtractFunction(field planner.Expr) (string, error) {
	text := ""
	switch f := field.(type) {
	case *untyped:
		text = f.text
	case *planner.Literal:
		text, _ = f.Value.(string)
	}
	name, err := exec.ExtractFunction(text)
	return name, c.report.WithLocation(err, c.report.LocationOf(field))
}
