package routine

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/plpgsql"
	"skein/gateway/internal/sessionctx"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

const (
	// maxDepth bounds the routines that call each other in a chain.
	maxDepth = 1000
	// frameBytes estimates the stack and the binder that one call holds.
	frameBytes = 32 << 10
)

// frame is one running routine or DO block.
type frame struct {
	*Run
	program *plpgsql.Program
	cells   []cell // by slot
	// call is nil for a DO block.
	call *bind.RoutineCall
	// atomic forbids COMMIT and ROLLBACK.
	atomic bool

	place   plpgsql.Place
	running *plpgsql.SQL // the part of the statement that is being executed, or nil
	// rowCount is ROW_COUNT.
	rowCount int64
	// handling is the error whose handler runs, or nil.
	handling *caught
	result   result
}

// caller is the bind.CallRunner of one statement.
type caller struct {
	*Run
	// atomic says that a procedure must not end the transaction.
	atomic bool
	// in and scope are set for a CALL in a routine, whose variables get the OUT parameters.
	in    *frame
	scope *plpgsql.Scope
	// since is the number of SQL statements before this one.
	since int
}

// Value implements bind.CallRunner.
func (c *caller) Value(ctx context.Context, query planner.Node) (*planner.Literal, error) {
	if exprs := constantRow(query); exprs != nil {
		row, err := c.evaluateConstants(ctx, exprs)
		if err != nil {
			return nil, err
		}
		return &row[0], nil
	}
	if err := c.checkUnchanged(query); err != nil {
		return nil, err
	}
	defer c.formulas.outdate() // It may call set_config.
	return c.Host.Value(ctx, c.env(), query)
}

// Call implements bind.CallRunner.
func (c *caller) Call(ctx context.Context, call *bind.RoutineCall) (*planner.Literal, error) {
	outputs, err := c.outputTargets(call)
	if err != nil {
		return nil, err
	}
	isNull := func(arg *planner.Literal) bool { return arg != nil && arg.Value == nil }
	if call.Function.Strict && slices.ContainsFunc(call.Args, isNull) {
		return nil, nil
	}
	returned, err := c.call(ctx, call, c.atomic || !call.IsProcedure())
	if err != nil {
		return nil, err
	}
	for i, target := range outputs {
		if err := c.in.store(ctx, target, value{Literal: returned.fields[i]}); err != nil {
			return nil, err
		}
	}
	return returned.literal()
}

// outputTargets returns the variables that a CALL in a routine passes for the OUT parameters.
func (c *caller) outputTargets(call *bind.RoutineCall) (targets []plpgsql.Target, _ error) {
	if c.in == nil || !call.IsProcedure() {
		return nil, nil
	}
	for i, p := range call.Function.Parameters() {
		if !p.Mode.IsOutput() {
			continue
		}
		var v *plpgsql.Variable
		name, parts := call.Names[i], 0
		if name != nil {
			v, parts = c.scope.Find(name)
		}
		switch {
		case v == nil || len(name) > parts+1:
			return nil, sqlstate.New(sqlstate.SyntaxError, "parameter %d of %s is an output parameter, but its argument is not writable", i+1, call.Object).
				WithHint("Pass a variable.")
		case v.Constant:
			return nil, sqlstate.New(sqlstate.ErrorInAssignment, "variable %q is declared CONSTANT", v.Name)
		case parts < len(name):
			targets = append(targets, plpgsql.Target{Variable: v, Field: name[parts]})
		default:
			targets = append(targets, plpgsql.Target{Variable: v})
		}
	}
	return targets, nil
}

func (r *Run) do(ctx context.Context, source string, atomic bool) error {
	return r.inFrame(sessionctx.WithRoutine(ctx, nil), programKey{source: source}, &frame{atomic: atomic}, func(ctx context.Context, f *frame) error {
		_, err := f.block(ctx, f.program.Body)
		return err
	})
}

// call runs a routine, and returns its result.
func (r *Run) call(ctx context.Context, call *bind.RoutineCall, atomic bool) (returned value, _ error) {
	restore, err := r.applySettings(ctx, call.Function)
	if err != nil {
		return value{}, err
	}
	callee := &frame{call: call, atomic: atomic || call.IsDefiner() || restore != nil}
	err = r.inFrame(sessionctx.WithRoutine(ctx, call.Object), programKey{object: call.Object}, callee, func(ctx context.Context, f *frame) error {
		if err := f.takeArguments(ctx); err != nil {
			return err
		}
		end, err := f.block(ctx, f.program.Body)
		if err == nil {
			returned, err = f.finalResult(ctx, end.returns)
		}
		return err
	})
	if err == nil && restore != nil { // After an error, the rollback restores them.
		err = restore()
	}
	return returned, err
}

// inFrame completes a frame, and calls body while it is the innermost one.
func (r *Run) inFrame(ctx context.Context, key programKey, f *frame, body func(context.Context, *frame) error) error {
	if len(r.stack) >= maxDepth {
		return sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded").
			WithHint("Routines can call each other %d levels deep. Use a loop.", maxDepth)
	}
	program, release, err := r.program(ctx, key)
	if err != nil {
		return err
	}
	defer release()
	size := frameBytes + cellBytes*int64(len(program.Variables))
	if err := r.memory.Reserve(size); err != nil {
		return err
	}
	f.Run, f.program, f.cells = r, program, make([]cell, len(program.Variables))
	f.place = plpgsql.Place{Line: program.Body.Line, Kind: "function entry"}
	r.stack = append(r.stack, f)
	r.formulas.outdate()
	defer func() {
		for i := range f.cells {
			size += f.cells[i].size
		}
		r.memory.Release(size + int64(cap(f.result.set)))
		r.stack = r.stack[:len(r.stack)-1]
		r.formulas.outdate()
	}()
	f.setFound(false)
	f.cells[program.Found.Slot].declared = booleanType
	return r.located(ctx, body(ctx, f))
}

func (f *frame) takeArguments(ctx context.Context) error {
	for i, arg := range f.call.Args {
		f.cells[i].declare(&f.call.Types[i])
		if arg == nil {
			continue
		}
		if err := f.store(ctx, plpgsql.Target{Variable: f.program.Variables[i]}, value{Literal: *arg}); err != nil {
			return err
		}
	}
	f.cells[f.program.Result.Slot].declare(&f.call.Result)
	return nil
}

// isReadOnly reports whether the frame is that of a function that is not volatile.
func (f *frame) isReadOnly() bool { return f.call != nil && f.call.Function.Volatility != "volatile" }

var (
	booleanType = &bind.VariableType{Column: catalog.Column{Type: catalog.Boolean, Nullable: true}}
	integerType = &bind.VariableType{Column: catalog.Column{Type: catalog.Integer, Nullable: true}}
	textType    = &bind.VariableType{Column: catalog.Column{Type: catalog.Text, Nullable: true}}
)
