package sessionctx

import (
	"cmp"
	"context"

	"skein/catalog"
	"skein/gateway/auth"
	"skein/gateway/internal/cluster"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/sql/bind"
	"skein/sqlstate"
)

// routineSemantics are the behaviors of SQL within a routine. They are the same for each caller.
const routineSemantics = semantics.PostgreSQL | semantics.PostgresClient

// routineContext is what the running routines mean for the scope of their statements.
type routineContext struct {
	// definer is the innermost routine with SECURITY DEFINER, or nil.
	definer *catalog.Object
}

type routineKey struct{}

// WithRoutine returns the context for the statements of a routine. That is nil for a DO block.
//
// The owner of a SECURITY DEFINER routine is not a setting of the transaction, because a statement that the client compiles
// meanwhile would get that role too.
func WithRoutine(ctx context.Context, o *catalog.Object) context.Context {
	if o.IsDefiner() {
		return context.WithValue(ctx, routineKey{}, &routineContext{definer: o})
	}
	if routineOf(ctx) != nil {
		return ctx
	}
	return context.WithValue(ctx, routineKey{}, new(routineContext))
}

// routineOf returns nil outside routines.
func routineOf(ctx context.Context) *routineContext {
	r, _ := ctx.Value(routineKey{}).(*routineContext)
	return r
}

// owner returns the role that a SECURITY DEFINER routine runs as. r may be nil.
func (r *routineContext) owner() (role string, isDefiner bool) {
	if r == nil || r.definer == nil {
		return "", false
	}
	return r.definer.ACL.OwnerName(), true
}

// Definer returns the name of the role that the innermost SECURITY DEFINER routine runs as.
func Definer(ctx context.Context) (name string, isDefiner bool) {
	role, isDefiner := routineOf(ctx).owner()
	return privilege.Shown(role), isDefiner
}

// Acting returns whose statements and sessions a statement may see and cancel, and whose password it may set. That is the caller,
// or within a SECURITY DEFINER routine its owner.
func Acting(ctx context.Context, c *cluster.Client) auth.Identity {
	owner, isDefiner := routineOf(ctx).owner()
	if !isDefiner {
		return c.Signer.Caller(ctx)
	}
	user, _ := c.Current().Meta.User(owner)
	return auth.Identity{User: owner, UserID: user.ID, Superuser: user.Superuser || owner == privilege.System}
}

// asOwner switches a scope to the owner of a SECURITY DEFINER routine.
func (c *Scope) asOwner(role string) *Scope {
	c.Login = cmp.Or(c.Login, c.User, AnonymousUser)
	c.User, c.Role, c.IsDefiner, c.Key = privilege.Shown(role), role, true, role+"\x18"+c.Key
	return c
}

// checkRoleChange refuses SET ROLE within a SECURITY DEFINER routine.
func checkRoleChange(ctx context.Context, setting string) error {
	if _, isDefiner := routineOf(ctx).owner(); isDefiner {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot set parameter %q within security-definer function", setting)
	}
	return nil
}

// ForRoutine returns a copy for one execution of a statement that has variables or calls routines. Either may be nil.
func (c *Scope) ForRoutine(variables bind.Variables, calls *bind.Calls) *Scope {
	out := *c
	out.Variables, out.Calls, out.Key = variables, calls, c.Key+"\x17"
	return &out
}
