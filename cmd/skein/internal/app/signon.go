package app

import (
	"skein/gateway"
	"skein/internal/cli/config"
)

// signOn returns a gateway's configuration of single sign-on, or nil for none.
func signOn(o config.OIDC) *gateway.SignOn {
	if o.Issuer == "" {
		return nil
	}
	roles, _ := o.RolesOfGroups() // The mapping was validated when the settings were loaded.
	return &gateway.SignOn{
		Info: o.Info(), Device: o.DeviceInfo(), AllowedClients: o.AllowedClients,
		UserClaim: o.UserClaim, GroupsClaim: o.GroupsClaim, Roles: roles,
		SuperuserGroups: o.SuperuserGroups, CreateUsers: o.CreateUsers, CA: o.CA,
	}
}
