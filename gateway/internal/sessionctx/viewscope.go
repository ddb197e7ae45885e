package sessionctx

import (
	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/privilege"
)

// ViewScope returns the scope in which a maintained view is evaluated. It has the view's owner and time zone, and nothing of
// the caller's session. tx may be nil. The scope has no Key, so its statements must not be cached.
func ViewScope(tx *txn.Transaction, view *catalog.Table) *Scope {
	in := &Scope{path: []string{catalog.DefaultSchema}, Role: view.ACL.OwnerName()}
	if in.Role != privilege.System {
		in.User = in.Role
	}
	in.Zone, in.NumericRules = view.View.Refresh.Zone, view.View.NumericRules
	in.preview, _ = tx.Preview()
	return in
}
