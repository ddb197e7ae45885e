package provider

import (
	"fmt"
	"slices"
	"strings"
)

// checkAudience refuses a token that is not meant for Skein.
func (p *Provider) checkAudience(audience []string) error {
	if slices.Contains(audience, p.Audience) || p.Device.Audience != "" && slices.Contains(audience, p.Device.Audience) {
		return nil
	}
	return refused("is for the audience %.100q, and this gateway accepts those for %q", strings.Join(audience, ", "), p.Audience)
}

// clientClaims name the client that a token was issued to: in OpenID Connect, in RFC 9068, at Okta, and in
// version 1 of Entra ID's tokens.
var clientClaims = []string{"azp", "client_id", "cid", "appid"}

// checkClient refuses a person's token that the provider has issued to another application. Such a token may
// list Skein in its audience, but it has the groups that the other application was configured to get.
func (p *Provider) checkClient(audience []string, claims map[string]any) error {
	names := clientClaims
	if p.Audience != p.ClientID && len(p.AllowedClients) == 0 {
		// If the audience is specific to Skein, the provider decides which clients get access tokens for it.
		names = names[:1]
	}
	for _, name := range names {
		if claims[name] == nil {
			continue
		}
		client, _ := claims[name].(string)
		if client != "" && (p.allows(client) || isServiceAccount(claims, client)) {
			return nil
		}
		return refused("was issued to the client %.100q, as its claim %q says, and not to Skein's", fmt.Sprint(claims[name]), name).
			WithHint("Get a token with skein login. If that client may log people in, add it to oidc_allowed_clients.")
	}
	// Without such a claim, an ID token may have been issued to any of its audiences. Release 0.4 accepts such a token,
	// so it is refused only if a list of allowed clients is configured.
	if at := slices.IndexFunc(audience, func(a string) bool { return !p.allows(a) && a != p.Device.Audience }); at >= 0 && len(p.AllowedClients) > 0 {
		return refused("names no client, and may be one that was issued to the client %.100q in its audience", audience[at]).
			WithHint("Get a token with skein login. If that audience may log people in, add it to oidc_allowed_clients.")
	}
	return nil
}

func (p *Provider) allows(client string) bool {
	return client == p.ClientID || client == p.Device.ClientID || client == p.Audience ||
		slices.Contains(p.AllowedClients, client) || slices.Contains(p.AllowedClients, "*")
}

// isServiceAccount reports whether a token is about its client itself, and so acts for no person.
func isServiceAccount(claims map[string]any, client string) bool {
	subject, _ := claims["sub"].(string)
	// A person may be able to choose such a name, but Keycloak gives only service accounts these claims.
	keycloak := claims["preferred_username"] == "service-account-"+strings.ToLower(client) && (claims["client_id"] == client || claims["clientId"] == client)
	return subject == client || // RFC 9068, Okta and Google
		subject == client+"@clients" || // Auth0
		keycloak ||
		claims["idtyp"] == "app" || claims["oid"] == subject && claims["tid"] != nil && claims["scp"] == nil // Entra ID
}
