package privilege

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestColumnSetSurvivesJSON(t *testing.T) {
	ids := []int{1, 2, 3, 4, 5, 6, 8, 9, 11, 63, 64, 1600}
	var sent, received Need
	for _, id := range slices.Backward(ids) {
		sent.Columns = sent.Columns.With(id).With(id)
	}
	text, err := json.Marshal(sent)
	if err == nil {
		err = json.Unmarshal(text, &received)
	}
	if got := slices.Collect(received.Columns.Each()); err != nil || !slices.Equal(got, ids) {
		t.Errorf("got %v and error %v, want %v", got, err, ids)
	}
}

func TestColumnGrantsAreBounded(t *testing.T) {
	var grants []ColumnGrant
	for id := range maxColumnGrants {
		grants = append(grants, ColumnGrant{id + 1, Grant{Grantee: "ann", Privileges: Select}})
	}
	full, err := (*ACL)(nil).WithColumns(grants...)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := full.WithColumns(ColumnGrant{1, Grant{Grantee: "ann", Privileges: Update}}); err != nil {
		t.Errorf("a further privilege in an existing grant: %v", err)
	}
	if _, err := full.WithColumns(ColumnGrant{1, Grant{Grantee: "bob", Privileges: Select}}); err == nil {
		t.Error("a grant past the bound was accepted")
	}
}
