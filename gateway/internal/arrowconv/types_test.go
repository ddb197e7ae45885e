package arrowconv

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/sqlstate"
)

func TestIngestColumnsRefusesWhatItCannotName(t *testing.T) {
	twice := arrow.NewSchema([]arrow.Field{{Name: "a", Type: catalog.Text}, {Name: "a", Type: catalog.Text}}, nil)
	if _, err := Columns(twice); sqlstate.CodeOf(err) != sqlstate.DuplicateColumn {
		t.Errorf("duplicate column: %v", err)
	}
	if _, err := Columns(arrow.NewSchema(nil, nil)); sqlstate.CodeOf(err) != sqlstate.InvalidTableDefinition {
		t.Errorf("no columns: %v", err)
	}
}
