package privilege

import (
	"cmp"
	"slices"
	"strings"

	"skein/sqlstate"
)

// maxSettingBytes bounds the values of one Setting.
const maxSettingBytes = 1024

// Setting is the value that ALTER ROLE ... SET has given to a session setting.
type Setting struct {
	// Role is Public for ALTER ROLE ALL.
	Role   string   `json:"role"`
	Name   string   `json:"name"`
	Values []string `json:"values,omitempty"`
	// Limit marks a setting that only superusers change, and that passes to the members of Role.
	Limit bool `json:"limit,omitempty"`
}

// WithSetting returns the policy with a setting added or replaced.
func (p Policy) WithSetting(s Setting) (*Policy, *sqlstate.Error) {
	if n := len(strings.Join(s.Values, ",")); n > maxSettingBytes {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the value of %s has %d bytes, and a role keeps at most %d", s.Name, n, maxSettingBytes)
	}
	at, found := slices.BinarySearchFunc(p.Settings, s, func(a, b Setting) int {
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name))
	})
	switch p.Settings = slices.Clone(p.Settings); {
	case found:
		p.Settings[at] = s
	case len(p.Settings) == maxEntries:
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "roles already have %d settings", maxEntries).
			WithHint("Set common values with ALTER ROLE ALL.")
	default:
		p.Settings = slices.Insert(p.Settings, at, s)
	}
	return &p, nil
}

// WithoutSettings returns the policy without the settings that match.
func (p Policy) WithoutSettings(match func(Setting) bool) *Policy {
	p.Settings = slices.DeleteFunc(slices.Clone(p.Settings), match)
	return &p
}

// SettingsOf returns the settings of a role itself, by name. Do not modify them.
func (p *Policy) SettingsOf(role string) []Setting {
	from, _ := slices.BinarySearchFunc(p.Settings, role, func(s Setting, role string) int { return cmp.Compare(s.Role, role) })
	to := from
	for to < len(p.Settings) && p.Settings[to].Role == role {
		to++
	}
	return p.Settings[from:to]
}

// InheritedLimits returns the limits of the roles that a role is a member of, directly or through
// Public. It omits those of the role itself and those of ALTER ROLE ALL.
func (p *Policy) InheritedLimits(role string) (limits []Setting) {
	if len(p.Settings) == 0 {
		return nil
	}
	roles := p.rolesOf(role, Public)
	for _, s := range p.Settings {
		if s.Limit && roles[s.Role] && s.Role != role && s.Role != Public {
			limits = append(limits, s)
		}
	}
	return limits
}

// PassesLimits reports whether becoming a member of a role can change somebody's limits.
func (p *Policy) PassesLimits(role string) bool {
	if len(p.Settings) == 0 {
		return false
	}
	roles := p.rolesOf(role)
	return slices.ContainsFunc(p.Settings, func(s Setting) bool { return s.Limit && roles[s.Role] })
}
