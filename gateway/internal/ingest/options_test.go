package ingest

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/sqlstate"
)

func TestIngestModes(t *testing.T) {
	exists, missing, err := ingestModes(nil)
	if err != nil || exists != flightsql.TableDefinitionOptionsTableExistsOptionAppend || missing != flightsql.TableDefinitionOptionsTableNotExistOptionFail {
		t.Errorf("defaults are %v, %v, %v", exists, missing, err)
	}
	if _, _, err := ingestModes(&flightsql.TableDefinitionOptions{IfExists: 99}); sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
		t.Errorf("unknown option: %v", err)
	}
}
