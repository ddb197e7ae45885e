package syntax

import (
	"testing"

	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/sql/parse"
	"skein/sqlstate"
)

func reporterAt(active, version int) *Reporter {
	r := NewReporter(&parse.Statement{})
	r.Open, r.Semantics = compat.Cluster{Active: active}.Open, semantics.Skein.WithVersion(version)
	return r
}

func TestWhatADefinitionRecords(t *testing.T) {
	follow := func(r *Reporter) bool { return r.FollowsVersion(7) }
	require := func(r *Reporter) bool { return RequireGate(r, 7, -1, "it") == nil }
	bindWith := func(r *Reporter) bool { return !r.BindsWithout(7) }
	for i, c := range []struct {
		active, version int
		ask             func(*Reporter) bool
		answer          bool
		stored          string
	}{
		{7, 7, follow, true, "/* skein: version=7 */ x"},
		{7, 7, require, true, "/* skein: version=7 */ x"},
		{7, 7, bindWith, true, "/* skein: version=7 */ x"},
		{7, 7, func(r *Reporter) bool { return r.FollowsVersion(6) && r.IsOpen(7) }, true, "x"},
		{7, 6, follow, false, "x"},
		{7, 6, require, true, "/* skein: version=6 */ x"},
		{7, 5, require, true, "/* skein: version=5 */ x"},
		{7, 5, (*Reporter).ReadsFilesAsRelease05, true, "/* skein: version=5 */ x"},
		{6, 6, follow, false, "x"},
		{6, 6, require, false, "x"},
		{6, 6, bindWith, true, "x"},
		{6, 6, (*Reporter).ReadsFilesAsRelease05, false, "x"},
		{5, 6, (*Reporter).ReadsFilesAsRelease05, true, "x"},
	} {
		r := reporterAt(c.active, c.version)
		if answer := c.ask(r); answer != c.answer || Stored(r, "x") != c.stored {
			t.Errorf("case %d gives %v and stores %s", i, answer, Stored(r, "x"))
		}
	}
}

func TestEnteredTextFollowsItsOwnVersion(t *testing.T) {
	r := reporterAt(7, 0)
	leaveOld := r.Enter(&parse.Statement{Text: "SELECT 1"})
	leaveNew := r.Enter(&parse.Statement{Text: "/* skein: version=7 */ SELECT 1"})
	inNew := r.FollowsVersion(7)
	leaveNew()
	inOld := r.FollowsVersion(7)
	leaveOld()
	if stored := Stored(r, "x"); !inNew || inOld || stored != "x" || !r.FollowsVersion(7) {
		t.Errorf("the inner text follows: %v; the outer one: %v; the statement stores %s", inNew, inOld, stored)
	}
}

func TestDefinitionVersion(t *testing.T) {
	for _, c := range []struct {
		active, named, want int
		code                sqlstate.Code
	}{
		{7, 0, 7, ""}, {6, 0, 6, ""}, {4, 0, 6, ""},
		{7, 5, 5, ""}, {7, 6, 6, ""}, {7, 7, 7, ""}, {6, 6, 6, ""}, {5, 5, 6, ""},
		{6, 5, 0, sqlstate.ObjectNotInState}, {6, 7, 0, sqlstate.ObjectNotInState}, {7, compat.Version + 1, 0, sqlstate.FeatureNotSupported},
	} {
		got, err := DefinitionVersion(reporterAt(c.active, 0), c.named)
		if got != c.want || err != nil && sqlstate.CodeOf(err) != c.code {
			t.Errorf("%+v: got %d, %v", c, got, err)
		}
	}
}
