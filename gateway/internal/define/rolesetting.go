package define

import (
	"cmp"
	"context"
	"fmt"

	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/base/notice"
	"skein/internal/privilege"
	"skein/internal/schema/minversion"
	"skein/internal/semantics"
	"skein/sql/bind"
)

// SetForRole runs ALTER ROLE ... SET and RESET. The meta group checks the caller's privileges.
func (e *Executor) SetForRole(ctx context.Context, env txn.Env, b *bind.SetForRole) error {
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return err
	}
	settings, err := e.sessions.Settings(ctx, env.Tx)
	if err != nil {
		return err
	}
	values := b.Values
	if b.FromCurrent {
		current, err := settings.Show(b.Name)
		if err != nil {
			return err
		}
		if values = []string{current.Value}; current.Name == "search_path" && len(settings.SearchPath) > 0 {
			values = settings.SearchPath
		}
	}
	setting := privilege.Setting{Role: cmp.Or(b.Role, in.User, e.cluster.Signer.Caller(ctx).User)}
	if b.Name != "" {
		if setting, err = settings.RoleSetting(setting.Role, b.Name, values); err != nil {
			return err
		}
	}
	if setting.Name == semantics.ProfileSetting && !b.Reset { // A gateway of release 0.5 would ignore it.
		if err := e.cluster.RequireGate(compat.NewerForms, "a default of "+setting.Name); err != nil {
			return err
		}
	}
	if !b.Reset {
		if err := e.cluster.RequireGate(compat.Gate(minversion.OfSettings(setting)), "the role setting "+setting.Name); err != nil {
			return err
		}
	}
	if err := e.ChangeAccess(ctx, env, &bind.ChangeAccess{Change: privilege.Change{Action: privilege.OnSettings, Revoke: b.Reset, Setting: &setting}}); err != nil || b.Reset {
		return err
	}
	switch u, known := e.cluster.Current().Meta.User(setting.Role); {
	case known && setting.Limit && u.Superuser && setting.Name != "cpu_weight":
		notice.From(ctx).Add(fmt.Sprintf("role %q is a superuser, to whom %s does not apply", u.Name, setting.Name))
	case known && !setting.Limit && u.NoLogin:
		notice.From(ctx).Add(fmt.Sprintf("role %q cannot log in, and its members do not inherit the default of %s", u.Name, setting.Name))
	}
	return nil
}
