package statement

import (
	"context"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/base/strictjson"
	"skein/internal/metastore"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.LinkUser]{kind: "ddl", event: audit.Grant, anyKind: true, superuser: "link users to single sign-on", exec: linkUser})
}

// linkUser runs SECURITY LABEL FOR oidc.
func linkUser(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.LinkUser) error {
	if !e.cluster.Current().Meta.Compatibility.Open(compat.SingleSignOn) {
		return metastore.ErrSignOnGated()
	}
	request := metastore.LinkUser{Name: b.Name}
	if b.Label != "" {
		request.Link = &metastore.Link{}
		if err := strictjson.Unmarshal([]byte(b.Label), request.Link); err != nil {
			return sqlstate.New(sqlstate.InvalidParameter, "the label is not an account of single sign-on: %v", err).
				WithHint(`Write '{"issuer": "https://...", "subject": "..."}', or NULL for none.`)
		}
	}
	return e.ddl.Define(ctx, tx, metastore.CatalogChange{Link: &request})
}
