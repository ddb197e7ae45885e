package define

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"skein/catalog"
	"skein/gateway/auth"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// DescribeCreateUser hides the password, which prints as stars.
func DescribeCreateUser(b *bind.CreateUser) (d compiler.Description, err error) {
	if b.Password != "" {
		d.Redacted = fmt.Sprintf("CREATE USER %s PASSWORD %s", catalog.QuoteIdent(b.Name), b.Password)
		if b.Superuser {
			d.Redacted += " SUPERUSER"
		}
		if b.NoLogin {
			d.Redacted += " NOLOGIN"
		}
		if b.BypassRLS {
			d.Redacted += " BYPASSRLS"
		}
		if b.NoInherit {
			d.Redacted += " NOINHERIT"
		}
		d.Redacted += connectionClause(b.ConnectionLimit) + validityClause(b.ValidUntil)
		if b.InRoles != nil {
			d.Redacted += " IN ROLE " + strings.Join(b.InRoles.Change.Roles, ", ")
		}
	}
	return d, nil
}

// DescribeAlterUser hides the password, which prints as stars.
func DescribeAlterUser(b *bind.AlterUser) (d compiler.Description, err error) {
	if b.Password != nil {
		name := "CURRENT_USER"
		if b.Name != "" {
			name = catalog.QuoteIdent(b.Name)
		}
		d.Redacted = fmt.Sprintf("ALTER USER %s PASSWORD %s", name, b.Password)
		if b.Superuser != nil {
			d.Redacted += map[bool]string{true: " SUPERUSER", false: " NOSUPERUSER"}[*b.Superuser]
		}
		if b.NoLogin != nil {
			d.Redacted += map[bool]string{true: " NOLOGIN", false: " LOGIN"}[*b.NoLogin]
		}
		if b.BypassRLS != nil {
			d.Redacted += map[bool]string{true: " BYPASSRLS", false: " NOBYPASSRLS"}[*b.BypassRLS]
		}
		if b.NoInherit != nil {
			d.Redacted += map[bool]string{true: " NOINHERIT", false: " INHERIT"}[*b.NoInherit]
		}
		d.Redacted += connectionClause(b.ConnectionLimit) + validityClause(b.ValidUntil)
	}
	return d, nil
}

func connectionClause(limit *int) string {
	if limit == nil {
		return ""
	}
	return fmt.Sprintf(" CONNECTION LIMIT %d", *limit)
}

func validityClause(until *int64) string {
	if until == nil {
		return ""
	}
	return " " + bind.FormatValidUntil(*until)
}

// setAttributes adds NOINHERIT and VALID UNTIL to a request. All roles have INHERIT while the gate is closed.
func (e *Executor) setAttributes(request *metastore.PutUser, noInherit *bool, validUntil *int64) error {
	if err := e.cluster.RequireGate(compat.RoleAttributes, "NOINHERIT or VALID UNTIL"); err == nil {
		request.NoInherit, request.ValidUntil = noInherit, validUntil
	} else if noInherit != nil && *noInherit || validUntil != nil {
		return err
	}
	return nil
}

// CreateUser runs CREATE USER.
func (e *Executor) CreateUser(ctx context.Context, env txn.Env, b *bind.CreateUser) error {
	request := metastore.PutUser{Name: b.Name, Create: true, Superuser: &b.Superuser, ConnectionLimit: b.ConnectionLimit}
	if b.NoLogin {
		request.NoLogin = &b.NoLogin
	}
	if b.BypassRLS {
		if err := e.requireRowSecurity(); err != nil {
			return err
		}
		request.BypassRLS = &b.BypassRLS
	}
	if err := e.setAttributes(&request, &b.NoInherit, b.ValidUntil); err != nil {
		return err
	}
	if b.InRoles != nil {
		for _, role := range b.InRoles.Change.Roles {
			if _, known := e.txns.Catalog(env.Tx).User(role); !known && !privilege.IsPredefined(role) {
				return sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", role)
			}
		}
	}
	if b.Password != "" {
		hash, err := e.passwordHash(ctx, b.Password)
		if err != nil {
			return err
		}
		request.PasswordHash = &hash
	}
	if err := e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{User: &request}); err != nil || b.InRoles == nil {
		return err
	}
	return e.ChangeAccess(ctx, env, b.InRoles)
}

// AlterUser runs ALTER USER. All users may change their own password.
func (e *Executor) AlterUser(ctx context.Context, env txn.Env, b *bind.AlterUser) error {
	own := sessionctx.Acting(ctx, e.cluster).User
	request := metastore.PutUser{Name: b.Name, Superuser: b.Superuser, NoLogin: b.NoLogin, ConnectionLimit: b.ConnectionLimit}
	if request.Name == "" {
		in, err := e.sessions.Scope(ctx, env)
		if err != nil {
			return err
		}
		request.Name = cmp.Or(in.User, own)
	}
	if request.Name != own || b.Superuser != nil || b.NoLogin != nil || b.BypassRLS != nil || b.ConnectionLimit != nil || b.NoInherit != nil || b.ValidUntil != nil {
		if err := e.sessions.RequireSuperuser(ctx, env.Tx, "change users"); err != nil {
			return err
		}
	}
	if err := e.setAttributes(&request, b.NoInherit, b.ValidUntil); err != nil {
		return err
	}
	// No role has BYPASSRLS while the gate is closed, so NOBYPASSRLS then changes nothing.
	if err := e.requireRowSecurity(); err == nil {
		request.BypassRLS = b.BypassRLS
	} else if b.BypassRLS != nil && *b.BypassRLS {
		return err
	}
	if b.Password != nil {
		hash, err := e.passwordHash(ctx, *b.Password)
		if err != nil {
			return err
		}
		auth.KeepLogin(ctx, request.Name, hash)
		request.PasswordHash = &hash
	}
	return e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{User: &request})
}

// DropUsers runs DROP USER.
func (e *Executor) DropUsers(ctx context.Context, env txn.Env, b *bind.DropUser) error {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return err
	}
	var names []string
	for _, name := range b.Names {
		_, exists := e.txns.Catalog(env.Tx).User(name)
		switch {
		case name == e.cluster.Signer.Caller(ctx).User:
			return sqlstate.New(sqlstate.ObjectInUse, "the current user cannot be dropped")
		case exists:
			names = append(names, name)
		case !b.IfExists:
			return sqlstate.New(sqlstate.UndefinedObject, "user %q does not exist", name)
		}
	}
	for _, name := range names {
		err := e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{DropUser: &metastore.DropUser{Name: name}})
		if b.IfExists && sqlstate.CodeOf(err) == sqlstate.UndefinedObject { // A concurrent statement has dropped it.
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// passwordHash returns the stored form of a password, which may already be a hash. The empty password means none.
func (e *Executor) passwordHash(ctx context.Context, password bind.Password) (string, error) {
	if password == "" {
		return "", nil
	}
	secret, err := e.auth.SecretOf(ctx, string(password))
	return string(secret), err
}
