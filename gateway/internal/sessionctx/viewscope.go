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

// ForRedefinition returns the scope in which a view is defined again. It has the default search path, and the temporary tables only
// if the view is temporary too. It has no Key, so its statements must not be cached.
func (c *Scope) ForRedefinition(view *catalog.Table) *Scope {
	out := c.ForStoredSQL()
	out.path, out.Key = []string{catalog.DefaultSchema}, ""
	if view.Temporary == nil {
		out.temp = nil
	}
	return out
}
