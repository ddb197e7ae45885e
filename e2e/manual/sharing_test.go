package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// TestSharingGuide runs the commands of the guide to sharing a cluster in one shell. Only the ports differ from the page.
func TestSharingGuide(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(harness.Root, "docs", "guides", "share-a-cluster.md"))
	harness.NoError(t, err)
	ports := harness.FreePorts(t, 2)
	guide := strings.NewReplacer("127.0.0.1:18815", ports[0], "127.0.0.1:18816", ports[1]).Replace(string(text))
	harness.RunShellBlocks(t, t.TempDir(), guide)
}
