package harness

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// MockCatalogs gives the test's later servers three Iceberg catalogs. cat has tables by namespace, each with
// no rows and one column of its own name. broken refuses every request, and silent answers none.
func MockCatalogs(t *testing.T, tables map[string][]string) {
	type object = map[string]any
	mux := http.NewServeMux()
	serve := func(path string, answer func(*http.Request) object) {
		mux.HandleFunc("/cat/v1/"+path, func(w http.ResponseWriter, r *http.Request) {
			if n := r.PathValue("namespace"); n != "" && tables[n] == nil {
				http.NotFound(w, r)
				return
			}
			_ = json.NewEncoder(w).Encode(answer(r)) // The client may have left.
		})
	}
	serve("config", func(*http.Request) object { return object{} })
	serve("namespaces", func(*http.Request) object {
		var all [][]string
		for name := range tables {
			all = append(all, []string{name})
		}
		return object{"namespaces": all}
	})
	serve("namespaces/{namespace}/tables", func(r *http.Request) object {
		var all []object
		for _, name := range tables[r.PathValue("namespace")] {
			all = append(all, object{"name": name})
		}
		return object{"identifiers": all}
	})
	serve("namespaces/{namespace}/tables/{table}", func(r *http.Request) object {
		return object{"metadata": object{"format-version": 1, "schema": object{"fields": []object{{"id": 1, "name": r.PathValue("table"), "type": "long"}}}}}
	})
	mux.HandleFunc("/silent/", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	t.Setenv("SKEIN_ICEBERG_CATALOGS", fmt.Sprintf(`[{name: cat, uri: "%[1]s/cat"}, {name: broken, uri: "%[1]s/broken"}, {name: silent, uri: "%[1]s/silent"}]`, server.URL))
}
