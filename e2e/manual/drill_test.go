package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// TestDrill runs the commands of the recovery drill in one shell. Only the ports differ from the page.
func TestDrill(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(harness.Root, "docs", "operations", "point-in-time.md"))
	harness.NoError(t, err)
	ports := harness.FreePorts(t, 2)
	_, drill, _ := strings.Cut(strings.NewReplacer("127.0.0.1:18815", ports[0], "127.0.0.1:18816", ports[1]).Replace(string(text)), "\n## Drill\n")
	harness.RunShellBlocks(t, t.TempDir(), drill)
}
