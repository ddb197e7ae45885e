package eval

import (
	"context"
	"errors"
	"sync/atomic"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
)

// Const evaluates an expression without columns, such as a DEFAULT, and
// returns its value as a literal of the expression's type.
func Const(e planner.Expr) (*planner.Literal, error) {
	return evalWithin(e, &kernel.TextQuota{MaxValue: 2 * mem.MaxText})
}

// ConstUntil is Const for an expression that may take long. It fails when ctx ends.
func ConstUntil(ctx context.Context, e planner.Expr) (*planner.Literal, error) {
	return evalWithin(e, &kernel.TextQuota{MaxValue: 2 * mem.MaxText, Stop: func() error { return execerr.Ended(ctx) }})
}

// evalWithin is Const within a quota, which it closes.
func evalWithin(e planner.Expr, quota *kernel.TextQuota) (*planner.Literal, error) {
	ev, err := Compile(e, nil)
	if err != nil {
		return nil, err
	}
	SetQuota(quota, ev)
	defer quota.Close()
	v, err := ev.Eval(&columnar.Batch{Len: 1})
	if err != nil {
		return nil, err
	}
	l, err := LiteralAt(v, 0)
	if err != nil {
		return nil, err
	}
	l.DataType = e.Type()
	return l, nil
}

// Fold replaces constant subtrees of immutable functions by their values and
// simplifies what constants decide: AND and OR with a constant side, CASE
// branches, and comparisons of a cast column with a constant, which become
// comparisons of the column itself. A subtree whose evaluation fails stays as
// it is, so that its error is raised only if a row reaches it at run time.
// The type of the result is that of e.
func Fold(e planner.Expr) (planner.Expr, error) { return new(Folder).Fold(e) }

// Folder folds the expressions of one statement. No budget accounts for a plan, so the Folder bounds the long constants
// that it computes, all together. Operators compute the others. The zero value is ready, and is safe for concurrent use.
type Folder struct {
	folded atomic.Int64 // bytes of the long constants so far, less what AllowFor has added
}

const (
	// After maxFoldedBytes of long constants, a Folder computes only those of up to shortConstant bytes.
	maxFoldedBytes = 16 << 20
	shortConstant  = 256
	// maxFoldedSteps bounds the calls of kernels with which a loop over elements is folded. Folding cannot be canceled.
	maxFoldedSteps = 1024
)

// AllowFor adds room for converting the values of the statement's parameters, which may be nil.
func (f *Folder) AllowFor(parameters []*planner.Literal) {
	const expansion = 5 // from the text of a list of digits to its bigints
	for _, l := range parameters {
		if l != nil {
			f.folded.Add(-expansion * int64(literalSize(l)))
		}
	}
}

// Fold is the package's Fold.
func (f *Folder) Fold(e planner.Expr) (planner.Expr, error) { return folding{Folder: f}.fold(e) }

// folding is a Folder at one place of an expression.
type folding struct {
	*Folder
	// lets are the values of the innermost let expression, if all of them are short
	// constants. Folding inlines them and removes the let.
	lets []planner.Expr
}

func (f folding) foldLet(x *planner.Call) (planner.Expr, error) {
	values := make([]planner.Expr, len(x.Args)-1)
	inlined := values
	for i := range values {
		var err error
		values[i], err = f.fold(x.Args[i])
		if err != nil {
			return nil, err
		}
		if _, ok := values[i].(*planner.Literal); !ok || planner.ExprSize(values[i]) > 1 {
			inlined = nil
		}
	}
	body, err := folding{f.Folder, inlined}.fold(x.Args[len(values)])
	if _, constant := body.(*planner.Literal); err != nil || constant || inlined != nil {
		return body, err
	}
	return planner.Let(values, body), nil
}

func (f folding) fold(e planner.Expr) (planner.Expr, error) {
	switch x := e.(type) {
	case *planner.Call:
		return f.foldCall(x)
	case *planner.Cast:
		arg, err := f.fold(x.Arg)
		if err != nil {
			return nil, err
		}
		return f.constantOr(&planner.Cast{Arg: arg, DataType: x.DataType}, arg), nil
	case *planner.Case:
		return f.foldCase(x)
	case *planner.InList:
		arg, err := f.fold(x.Arg)
		if err != nil {
			return nil, err
		}
		return f.constantOr(narrowIn(&planner.InList{Arg: arg, List: x.List, Negate: x.Negate}), arg), nil
	}
	return e, nil
}

// constantOr evaluates e when its arguments are literals and it succeeds.
func (f *Folder) constantOr(e planner.Expr, args ...planner.Expr) planner.Expr {
	for _, a := range args {
		if _, ok := a.(*planner.Literal); !ok {
			return e
		}
	}
	if cast, ok := e.(*planner.Cast); ok && widensInteger(cast) { // Drivers send parameters in their narrowest type.
		return &planner.Literal{Value: cast.Arg.(*planner.Literal).Value, DataType: cast.DataType}
	}
	// A larger value is left to the operator, which computes it once within its budget.
	quota := &kernel.TextQuota{MaxValue: vec.BatchBytes}
	if f.folded.Load() > maxFoldedBytes {
		quota.MaxValue = shortConstant
	} else if cast, ok := e.(*planner.Cast); ok && coltype.IsNested(cast.DataType) {
		// The plan has the argument anyway, and "= ANY" uses a hash table only for a literal.
		quota.MaxValue += literalSize(cast.Arg.(*planner.Literal))
	}
	if call, ok := e.(*planner.Call); ok && isElementLoop(call) {
		quota.Stop = stopAfter(maxFoldedSteps)
	}
	l, err := evalWithin(e, quota)
	if err != nil {
		return e
	}
	if size := literalSize(l); size > shortConstant {
		f.folded.Add(int64(size))
	}
	return l
}

