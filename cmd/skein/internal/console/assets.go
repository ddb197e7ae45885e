package console

import (
	"bytes"
	"crypto/rand"
	"embed"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/pocketbase/pocketbase/ui"

	"skein/cmd/skein/internal/sqlwords"
	"skein/internal/exec/aggregate"
)

var (
	//go:embed static
	static embed.FS
	//go:embed static/index.html
	page []byte
)

// codeMirrorBundle is the file of package ui that holds CodeMirror and nothing else.
// Its name, and the names in static/codemirror.js, belong to the version in go.mod.
const codeMirrorBundle = "assets/index-Cs_DmB1i.js"

// binderFunctions are the common functions that neither pg_proc nor package aggregate lists.
var binderFunctions = strings.Fields(`
row_number rank dense_rank percent_rank cume_dist ntile lag lead first_value last_value nth_value
read_csv read_json read_parquet read_delta read_iceberg changes now today statement_timestamp transaction_timestamp
ifnull nvl try_cast substr trim pg_typeof list_value list_aggregate struct_pack enum_range
version current_database current_setting to_regclass pg_table_size has_table_privilege`)

// servePage sends the page with a new nonce, which admits the style element of CodeMirror.
func servePage(w http.ResponseWriter, _ *http.Request) {
	nonce := rand.Text()
	w.Header().Set("Content-Security-Policy", securityPolicy+" 'nonce-"+nonce+"'")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write(bytes.Replace(page, []byte("{nonce}"), []byte(nonce), 1)) // fails only if the browser has gone
}

func serveStatic(w http.ResponseWriter, r *http.Request) {
	http.ServeFileFS(w, r, static, "static/"+r.PathValue("file"))
}

func serveCodeMirror(w http.ResponseWriter, r *http.Request) {
	http.ServeFileFS(w, r, ui.DistDirFS, codeMirrorBundle)
}

// serveWords sends a script with the keywords, and with the functions that the catalog lacks.
func serveWords(w http.ResponseWriter, _ *http.Request) {
	functions := slices.Clone(binderFunctions)
	for name, f := range aggregate.All() {
		if !f.Internal {
			functions = append(functions, name)
		}
	}
	slices.Sort(functions)
	words, _ := json.Marshal(map[string][]string{"keywords": sqlwords.Keywords, "functions": functions}) // Strings cannot fail.
	w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
	fmt.Fprintf(w, "export const { keywords, functions } = %s;\n", words)
}
