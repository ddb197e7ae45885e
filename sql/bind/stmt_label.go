package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
)

func init() {
	registerOn((*binder).roles, (*roleBinder).securityLabel)
}

// LinkUser is SECURITY LABEL FOR oidc ON ROLE, which ties a user to an account of single sign-on.
type LinkUser struct {
	Name string
	// Label is the account as JSON, or "" for none.
	Label string
}

func (l *LinkUser) substitute(*substitution) (Statement, error) { return l, nil }

func (b *roleBinder) securityLabel(stmt *pgquery.SecLabelStmt) (*LinkUser, error) {
	if stmt.Provider != "oidc" || stmt.Objtype != pgquery.ObjectType_OBJECT_ROLE {
		return nil, b.Unsupported(-1, "this SECURITY LABEL").WithHint("Only SECURITY LABEL FOR oidc ON ROLE is supported.")
	}
	return &LinkUser{Name: stmt.Object.GetString_().GetSval(), Label: stmt.Label}, nil
}
