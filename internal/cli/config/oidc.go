package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"skein/internal/base/signon"
)

// OIDC holds the settings of single sign-on with OpenID Connect.
type OIDC struct {
	Issuer             string   `koanf:"oidc_issuer"` // "" for no single sign-on
	ClientID           string   `koanf:"oidc_client_id"`
	ClientSecret       string   `koanf:"oidc_client_secret"`        // "" for a public client
	DeviceClientID     string   `koanf:"oidc_device_client_id"`     // "" for ClientID
	DeviceClientSecret string   `koanf:"oidc_device_client_secret"` // published to all clients
	AllowedClients     []string `koanf:"oidc_allowed_clients"`
	Audience           string   `koanf:"oidc_audience"`     // "" for ClientID
	Scopes             []string `koanf:"oidc_scopes"`       // empty for defaultScopes
	UserClaim          string   `koanf:"oidc_user_claim"`   // "" for email
	GroupsClaim        string   `koanf:"oidc_groups_claim"` // "" for groups
	Roles              []string `koanf:"oidc_roles"`        // each GROUP=ROLE
	SuperuserGroups    []string `koanf:"oidc_superuser_groups"`
	CreateUsers        bool     `koanf:"oidc_create_users"`
	CA                 string   `koanf:"oidc_ca"` // PEM file, "" for the system's authorities
}

var defaultScopes = []string{"openid", "profile", "email", "offline_access"}

func oidcFlags(fs *pflag.FlagSet) {
	fs.String("oidc-issuer", "", "URL of an OpenID Connect provider; turns on single sign-on")
	fs.String("oidc-client-id", "", "id of Skein's client at the provider")
	fs.String("oidc-client-secret", "", "secret of that client, better set as SKEIN_OIDC_CLIENT_SECRET; empty for a public client")
	fs.String("oidc-device-client-id", "", "id of the client that skein login uses, empty for oidc-client-id")
	fs.String("oidc-device-client-secret", "", "secret of the client of skein login, which the gateway tells everybody who asks")
	fs.StringSlice("oidc-allowed-clients", nil, "ids of further clients whose tokens are accepted, or * for all")
	fs.String("oidc-audience", "", "audience that a token must name, empty for the client id")
	fs.StringSlice("oidc-scopes", nil, "scopes that clients ask for, empty for "+strings.Join(defaultScopes, ","))
	fs.String("oidc-user-claim", "", "claim with the user's name, empty for email")
	fs.String("oidc-groups-claim", "", "claim with the user's groups, empty for groups")
	fs.StringSlice("oidc-roles", nil, "roles that the members of groups get, each as GROUP=ROLE")
	fs.StringSlice("oidc-superuser-groups", nil, "groups whose members are superusers")
	fs.Bool("oidc-create-users", false, "create a user at the first login")
	fs.String("oidc-ca", "", "PEM file with the CA of the provider's certificate, empty for the system's")
}

// Info describes the gateway's own client, with its secret and with the defaults filled in. It is zero without an issuer.
func (o *OIDC) Info() signon.Info {
	if o.Issuer == "" {
		return signon.Info{}
	}
	info := signon.Info{Issuer: o.Issuer, ClientID: o.ClientID, ClientSecret: o.ClientSecret, Audience: cmp.Or(o.Audience, o.ClientID), Scopes: o.Scopes}
	if len(info.Scopes) == 0 {
		info.Scopes = slices.Clone(defaultScopes)
	}
	return info
}

// DeviceInfo describes the client of the device flow. It is zero if that flow has no client of its own.
func (o *OIDC) DeviceInfo() signon.Info {
	if o.DeviceClientID == "" {
		return signon.Info{}
	}
	info := o.Info()
	if info.Audience == info.ClientID { // An ID token has its own client as the audience.
		info.Audience = o.DeviceClientID
	}
	info.ClientID, info.ClientSecret = o.DeviceClientID, o.DeviceClientSecret
	return info
}

// RolesOfGroups returns the roles that each group gives. An entry is cut at its last "=", because the
// names of LDAP groups hold that character.
func (o *OIDC) RolesOfGroups() (map[string][]string, error) {
	roles := map[string][]string{}
	for _, entry := range o.Roles {
		at := strings.LastIndexByte(entry, '=')
		if at <= 0 || at == len(entry)-1 {
			return nil, fmt.Errorf("oidc_roles: %q is not of the form GROUP=ROLE", entry)
		}
		roles[entry[:at]] = append(roles[entry[:at]], entry[at+1:])
	}
	return roles, nil
}

func (o *OIDC) validate(auth string) error {
	if o.Issuer == "" {
		if o.ClientID+o.ClientSecret+o.DeviceClientID+o.DeviceClientSecret+o.Audience+o.CA != "" || len(o.AllowedClients)+len(o.Roles)+len(o.SuperuserGroups) > 0 || o.CreateUsers {
			return errors.New("oidc_issuer is empty, but other settings of single sign-on are given; give the provider's URL")
		}
		return nil
	}
	if err := signon.CheckURL(o.Issuer); err != nil {
		return fmt.Errorf("oidc_issuer: %w", err)
	}
	switch {
	case auth != AuthUsers:
		return fmt.Errorf("oidc_issuer needs auth=%s, because auth=%s lets everybody in", AuthUsers, auth)
	case o.ClientID == "":
		return errors.New("oidc_client_id is empty; give the id of the client that you registered for Skein at the provider")
	case o.DeviceClientSecret != "" && o.DeviceClientID == "":
		return errors.New("oidc_device_client_secret needs oidc_device_client_id")
	case slices.Contains(o.AllowedClients, ""):
		return errors.New("oidc_allowed_clients has an empty id")
	case slices.Contains(o.SuperuserGroups, ""):
		return errors.New("oidc_superuser_groups has an empty name")
	}
	_, err := o.RolesOfGroups()
	return err
}
