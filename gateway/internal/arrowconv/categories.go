package arrowconv

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// These keys of a field's metadata have a JSON array of labels in ascending order.
const (
	// CategoriesKey marks an ordered categorical, in an ingest and in a result.
	CategoriesKey = "skein.categories"
	enumLabelsKey = "skein.enum_labels"
)

// WithCategories adds the labels of an ordered categorical or an enum to a field's metadata, unless they are "".
func WithCategories(md arrow.Metadata, labels catalog.Categories, enum bool) arrow.Metadata {
	if labels == "" {
		return md
	}
	key := CategoriesKey
	if enum {
		key = enumLabelsKey
	}
	return arrow.NewMetadata(append([]string{key}, md.Keys()...), append([]string{string(labels)}, md.Values()...))
}
