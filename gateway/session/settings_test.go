package session

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/sqlstate"
)

func TestARefusedValueLeavesTheSessionAsItWas(t *testing.T) {
	m, _ := newTestManager(1, new([]string))
	s, err := m.Open(NewToken(), "u")
	if err != nil {
		t.Fatal(err)
	}
	before := s.Settings().All()
	for _, c := range []struct {
		name, value string
		want        sqlstate.Code
	}{
		{ReadOnlySetting, "on", sqlstate.NoActiveTransaction},
		{"role", strings.Repeat("r", maxApplication+1), sqlstate.InvalidParameter},
		{catalog.MirrorSetting, "a\x00", sqlstate.InvalidParameter},
		{"app.tenant", "\xff", sqlstate.InvalidParameter},
		{"maintenance_work_mem", "much", sqlstate.InvalidParameter},
		{"random_page_cost", "NaN", sqlstate.InvalidParameter},
	} {
		if err := s.Change(func(s *Settings) error { return s.Set(c.name, c.value) }); sqlstate.CodeOf(err) != c.want {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	if diff := cmp.Diff(before, s.Settings().All()); diff != "" || s.Customized() {
		t.Errorf("customized: %t, changed: %s", s.Customized(), diff)
	}
}

func TestRoleDefaultsThatNeedFinalizing(t *testing.T) {
	s := NewSettings("v", 0)
	for pair, want := range map[string]bool{
		"statement_timeout=1s": false, "client_encoding=UTF8": false, "default_transaction_read_only=off": false,
		"app.tenant=1": true, "client_encoding=SQL_ASCII": true, "default_transaction_read_only=on": true,
	} {
		name, value, _ := strings.Cut(pair, "=")
		if d, err := s.RoleSetting("ann", name, []string{value}); err != nil || NeedsFinalizing(d) != want {
			t.Errorf("%s: want %t, error %v", pair, want, err)
		}
	}
}
