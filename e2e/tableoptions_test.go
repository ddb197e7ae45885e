package e2e

import (
	"cmp"
	"encoding/csv"
	"strings"
	"testing"

	"skein/catalog"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/schema/tableoption"
)

// TestTableOptions takes the sample of every option through each path that could lose it, on each kind of relation.
func TestTableOptions(t *testing.T) {
	t.Parallel()
	source, target, folder := harness.StartDev(t, ":memory:", "--bucket", t.TempDir()), harness.StartDev(t, ":memory:", "--bucket", t.TempDir()), t.TempDir()
	c := harness.Dial(t, source.Flight)
	harness.MustExec(t, c, "CREATE TABLE source "+optionColumns)
	relations := relationsWithOptions(t)
	for _, r := range relations {
		t.Run(r.name, func(t *testing.T) {
			session := harness.Dial(t, source.Flight)
			if r.option == tableoption.Mirror {
				harness.MustExec(t, session, "SET skein.mirror = 'sample'")
			}
			r.checkAlter(t, session)
			harness.MustExec(t, c, "DROP "+r.String()) // A mirror's session may not drop a table that it has released.
			r.checkCreate(t, session)
			r.checkCopies(t, session)
		})
	}
	succeeds(t, "", "backup", folder, "--addr", source.Flight)
	succeeds(t, "", "restore", folder, "--addr", target.Flight)
	restored := harness.Dial(t, target.Flight)
	for _, r := range relations {
		r.expectSample(t, restored, "a restore", !r.option.Internal)
	}
}

const (
	optionColumns = "(id int PRIMARY KEY, at timestamptz, note text)"
	optionQuery   = "SELECT count(*) AS id, date_trunc('day', at) AS at, note FROM source GROUP BY 2, 3"
)

// optionRelation is the relation on which one option is tested.
type optionRelation struct {
	option *tableoption.Option
	kind   catalog.RelationKind
	name   string
}

func relationsWithOptions(t *testing.T) (relations []optionRelation) {
	for _, o := range tableoption.All {
		if o.Sample.With == "" {
			t.Fatalf("option %s has no Sample", o.Name)
		}
		for _, kind := range []catalog.RelationKind{catalog.KindTable, catalog.KindMaterializedView, catalog.KindView} {
			leftToCluster := o.Layout && kind != catalog.KindTable // The definition of a view has no layout.
			if o.AppliesTo(kind) && !leftToCluster {
				relations = append(relations, optionRelation{o, kind, o.Name + "_of_" + strings.ReplaceAll(string(kind), " ", "_")})
			}
		}
	}
	return relations
}

// String names the relation as in a statement, such as "table t".
func (r optionRelation) String() string { return string(r.kind) + " " + r.name }

func (r optionRelation) create(with string) string {
	if r.kind == catalog.KindTable {
		return "CREATE " + r.String() + optionColumns + with
	}
	return "CREATE " + r.String() + with + " AS " + optionQuery
}

// checkAlter creates the relation without options, and then sets and resets the option.
func (r optionRelation) checkAlter(t *testing.T, c *client.Client) {
	set := "ALTER " + r.String() + " SET (" + r.option.Sample.With + ")"
	reset := "ALTER " + r.String() + " RESET (" + strings.Join(r.option.Names(), ", ") + ")"
	harness.MustExec(t, c, r.create(""))
	r.expectSample(t, c, "CREATE without options", false)
	initial := r.definition(t, c)
	repartitions := r.option == tableoption.PartitionBy || r.option == tableoption.Buckets
	if r.option.Layout && !repartitions {
		harness.Refused(t, c, set, "0A000")
	} else {
		harness.MustExec(t, c, set)
		r.expectSample(t, c, "SET", true)
	}
	if r.option.Layout || r.option.NoReset {
		harness.Refused(t, c, reset, "0A000")
	} else {
		harness.MustExec(t, c, reset)
		r.expectDefinition(t, c, "RESET", initial)
	}
}

// checkCreate creates the relation with the sample, and again from its printed definition.
func (r optionRelation) checkCreate(t *testing.T, c *client.Client) {
	harness.MustExec(t, c, r.create(" WITH ("+r.option.Sample.With+")"))
	r.expectSample(t, c, "CREATE", true)
	if r.option.Internal {
		return
	}
	printed := r.definition(t, c)
	harness.MustExec(t, c, "DROP "+r.String())
	harness.MustExec(t, c, printed)
	r.expectDefinition(t, c, "running the printed definition", printed)
	listed := firstText(t, c, "SELECT reloptions::text FROM pg_class WHERE relname = '"+r.name+"'")
	if r.option.Print != nil && !strings.Contains(listed, r.option.Name+"=") {
		t.Errorf("reloptions is %s", listed)
	}
}

// checkCopies runs the statements that put the definition into another table, or bring it back.
func (r optionRelation) checkCopies(t *testing.T, c *client.Client) {
	like := optionRelation{r.option, catalog.KindTable, "like_" + r.name}
	harness.MustExec(t, c, "CREATE "+like.String()+" (LIKE "+r.name+" INCLUDING ALL)")
	like.expectSample(t, c, "LIKE", r.option.Like)
	switch r.kind {
	case catalog.KindMaterializedView:
		harness.MustExec(t, c, "REFRESH "+r.String())
		r.expectSample(t, c, "REFRESH", true)
	case catalog.KindTable:
		harness.MustExec(t, c, "ALTER "+r.String()+" ADD n serial")
		r.expectSample(t, c, "a rewrite", true)
		harness.MustExec(t, c, "DROP "+r.String())
		harness.MustExec(t, c, "UNDROP "+r.String())
		r.expectSample(t, c, "UNDROP", !r.option.Internal)
	}
}

// definition returns the printed definition, followed by the mirror, which is never printed.
func (r optionRelation) definition(t *testing.T, c *client.Client) string {
	printed := firstText(t, c, "SHOW CREATE TABLE "+r.name)
	if r.option != tableoption.Mirror {
		return printed
	}
	return printed + firstText(t, c, "SELECT 'mirror = ''' || coalesce(max(mirror_id), '') || '''' FROM skein.mirrored_tables WHERE table_name = '"+r.name+"'")
}

func (r optionRelation) expectDefinition(t *testing.T, c *client.Client, after, want string) {
	t.Helper()
	if got := r.definition(t, c); got != want {
		t.Errorf("after %s, the definition is\n%s\nwant\n%s", after, got, want)
	}
}

func (r optionRelation) expectSample(t *testing.T, c *client.Client, after string, want bool) {
	t.Helper()
	sample, definition := cmp.Or(r.option.Sample.Printed, r.option.Sample.With), r.definition(t, c)
	if has := strings.Contains(definition, sample); has != want {
		t.Errorf("after %s, the definition has %s: %t, want %t\n%s", after, sample, has, want, definition)
	}
}

// firstText returns the first value of a query's result, which may have several lines.
func firstText(t *testing.T, c *client.Client, query string) string {
	t.Helper()
	lines, err := harness.Query(harness.Context(t), c, query)
	harness.NoError(t, err)
	row, err := csv.NewReader(strings.NewReader(strings.Join(lines, "\n"))).Read()
	harness.NoError(t, err)
	return row[0]
}
