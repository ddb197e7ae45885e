package postgres

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// Meltano's target-postgres declares a plain numeric for each JSON number. The second run updates rows and adds a column.
func TestMeltano(t *testing.T) {
	target := required(t, "E2E_MELTANO")
	t.Parallel()
	s, random := start(t), rand.New(rand.NewPCG(1, 2))
	conn, config := s.connect(t), filepath.Join(t.TempDir(), "config.json")
	for _, useCopy := range []bool{false, true} {
		schema := fmt.Sprint("copy_", useCopy)
		harness.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `{"host": %q, "port": %s, "user": "skein", "password": "none",
			"database": "skein", "default_target_schema": %q, "use_copy": %t}`, s.host, s.port, schema, useCopy), 0o600))
		for _, more := range []string{"", `, "added": {"type": ["number", "null"]}`} {
			lines := []string{`{"type": "SCHEMA", "stream": "ads", "key_properties": ["id"], "schema": {"type": "object", "properties": {` +
				`"id": {"type": "integer"}, "rate": {"type": ["number", "null"]}, "rates": {"type": "array", "items": {"type": "number"}}` + more + `}}}`}
			var want []string
			for id := range 1000 {
				rate := random.NormFloat64() * math.Pow10(id%60-30)
				lines = append(lines, fmt.Sprintf(`{"type": "RECORD", "stream": "ads", "record": {"id": %d, "rate": %g, "rates": [%[2]g]}}`, id, rate))
				want = append(want, fmt.Sprintf("%s|%[1]s", strconv.FormatFloat(rate, 'f', -1, 64)))
			}
			s.run(t, strings.Join(lines, "\n"), target, "--config", config)
			// For COPY, the target prints floats, which gives a whole number one place.
			expectRows(t, conn, "SELECT trim_scale(rate), trim_scale(rates[1]) FROM "+schema+".ads ORDER BY id", want...)
		}
	}
}
