package staging

import "skein/catalog"

// HasLakeSources reports whether a relation or an object records the columns of a lake table.
// Both may be nil.
func HasLakeSources(t *catalog.Table, o *catalog.Object) bool {
	return t != nil && t.View != nil && len(t.View.Lakes) > 0 || o != nil && o.Function != nil && len(o.Function.Body.Lakes) > 0
}
