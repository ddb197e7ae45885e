package figures

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
)

// saved is a figure as JSON has it.
type saved struct {
	Value   *float64 `json:"value"` // nil if it is not finite, like a ratio to a time of 0
	AtMost  float64  `json:"at most,omitzero"`
	AtLeast float64  `json:"at least,omitzero"`
}

// MarshalJSON writes each figure with its goal, under its name without the indentation.
func (l List) MarshalJSON() ([]byte, error) {
	byName := map[string]saved{}
	for _, f := range l {
		name := strings.TrimSpace(f.name)
		if _, isTaken := byName[name]; isTaken {
			return nil, fmt.Errorf("two figures have the name %q", name)
		}
		s := saved{AtMost: f.goal, AtLeast: f.floor}
		if !math.IsNaN(f.value) && !math.IsInf(f.value, 0) {
			s.Value = &f.value
		}
		byName[name] = s
	}
	return json.Marshal(byName)
}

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
