package kafka

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"skein/e2e/internal/harness"
)

// TestGuide runs the commands of the guide in one shell. Only the ports differ from the page.
func TestGuide(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(harness.Root, "docs", "guides", "kafka-dashboard.md"))
	harness.NoError(t, err)
	addresses := map[string]string{"127.0.0.1:9092": broker.Address}
	page := regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(string(text), func(address string) string {
		if addresses[address] == "" {
			addresses[address] = harness.FreePorts(t, 1)[0]
		}
		return addresses[address]
	})
	bin := t.TempDir()
	harness.NoError(t, jars.InstallTools(bin))
	harness.RunShellBlocks(t, bin, page)
}
