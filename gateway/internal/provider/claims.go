package provider

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"skein/internal/metastore"
)

// maxUser bounds a user's name in bytes, as the catalog does.
const maxUser = 63

// shortName returns a user's name as it is if it fits. Otherwise it returns the start of the name, an underscore
// and 16 digits of a hash. The hash ignores letter case, so that two spellings still differ only by case.
func shortName(name string) string {
	if len(name) <= maxUser {
		return name
	}
	sum := sha256.Sum256([]byte(strings.ToLower(name)))
	suffix := fmt.Sprintf("_%x", sum[:8])
	end := maxUser - len(suffix)
	for end > 0 && !utf8.RuneStart(name[end]) {
		end--
	}
	return name[:end] + suffix
}

// claimAt returns the value at a path with dots, or nil. A claim's own name may hold dots, as a URL does.
func claimAt(claims map[string]any, path string) any {
	if value, ok := claims[path]; ok {
		return value
	}
	for i := range path {
		if inner, ok := claims[path[:i]].(map[string]any); ok && path[i] == '.' {
			if value := claimAt(inner, path[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// user returns the name of a token's user, which may be too long for the catalog.
func (p *Provider) user(claims map[string]any) (string, error) {
	name, _ := claimAt(claims, p.UserClaim).(string)
	switch verified := claims["email_verified"]; {
	case name == "":
		return "", refused("has no text in the claim %q, which names the user", p.UserClaim).WithHint("Check oidc_user_claim and oidc_scopes.")
	case strings.ContainsFunc(name, unicode.IsControl):
		return "", refused("names a user with control characters")
	case p.UserClaim == "email" && verified != true && verified != "true":
		return "", refused("does not say that the e-mail address %.200q is verified", name).
			WithHint("If the provider sends no claim email_verified, set oidc_user_claim to a claim that users cannot choose.")
	}
	for _, roles := range p.Roles {
		if slices.Contains(roles, shortName(name)) { // The role's later grants would go to this user.
			return name, refused("names the user %q, which is a role in oidc_roles", name)
		}
	}
	return name, nil
}

// mapGroups adds to a link the roles and the SUPERUSER attribute that a token's groups map to.
func (p *Provider) mapGroups(claims map[string]any, link *metastore.Link) error {
	groups, err := p.groups(claims)
	if err != nil {
		return err
	}
	for _, group := range groups {
		link.Roles = append(link.Roles, p.Roles[group]...)
		link.Superuser = link.Superuser || slices.Contains(p.SuperuserGroups, group)
	}
	slices.Sort(link.Roles)
	slices.Sort(groups)
	digest := sha256.Sum256(fmt.Appendf(nil, "%q", groups))
	link.Roles, link.Groups = slices.Compact(link.Roles), fmt.Sprintf("%x", digest[:8])
	return nil
}

// groups returns a token's groups, or none if no group is mapped to anything. Providers omit the claim for a user
// without groups.
func (p *Provider) groups(claims map[string]any) (groups []string, _ error) {
	if len(p.Roles)+len(p.SuperuserGroups) == 0 {
		return nil, nil
	}
	value := claimAt(claims, p.GroupsClaim)
	if value == nil {
		if claimAt(claims, "_claim_names."+p.GroupsClaim) != nil || p.GroupsClaim == "groups" && claims["hasgroups"] == true {
			return nil, refused("leaves the claim %q to another request, which Skein does not make", p.GroupsClaim).
				WithHint("Have the provider send only the groups that are assigned to Skein.")
		}
		p.noGroups.Do(func() {
			p.keys.log.Warn("a token lacks the groups claim, and so gives no role; if its user has groups, check oidc_groups_claim and oidc_scopes", "claim", p.GroupsClaim)
		})
		return nil, nil
	}
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	for _, item := range list {
		group, ok := item.(string)
		if !ok {
			return nil, refused("has a claim %q that is neither a text nor a list of texts", p.GroupsClaim).WithHint("Check oidc_groups_claim.")
		}
		groups = append(groups, group)
	}
	return groups, nil
}
