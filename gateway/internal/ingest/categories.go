package ingest

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/arrowconv"
	"skein/internal/base/compat"
	"skein/internal/files/frames"
	"skein/internal/types/arrowtype"
	"skein/sql/bind"
)

// declareCategories gives the columns of a new table the categories and the marks of numbers in the metadata of their fields.
// While the gate is closed it ignores them, as a gateway of release 0.4 does. The client sees that in the schema of a result.
func declareCategories(t *catalog.Table, sent *arrow.Schema, cluster compat.Cluster) error {
	for i, f := range sent.Fields() {
		if frames.HasIntegers(f) && cluster.Open(compat.NewerForms) {
			t.Columns[i].Declared.Integer = true
		}
		if frames.HasNumbers(f) && cluster.Open(compat.Variants) {
			t.Columns[i].ArrowType = arrowtype.RememberNumbers(f)
		}
		if labels, ok := f.Metadata.GetValue(arrowconv.CategoriesKey); ok && cluster.Open(compat.DeclaredTypes) {
			if err := bind.DeclareCategories(&t.Columns[i], catalog.Categories(labels)); err != nil {
				return err
			}
		}
	}
	return nil
}
