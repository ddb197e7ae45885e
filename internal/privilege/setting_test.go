package privilege

import (
	"fmt"
	"strings"
	"testing"

	"skein/sqlstate"
)

func TestSettingsAreBounded(t *testing.T) {
	var p Policy
	if _, err := p.WithSetting(Setting{Role: "a", Name: "search_path", Values: []string{strings.Repeat("x", maxSettingBytes), "y"}}); err == nil {
		t.Error("a long value is accepted")
	}
	for i := range maxEntries {
		p.Settings = append(p.Settings, Setting{Role: fmt.Sprintf("r%05d", i), Name: "n"})
	}
	if _, err := p.WithSetting(Setting{Role: "a", Name: "n"}); err == nil || err.Code != sqlstate.ProgramLimitExceeded {
		t.Errorf("one setting too many: %v", err)
	}
	changed, err := p.WithSetting(Setting{Role: "r00007", Name: "n", Values: []string{"1"}})
	if err != nil || len(changed.SettingsOf("r00007")[0].Values) != 1 || p.SettingsOf("r00007")[0].Values != nil {
		t.Errorf("a full policy must take a change, in a copy: %v", err)
	}
}
