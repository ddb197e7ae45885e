package metastore

import (
	"encoding/json"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/schema/tableoption"
)

// Replicas of release 0.6 read these forms, and stored logs have them.
func TestActionsOfReleasedOptions(t *testing.T) {
	set := &catalog.Table{
		Replicas: 2, ManualSplit: true, Mirror: "m", HistoryRetention: new(time.Second),
		TTL: &catalog.TTL{Column: 1, Days: 3}, SortKey: []catalog.SortColumn{{Column: 2}},
	}
	reset := new(catalog.Table)
	for _, c := range []struct {
		option *tableoption.Option
		table  *catalog.Table
		want   string
	}{
		{tableoption.Replicas, set, `{"kind":"replicas","replicas":2}`},
		{tableoption.Replicas, &catalog.Table{AllReplicas: true}, `{"kind":"replicas","on":true}`},
		{tableoption.AutoSplit, set, `{"kind":"auto_split"}`},
		{tableoption.AutoSplit, reset, `{"kind":"auto_split","on":true}`},
		{tableoption.Mirror, set, `{"kind":"mirror","new_name":"m"}`},
		{tableoption.Mirror, reset, `{"kind":"mirror"}`},
		{tableoption.HistoryRetention, set, `{"kind":"history_retention","retention":1000000000}`},
		{tableoption.HistoryRetention, reset, `{"kind":"history_retention"}`},
		{tableoption.TTL, set, `{"kind":"ttl","ttl":{"column":1,"days":3}}`},
		{tableoption.TTL, reset, `{"kind":"ttl"}`},
		{tableoption.SortKey, set, `{"kind":"sort_key","sort_key":[{"column":2}]}`},
		{tableoption.SortKey, reset, `{"kind":"sort_key"}`},
	} {
		if got, err := json.Marshal(OptionAction(c.option, c.table)); err != nil || string(got) != c.want {
			t.Errorf("got %s, %v, want %s", got, err, c.want)
		}
	}
}

func TestActionCarriesAnOptionWithoutAFieldOfItsOwn(t *testing.T) {
	option := &tableoption.Option{Name: "later", Copy: func(to, from *catalog.Table) { to.Comment = from.Comment }}
	table := &catalog.Table{Name: "t"}
	for _, step := range []struct {
		value   string
		changes bool
	}{{"a", true}, {"a", false}, {"", true}} {
		encoded, err := json.Marshal(OptionAction(option, &catalog.Table{Name: "other", Comment: step.value}))
		if err != nil {
			t.Fatal(err)
		}
		var action AlterAction
		if err := json.Unmarshal(encoded, &action); err != nil {
			t.Fatal(err)
		}
		changed := option.Apply(table, OptionChange(&action))
		if changed != step.changes || table.Comment != step.value || table.Name != "t" {
			t.Errorf("%s gives table %q the value %q, changed: %t", encoded, table.Name, table.Comment, changed)
		}
	}
}
