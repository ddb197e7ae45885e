package figures

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// Save writes a benchmark's figures to a file as JSON, for `make figures`. It does nothing if path is empty.
func Save(path string, figures any) error {
	if path == "" {
		return nil
	}
	text, err := json.MarshalIndent(figures, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}
