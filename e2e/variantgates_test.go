package e2e

import (
	"os"
	"testing"

	"skein/e2e/internal/harness"
)

// putVariantsAndJSON stores the files for the checks of the gates Variants and TextFileOptions.
func putVariantsAndJSON(t *testing.T, root string) {
	variants, err := os.ReadFile("../internal/files/parquetread/testdata/shredded.variants")
	harness.NoError(t, err)
	put := putIn(t, root)
	put("variants.parquet", variants)
	put("numbers.json", []byte("[1, 2]"))
	put("objects.json", []byte(`[{"a": 1}]`))
}

// createVariantView stores the struct of a variant in a view and in a table, before the finalization.
func (g gateChecks) createVariantView() {
	harness.MustExec(g.T, g.client(), "CREATE VIEW stored_variants AS SELECT * FROM 'variants.parquet'")
	harness.MustExec(g.T, g.client(), "CREATE TABLE variant_structs AS SELECT * FROM 'variants.parquet'")
	g.expectStoredVariants()
}

func (g gateChecks) expectStoredVariants() {
	harness.ExpectRows(g.T, g.client(), "SELECT count((v).metadata) FROM stored_variants", "3")
	harness.MustExec(g.T, g.client(), "COPY variant_structs FROM 'variants.parquet'")
}

func (g gateChecks) expectVariantsAsJSON() {
	g.expectStoredVariants()
	harness.MustExec(g.T, g.client(), "CREATE VIEW json_variants AS SELECT * FROM 'variants.parquet'")
	for _, source := range []string{"'variants.parquet'", "json_variants"} {
		harness.ExpectRows(g.T, g.client(), "SELECT v->>'city' FROM "+source+" WHERE id = 1", "Ely")
	}
}
