package bind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/base/walltime"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

func init() {
	registerOn((*binder).roles, (*roleBinder).createUser)
	registerOn((*binder).roles, (*roleBinder).alterUser)
	registerOn((*binder).roles, (*roleBinder).dropUser)
}

// Password is a password as a statement gives it. It prints as stars, so that it cannot be logged by accident.
type Password string

// String hides the password.
func (Password) String() string { return "***" }

// GoString hides the password.
func (Password) GoString() string { return "***" }

// CreateUser makes a user or a role.
type CreateUser struct {
	Name      string
	Password  Password // "" means no password, and so no login by password
	Superuser bool
	NoLogin   bool
	BypassRLS bool
	// InRoles grants the roles of IN ROLE, or is nil.
	InRoles *ChangeAccess
	// ConnectionLimit is nil or -1 for none.
	ConnectionLimit *int
	NoInherit       bool
	// ValidUntil is the TIMESTAMPTZ at which the password expires, or nil.
	ValidUntil *int64
}

func (c *CreateUser) substitute(*substitution) (Statement, error) { return c, nil }

// AlterUser changes a user; nil fields stay as they are.
type AlterUser struct {
	Name      string    // "" is the current role
	Password  *Password // a pointer to "" removes the password
	Superuser *bool
	NoLogin   *bool
	BypassRLS *bool
	// ConnectionLimit is -1 for none.
	ConnectionLimit *int
	NoInherit       *bool
	ValidUntil      *int64
}

func (a *AlterUser) substitute(*substitution) (Statement, error) { return a, nil }

// DropUser drops users. Without IfExists, it drops none unless all exist.
type DropUser struct {
	Names    []string
	IfExists bool
}

func (d *DropUser) substitute(*substitution) (Statement, error) { return d, nil }

// userOptions are the options of CREATE USER and ALTER USER.
type userOptions struct {
	password    *Password
	superuser   *bool
	noLogin     *bool
	bypassRLS   *bool
	inRoles     []string
	connections *int
	noInherit   *bool
	validUntil  *int64
}

func (b *roleBinder) createUser(stmt *pgquery.CreateRoleStmt) (*CreateUser, error) {
	if err := b.OnlyFields(stmt, "stmt_type", "role", "options"); err != nil {
		return nil, err
	}
	options, err := b.userOptions(stmt.Options)
	if err != nil {
		return nil, err
	}
	out := &CreateUser{Name: stmt.Role, Superuser: options.superuser != nil && *options.superuser, ConnectionLimit: options.connections}
	out.BypassRLS = options.bypassRLS != nil && *options.bypassRLS
	out.NoInherit, out.ValidUntil = options.noInherit != nil && *options.noInherit, options.validUntil
	out.NoLogin = stmt.StmtType != pgquery.RoleStmtType_ROLESTMT_USER
	if options.noLogin != nil {
		out.NoLogin = *options.noLogin
	}
	if options.inRoles != nil {
		out.InRoles = &ChangeAccess{Change: privilege.Change{Action: privilege.OnRoles, Roles: options.inRoles, Grantees: []string{stmt.Role}}}
	}
	if options.password != nil {
		out.Password = *options.password
	}
	return out, nil
}

func (b *roleBinder) alterUser(stmt *pgquery.AlterRoleStmt) (*AlterUser, error) {
	if err := b.OnlyFields(stmt, "role", "options", "action"); err != nil {
		return nil, err
	}
	if stmt.Action != 1 { // ALTER GROUP changes members with the action -1, or lists them in an option
		return nil, b.Unsupported(-1, "ALTER GROUP")
	}
	name, err := b.userName(stmt.Role)
	if err != nil {
		return nil, err
	}
	options, err := b.userOptions(stmt.Options)
	if err != nil {
		return nil, err
	}
	return &AlterUser{Name: name, Password: options.password, Superuser: options.superuser, NoLogin: options.noLogin, BypassRLS: options.bypassRLS,
		NoInherit: options.noInherit, ValidUntil: options.validUntil, ConnectionLimit: options.connections}, nil
}

func (b *roleBinder) dropUser(stmt *pgquery.DropRoleStmt) (*DropUser, error) {
	if err := b.OnlyFields(stmt, "roles", "missing_ok"); err != nil {
		return nil, err
	}
	out := &DropUser{IfExists: stmt.MissingOk}
	for _, n := range stmt.Roles {
		role := n.GetRoleSpec()
		if role.GetRoletype() != pgquery.RoleSpecType_ROLESPEC_CSTRING {
			return nil, b.ErrorAt(sqlstate.InvalidParameter, role.GetLocation(), "cannot use a special user name in DROP USER")
		}
		out.Names = append(out.Names, role.Rolename)
	}
	return out, nil
}

