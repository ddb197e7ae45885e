package session

import (
	"slices"

	"skein/internal/privilege"
	"skein/sqlstate"
)

// notForRoles are the settings that describe a client, a transaction or a plan, and so have no default per role.
var notForRoles = []string{disabledRules.name, mirror.name, dumpRollupsSetting, "skein.arrow_types", "skein.direct_endpoints", "skein.narrow_offsets", IsolationSetting,
	ReadOnlySetting, AuthorizationSetting, transactionRules.name, integerDivision.name, columnNames.name, dialect.name, noWritesSetting}

// NeedsFinalizing reports whether release 0.3 would ignore a default that RoleSetting has returned.
//
// Deprecated: No node of that release can join a cluster of this release.
func NeedsFinalizing(d privilege.Setting) bool {
	var s Settings
	_ = s.Set(d.Name, d.Values...) // It fails for a limit, and then changes nothing.
	return s.DefaultReadOnly || s.text(clientEncoding.name) == "SQL_ASCII" || !slices.ContainsFunc(variables, func(v variable) bool { return v.name == d.Name })
}

// RoleSetting checks a value of ALTER ROLE ... SET, and returns it as it is stored. With nil values it
// checks only the name. The value must be within the ceilings of s.
func (s *Settings) RoleSetting(role, name string, values []string) (privilege.Setting, error) {
	v, err := find(name)
	if err != nil {
		return privilege.Setting{}, err
	}
	switch {
	case values == nil:
	case v.limit != nil:
		_, err = v.limit.read(v.name, values)
	case slices.Contains(notForRoles, v.name):
		err = sqlstate.New(sqlstate.CannotChangeSetting, "setting %q has no default per role", v.name).WithHint("A client sets it for its own session.")
	case v.name == "role" && role == privilege.Public:
		err = sqlstate.New(sqlstate.CannotChangeSetting, "setting %q has no default for all roles", v.name).WithHint("Set it for each user.")
	default:
		err = new(*s).Set(name, values...)
	}
	return privilege.Setting{Role: role, Name: v.name, Values: values, Limit: v.limit != nil}, err
}

// ForUser returns the defaults and the limits of a user, where s has those of the gateway. It returns s
// itself if the policy has nothing for the user.
//
// A default is the user's own, or else that of all roles. A limit is the user's own, or else the strictest
// among the roles that the user is a member of, or else that of all roles. A superuser has no limits, apart
// from its own cpu_weight.
func (s *Settings) ForUser(p *privilege.Policy, user string, superuser bool) *Settings {
	all, own := p.SettingsOf(privilege.Public), p.SettingsOf(user)
	out, changed := *s, false
	for _, d := range slices.Concat(all, own) {
		// As in PostgreSQL, a default role is ignored while the user is no member of it.
		if d.Limit || d.Name == "role" && !slices.ContainsFunc(d.Values, p.Actor(user, superuser).MemberOf) {
			continue
		}
		changed = out.Set(d.Name, d.Values...) == nil || changed // RoleSetting has checked it.
	}
	var limits Limits
	if !superuser {
		limits.replace(all)
		limits.replace(p.InheritedLimits(user))
	}
	if limits.replace(own); superuser {
		limits = Limits{Weight: limits.Weight}
	}
	if limits != noLimits {
		out.Limits, changed = &limits, true
	}
	if !changed {
		return s
	}
	out.explicit, out.defaults = nil, &out
	return &out
}

// replace sets each limit that occurs among settings to its strictest value there.
func (l *Limits) replace(settings []privilege.Setting) {
	var strictest Limits
	for _, s := range settings {
		v, err := find(s.Name)
		if err != nil || v.limit == nil {
			continue
		}
		limit, _ := v.limit.read(v.name, s.Values) // RoleSetting has checked it.
		limit.Role = s.Role
		if s.Role == privilege.Public {
			limit.Role = allRoles
		}
		if old := v.limit.field(&strictest); old.Role == "" || !limit.permits(old.Value) {
			*old, *v.limit.field(l) = limit, limit
		}
	}
}

// Over returns defaults, overridden by the settings that were set explicitly in s. It returns s itself if s is already
// based on those defaults.
func (s *Settings) Over(defaults *Settings) *Settings {
	switch {
	case s.defaults == defaults.defaults:
		return s
	case len(s.explicit) == 0:
		return defaults
	}
	out := *defaults
	for _, name := range s.explicit {
		_ = out.Reset(name, s) // Set has checked the name.
	}
	return &out
}
