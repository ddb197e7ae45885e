package statement

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"skein/catalog"
	"skein/gateway/auth"
	"skein/gateway/internal/audit"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.CreateUser]{kind: "ddl", event: audit.Grant, anyKind: true, superuser: "create users", describe: describeCreateUser, exec: createUser})
	register(handler[*bind.AlterUser]{kind: "ddl", event: audit.Grant, anyKind: true, describe: describeAlterUser, exec: alterUser})
	register(handler[*bind.DropUser]{kind: "ddl", event: audit.Grant, anyKind: true, superuser: "drop users", exec: dropUsers})
}

// describeCreateUser hides the password, which prints as stars.
func describeCreateUser(b *bind.CreateUser) (d compiler.Description, err error) {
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

// describeAlterUser hides the password, which prints as stars.
func describeAlterUser(b *bind.AlterUser) (d compiler.Description, err error) {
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
func setAttributes(e *Executor, request *metastore.PutUser, noInherit *bool, validUntil *int64) error {
	if err := requireGate(e, compat.RoleAttributes, "NOINHERIT or VALID UNTIL"); err == nil {
		request.NoInherit, request.ValidUntil = noInherit, validUntil
	} else if noInherit != nil && *noInherit || validUntil != nil {
		return err
	}
	return nil
}

// createUser runs CREATE USER.
func createUser(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.CreateUser) error {
	request := metastore.PutUser{Name: b.Name, Create: true, Superuser: &b.Superuser, ConnectionLimit: b.ConnectionLimit}
	if b.NoLogin {
		request.NoLogin = &b.NoLogin
	}
	if b.BypassRLS {
		if err := requireRowSecurity(e); err != nil {
			return err
		}
		request.BypassRLS = &b.BypassRLS
	}
	if err := setAttributes(e, &request, &b.NoInherit, b.ValidUntil); err != nil {
		return err
	}
	if b.InRoles != nil {
		for _, role := range b.InRoles.Change.Roles {
			if _, known := e.txns.Catalog(tx).User(role); !known && !privilege.IsPredefined(role) {
				return sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", role)
			}
		}
	}
	if b.Password != "" {
		hash, err := passwordHash(ctx, e, b.Password)
		if err != nil {
			return err
		}
		request.PasswordHash = &hash
	}
	if err := e.ddl.Define(ctx, tx, metastore.CatalogChange{User: &request}); err != nil || b.InRoles == nil {
		return err
	}
	return changeAccess(ctx, tx, e, b.InRoles)
}

// alterUser runs ALTER USER. All users may change their own password.
func alterUser(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.AlterUser) error {
	own := e.cluster.Signer.Caller(ctx).User
	request := metastore.PutUser{Name: b.Name, Superuser: b.Superuser, NoLogin: b.NoLogin, ConnectionLimit: b.ConnectionLimit}
	if request.Name == "" {
		in, err := e.sessions.Scope(ctx, e.state, tx)
		if err != nil {
			return err
		}
		request.Name = cmp.Or(in.User, own)
	}
	if request.Name != own || b.Superuser != nil || b.NoLogin != nil || b.BypassRLS != nil || b.ConnectionLimit != nil || b.NoInherit != nil || b.ValidUntil != nil {
		if err := e.requireSuperuser(ctx, tx, "change users"); err != nil {
			return err
		}
	}
	if err := setAttributes(e, &request, b.NoInherit, b.ValidUntil); err != nil {
		return err
	}
	// No role has BYPASSRLS while the gate is closed, so NOBYPASSRLS then changes nothing.
	if err := requireRowSecurity(e); err == nil {
		request.BypassRLS = b.BypassRLS
	} else if b.BypassRLS != nil && *b.BypassRLS {
		return err
	}
	if b.Password != nil {
		hash, err := passwordHash(ctx, e, *b.Password)
		if err != nil {
			return err
		}
		auth.KeepLogin(ctx, request.Name, hash)
		request.PasswordHash = &hash
	}
	return e.ddl.Define(ctx, tx, metastore.CatalogChange{User: &request})
}

// dropUsers runs DROP USER.
func dropUsers(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.DropUser) error {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return err
	}
	var names []string
	for _, name := range b.Names {
		_, exists := e.txns.Catalog(tx).User(name)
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
		err := e.ddl.Define(ctx, tx, metastore.CatalogChange{DropUser: &metastore.DropUser{Name: name}})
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
func passwordHash(ctx context.Context, e *Executor, password bind.Password) (string, error) {
	if password == "" {
		return "", nil
	}
	secret, err := e.auth.SecretOf(ctx, string(password))
	return string(secret), err
}
