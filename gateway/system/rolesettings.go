package system

import (
	"slices"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/gateway/session"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// roleConfig lists the settings of a role as name=value. It is nil if there are none.
func (s *State) roleConfig(role string) any {
	var list []string
	for _, setting := range s.Meta.Policy.OrInitial().SettingsOf(role) {
		values := slices.Clone(setting.Values)
		if setting.Name == "search_path" {
			for i, name := range values {
				values[i] = catalog.QuoteIdent(name)
			}
		}
		list = append(list, setting.Name+"="+strings.Join(values, ", "))
	}
	if list == nil {
		return nil
	}
	return list
}

func connectionLimit(u metastore.User) int {
	if u.ConnectionLimit == nil {
		return -1
	}
	return *u.ConnectionLimit
}

func fillRoleSettings(s *State, r *rows) {
	if all := s.roleConfig(privilege.Public); all != nil {
		r.row().set("setrole", 0).set("setconfig", all)
	}
	for _, u := range s.roles() {
		if config := s.roleConfig(u.Name); config != nil {
			r.row().set("setrole", roleOID(u.Name)).set("setconfig", config)
		}
	}
}

// fillRoleLimits lists the limits that apply to each user, wherever they were set.
func fillRoleLimits(s *State, r *rows) {
	policy := s.Meta.Policy.OrInitial()
	for _, u := range s.Meta.Users {
		if u.NoLogin {
			continue
		}
		if u.ConnectionLimit != nil && !u.Superuser {
			r.row().set("role_name", u.Name).set("limit_name", "connection_limit").set("value", strconv.Itoa(*u.ConnectionLimit)).set("set_on", u.Name)
		}
		for _, l := range new(session.Settings).ForUser(policy, u.Name, u.Superuser).UserLimits().All() {
			r.row().set("role_name", u.Name).set("limit_name", l.Name).set("value", l.Text).set("set_on", l.Role)
		}
	}
}