// literalSize returns the bytes of a text, a list or another value of variable length.
func literalSize(l *planner.Literal) int {
	switch value := l.Value.(type) {
	case []byte:
		return len(value)
	case string:
		return len(value)
	}
	return 0
}

var errTooManySteps = errors.New("the expression takes too long to fold")

// stopAfter returns a function that fails after so many calls.
func stopAfter(steps int) func() error {
	return func() error {
		if steps--; steps < 0 {
			return errTooManySteps
		}
		return nil
	}
}

func isElementLoop(x *planner.Call) bool {
	return len(x.Args) > 1 && (x.Func == planner.MapFunc || x.Func == planner.AnyFunc || x.Func == planner.AllFunc)
}

func (f folding) foldCall(x *planner.Call) (planner.Expr, error) {
	if x.Func == planner.LetFunc && len(x.Args) > 0 {
		return f.foldLet(x)
	}
	if at, ok := letPosition(x, len(f.lets)); ok && x.Func == planner.LetValueFunc {
		return f.lets[at], nil
	}
	args := make([]planner.Expr, len(x.Args))
	for i, a := range x.Args {
		folded, err := f.fold(a)
		if err != nil {
			return nil, err
		}
		args[i] = folded
	}
	c := &planner.Call{Func: x.Func, Args: args, DataType: x.DataType, Null: x.Null}
	if x.Func == "and" || x.Func == "or" {
		return f.foldLogic(c), nil
	}
	if triedStep(c) != nil {
		return f.constantOr(c, args...), nil
	}
	if isElementLoop(c) {
		return f.foldElementLoop(c), nil
	}
	if fn := scalar.Lookup(x.Func); fn == nil || fn.Volatility != scalar.Immutable {
		return c, nil
	}
	if n, ok := narrowComparison(c); ok {
		return n, nil
	}
	if costly(args) || extractsInfinity(c) {
		return c, nil
	}
	return f.constantOr(c, args...), nil
}

// costly reports whether two arguments are texts so long that matching one against
// the other may take seconds. Folding cannot be cancelled, so an operator does that.
func costly(args []planner.Expr) bool {
	const maxFoldedWork = 1 << 18
	longest := 0
	for _, a := range args {
		if l, ok := a.(*planner.Literal); ok {
			text, _ := l.Value.(string)
			if longest*len(text) > maxFoldedWork {
				return true
			}
			longest = max(longest, len(text))
		}
	}
	return false
}

// foldLogic drops the neutral constants of an AND or OR, and folds it if a constant is decisive. SQL promises no
// evaluation order, so that holds even if an earlier term could fail.
func (f *Folder) foldLogic(c *planner.Call) planner.Expr {
	decisive := c.Func == "or"
	var kept []planner.Expr
	for _, a := range c.Args {
		l, ok := a.(*planner.Literal)
		value, isBool := false, false
		if ok {
			value, isBool = l.Value.(bool)
		}
		switch {
		case !isBool:
			kept = append(kept, a)
		case value == decisive:
			return l
		}
	}
	switch len(kept) {
	case 0:
		return &planner.Literal{Value: !decisive, DataType: c.DataType}
	case 1:
		return kept[0]
	}
	folded := &planner.Call{Func: c.Func, Args: kept, DataType: c.DataType, Null: c.Null}
	return f.constantOr(folded, kept...)
}

// foldCase removes branches that constants rule out and everything after one
// that is always taken.
func (f folding) foldCase(x *planner.Case) (planner.Expr, error) {
	otherwise, err := f.fold(x.Else)
	if err != nil {
		return nil, err
	}
	c := &planner.Case{Else: otherwise, DataType: x.DataType}
	for _, w := range x.Whens {
		cond, err := f.fold(w.Cond)
		if err != nil {
			return nil, err
		}
		then, err := f.fold(w.Then)
		if err != nil {
			return nil, err
		}
		if l, ok := cond.(*planner.Literal); ok {
			if l.Value != true {
				continue
			}
			c.Else = then
			break
		}
		c.Whens = append(c.Whens, planner.When{Cond: cond, Then: then})
	}
	if len(c.Whens) == 0 {
		if l, ok := c.Else.(*planner.Literal); ok && l.Value == nil {
			return &planner.Literal{DataType: x.DataType}, nil
		}
		return c.Else, nil
	}
	return c, nil
}

// widensInteger reports whether a cast turns a smallint or an integer into a bigint, which needs no evaluation.
func widensInteger(c *planner.Cast) bool {
	from := c.Arg.Type()
	return c.DataType == catalog.BigInt && (from == catalog.Integer || from == catalog.SmallInt)
}
