package querybind

import (
	"cmp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/infobind"
	"skein/sql/internal/inline"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// A SECURITY DEFINER function is inlined like any other. Its body is bound as the query of a materialized view is: the
// owner is the caller of everything beneath it. The arguments are bound before that, and so have the rights of the real
// caller. Barriers keep the caller's expressions away from the rows that the body does not return.

// definer is a SECURITY DEFINER function whose body is being bound.
type definer struct {
	*catalog.Object
	// reader stands for the function where a check takes a view.
	reader *catalog.Table
	// env looks names up as the owner.
	env *bindenv.Env
	// unchecked says that the call will not run, and that its scans are empty. The owner may get its privileges later,
	// as in the restore of a dump.
	unchecked bool
}

// enterDefiner makes the owner of a function the caller in the scope of its body, until leave is called. Leave takes the
// error of binding the body, and returns what the session may see of it.
func (b *inliner) enterDefiner(scope *ViewScope, location int32) (leave func(error) error, _ error) {
	o, names, tables := scope.call.Object, b.Resolver, b.Env.Access.Definers
	if tables == nil && b.ReadsNoRows {
		return func(err error) error { return err }, nil
	}
	if tables == nil {
		return nil, b.Unsupported(location, "%s, which is SECURITY DEFINER, without a cluster's roles", o)
	}
	d := &definer{Object: o, env: b.Env}
	d.unchecked = b.ReadsNoRows && !scope.Defining
	if !scope.Defining { // A new body is checked with the privileges of the role that defines it.
		d.reader, d.env = &catalog.Table{ID: catalog.TableID(o.ID), ACL: o.ACL}, bindenv.New(b.Ctx, tables.ForOwner(o))
		d.env.EnterFlight() // Stored SQL sees the system tables of a Flight session.
	}
	outer, caller, scans := names.definer, names.caller, b.Files.Scans
	names.definer, names.caller, scope.View = d, d.reader, d.reader
	return func(err error) error {
		names.definer, names.caller = outer, caller
		return redactFiles(b.Binder, scans, err)
	}, nil
}

func (b *Resolver) skipsChecks() bool { return b.resolving || b.definer != nil && b.definer.unchecked }

// checkDefinerRead checks a relation, if it is read beneath a SECURITY DEFINER function.
func (b *Resolver) checkDefinerRead(t *catalog.Table, location int32) error {
	if b.definer == nil {
		return nil
	}
	tables := b.Env.Access.Definers
	if t.System && tables.DependsOnRole(t) { // Its rows are made at run time, for the session's role.
		return b.Unsupported(location, "reading %s in a SECURITY DEFINER function", t.QualifiedName()).
			WithHint("Its rows depend on the session's role. Read pg_class, pg_attribute or pg_roles, or make the function SECURITY INVOKER.")
	}
	b.HidesStatistics = b.HidesStatistics || b.Explaining && !tables.SessionReads(t)
	return nil
}

// actsAsSession lists the functions that check the privileges of the session's role while they run.
var actsAsSession = []string{"nextval", "currval", "setval", "lastval", "pg_sequence_last_value", "pg_cancel_backend", "pg_terminate_backend"}

// checkDefinerCall checks the call of a built-in function.
func (b *Resolver) checkDefinerCall(name string, location int32) error {
	switch {
	case b.definer == nil:
	case slices.Contains(actsAsSession, name):
		return b.Unsupported(location, "%s in a SECURITY DEFINER function", name).WithHint("Grant the privilege to the caller, and call it outside the function.")
	case b.Explaining && infobind.ReadsDirectory(name):
		return b.ErrorAt(sqlstate.InsufficientPrivilege, location, "EXPLAIN would show what %s returns to the owner of %s", name, b.definer.Object).
			WithHint("Explain the function's query instead.")
	}
	return nil
}

// checkDefinerSetting refuses a call of set_config by which a SECURITY DEFINER function could change the session's role.
func checkDefinerSetting(b *ExprBinder, e planner.Expr, location int32) error {
	call, ok := e.(*planner.Call)
	if d := b.names.definer; d == nil || d.reader == nil || d.unchecked || !ok || call.Func != "set_config" {
		return nil
	}
	folded, err := b.build.Fold(call.Args[0])
	constant, ok := folded.(*planner.Literal)
	if !ok {
		return cmp.Or[error](err, b.Unsupported(location, "set_config of a computed name in a SECURITY DEFINER function").WithHint("Pass the name as a constant."))
	}
	if name, _ := constant.Value.(string); slices.Contains([]string{"role", "session_authorization"}, strings.ToLower(strings.TrimSpace(name))) {
		return b.ErrorAt(sqlstate.InsufficientPrivilege, location, "cannot set parameter %q within security-definer function", name).WithHint("Run SET ROLE outside it.")
	}
	return nil
}

// shieldArguments makes each argument NULL where it would fail, and returns the expressions for those errors. An
// argument that failed inside the body would reveal that a hidden row has reached it. A volatile argument is computed
// before the body in any case.
func (b *inliner) shieldArguments(call *inline.Call) (failures []planner.Expr, err error) {
	call.Args = slices.Clone(call.Args)
	for i, a := range call.Args {
		if a, err = b.Build.Fold(a); err != nil {
			return nil, err
		}
		call.Args[i] = a
		if planner.Leakproof(a) || planner.IsVolatile(a) || typecheck.HasSet(a) || b.Decorrelator.HasVolatileSubquery(a) {
			continue
		}
		// planner.OrNull would skip constants and subqueries.
		call.Args[i] = &planner.Call{Func: planner.OrNullFunc, Args: []planner.Expr{a}, DataType: a.Type(), Null: true}
		failures = append(failures, &planner.Call{Func: planner.ErrorOfFunc, Args: []planner.Expr{a}, DataType: catalog.Text, Null: true})
	}
	return failures, nil
}

// sealed returns the expression of a body with its subqueries behind barriers. A condition of several parts is kept
// whole, so that no condition of the caller is tested between them.
func sealed(e planner.Expr) planner.Expr {
	decorrelate.Seal(e)
	if _, compound := e.(*planner.Call); compound && e.Type() == catalog.Boolean {
		return planner.UnlessError(e, &planner.Literal{DataType: catalog.Text})
	}
	return e
}

// copyableInFrom reports whether an argument of a set-returning function may be written into the body.
func (b *inliner) copyableInFrom(call *inline.Call, a planner.Expr) bool {
	if !call.Function.Definer {
		return inline.Copyable(a)
	}
	if !b.ReadsNoRows {
		b.RowSecurity.Failure = cmp.Or(b.RowSecurity.Failure, failureOf(b.Binder, a))
	}
	return inline.Copyable(a) && (inline.Size(a) == 1 || planner.Leakproof(a))
}