// userName returns the name of a user, or "" for the current role.
func (b *roleBinder) userName(role *pgquery.RoleSpec) (string, error) {
	switch role.GetRoletype() {
	case pgquery.RoleSpecType_ROLESPEC_CSTRING:
		return role.Rolename, nil
	case pgquery.RoleSpecType_ROLESPEC_CURRENT_USER, pgquery.RoleSpecType_ROLESPEC_SESSION_USER, pgquery.RoleSpecType_ROLESPEC_CURRENT_ROLE:
		return "", nil
	}
	return "", b.Unsupported(role.GetLocation(), "this form of a user's name")
}

// isMD5Hash reports whether PostgreSQL would treat a text as the hash of a password, and not as the password itself.
func isMD5Hash(text Password) bool {
	digits, ok := strings.CutPrefix(string(text), "md5")
	return ok && len(digits) == 32 && strings.Trim(digits, "0123456789abcdef") == ""
}

// fixedRoleOptions are the attributes that have the same value for all roles. A statement may specify that value.
var fixedRoleOptions = map[string]bool{"createdb": false, "createrole": false, "isreplication": false}

func (b *roleBinder) userOptions(nodes []*pgquery.Node) (userOptions, error) {
	var out userOptions
	for _, n := range nodes {
		option := n.GetDefElem()
		var again bool
		switch option.GetDefname() {
		case "password":
			again = out.password != nil
			text := Password(option.Arg.GetString_().GetSval())
			if option.Arg != nil && text == "" {
				return out, b.ErrorAt(sqlstate.InvalidParameter, option.Location, "a password cannot be empty").
					WithHint("Use PASSWORD NULL for a role without a password.")
			}
			if b.Semantics.Has(semantics.HashedPasswords) && isMD5Hash(text) {
				return out, b.ErrorAt(sqlstate.FeatureNotSupported, option.Location, "a password in the form of an MD5 hash is not supported").
					WithHint("Give the password itself, or a SCRAM verifier.")
			}
			out.password = &text
		case "superuser":
			again = out.superuser != nil
			on := option.Arg.GetBoolean().GetBoolval()
			out.superuser = &on
		case "canlogin":
			again, out.noLogin = out.noLogin != nil, new(!option.Arg.GetBoolean().GetBoolval())
		case "bypassrls":
			again, out.bypassRLS = out.bypassRLS != nil, new(option.Arg.GetBoolean().GetBoolval())
		case "connectionlimit":
			again, out.connections = out.connections != nil, new(int(option.Arg.GetInteger().GetIval()))
			if *out.connections < -1 {
				return out, b.ErrorAt(sqlstate.InvalidParameter, option.Location, "invalid connection limit: %d", *out.connections).WithHint("-1 is no limit.")
			}
		case "inherit":
			again, out.noInherit = out.noInherit != nil, new(!option.Arg.GetBoolean().GetBoolval())
		case "validUntil":
			until, err := b.instant(option.Arg.GetString_().GetSval())
			if err != nil {
				return out, b.WithLocation(err, option.Location)
			}
			again, out.validUntil = out.validUntil != nil, new(until.Value.(int64))
		case "addroleto":
			again, out.inRoles = out.inRoles != nil, b.roleNames(option.Arg.GetList().GetItems())
		default:
			if always, fixed := fixedRoleOptions[option.GetDefname()]; !fixed || always != option.Arg.GetBoolean().GetBoolval() {
				return out, b.Unsupported(option.GetLocation(), "the user option %s", strings.ToUpper(option.GetDefname())).
					WithHint("The options are PASSWORD, VALID UNTIL, [NO]SUPERUSER, [NO]LOGIN, [NO]INHERIT, [NO]BYPASSRLS, CONNECTION LIMIT and IN ROLE.")
			}
		}
		if again {
			return out, b.ErrorAt(sqlstate.SyntaxError, option.Location, "conflicting or redundant options")
		}
	}
	return out, nil
}

// instant reads a TIMESTAMPTZ in the session's time zone. It may be a word such as tomorrow.
func (b *roleBinder) instant(text string) (*planner.Literal, error) {
	types := typecheck.New(b.Reporter, ir.NewBuilder(b.Reporter), b.session.Zone, nil)
	types.Now = func(int32) planner.Expr { return querybind.TimeValue(walltime.Now()) }
	value, err := types.Convert(typecheck.UntypedString(text), catalog.TimestampTZ)
	if err != nil {
		return nil, err
	}
	return ir.Evaluate(value)
}

// FormatValidUntil returns the clause that lets a password expire at a TIMESTAMPTZ.
func FormatValidUntil(until int64) string {
	text, _ := ir.Evaluate(&planner.Cast{Arg: &planner.Literal{Value: until, DataType: catalog.TimestampTZ}, DataType: catalog.Text}) // Every value has a text.
	return "VALID UNTIL " + sqllex.QuoteString(text.Value.(string))
}
