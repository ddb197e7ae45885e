package metastore

import "skein/catalog"

// Reads reports whether the query of a view names a stored table, directly or through plain views and functions.
func Reads(s *MetaSnapshot, view *catalog.Table, table catalog.TableID) bool {
	seen := map[*catalog.View]bool{}
	for queue := []*catalog.View{view.View}; len(queue) > 0; queue = queue[1:] {
		query := queue[0]
		if query == nil || seen[query] {
			continue
		}
		seen[query] = true
		for _, source := range query.Sources {
			if source.Table == table {
				return true
			}
			if t := s.Relation(source.Table); t != nil && t.Kind() == catalog.KindView {
				queue = append(queue, t.View)
			}
		}
		for _, id := range query.Uses(nil) {
			if o := s.Object(id); o != nil && o.Function != nil {
				queue = append(queue, &o.Function.Body)
			}
		}
	}
	return false
}
