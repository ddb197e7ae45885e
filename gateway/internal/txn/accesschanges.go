package txn

import "skein/internal/metastore"

// AccessChanges returns the transaction's changes of privileges in their order. Its preview lacks them, because they
// take effect at the commit. The caller must hold the statement lock.
func (c *CatalogChanges) AccessChanges() (list []*metastore.ChangeAccess) {
	for _, d := range c.definitions {
		if d.change.Access != nil {
			list = append(list, d.change.Access)
		}
	}
	return list
}
