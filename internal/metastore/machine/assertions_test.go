package machine

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/base/invariants/invariantstest"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
)

func TestAssertionsFire(t *testing.T) {
	table := func(change func(*State, *catalog.Table)) func(*busyCase) {
		return func(c *busyCase) {
			changed := *c.table
			changed.Tablets = slices.Clone(changed.Tablets)
			changed.Tablets[0].Replicas = slices.Clone(changed.Tablets[0].Replicas)
			change(c.s, &changed)
			c.s.tables.Store(&tableset.Record{Table: &changed})
		}
	}
	for want, bug := range map[string]func(*busyCase){
		"Version falls":    func(c *busyCase) { c.s.Counters.Version-- },
		"Closed falls":     func(c *busyCase) { c.s.Counters.Closed-- },
		"Timestamp falls":  func(c *busyCase) { c.s.Counters.Timestamp-- },
		"NextTablet falls": func(c *busyCase) { c.s.Counters.NextTablet-- },
		"changes from":     func(c *busyCase) { c.s.Counters.Timestamp++ },
		"with 500 closed":  func(c *busyCase) { c.s.Counters.Version, c.s.Counters.Timestamp = c.s.Counters.Version+1, 500 },
		"decides transaction aborted again": func(c *busyCase) {
			c.s.recordCommit(&metastore.CommitTransaction{RequestID: "aborted", Timestamp: 9})
		},
		"id that is not new":           table(func(_ *State, t *catalog.Table) { t.ID, t.Name, t.Tablets = t.ID-1, "other", nil }),
		"does not exist yet":           table(func(s *State, t *catalog.Table) { t.Version = s.Counters.Version + 1 }),
		"earlier version":              table(func(_ *State, t *catalog.Table) { t.Version-- }),
		"earlier write epoch":          table(func(_ *State, t *catalog.Table) { t.WriteEpoch-- }),
		"earlier generation":           table(func(_ *State, t *catalog.Table) { t.Tablets[0].Generation-- }),
		"an id that will be given":     table(func(s *State, t *catalog.Table) { t.Tablets[0].ID = s.Counters.NextTablet }),
		"whose id will be given again": table(func(s *State, t *catalog.Table) { t.Tablets[0].Replicas[0].ID = s.Counters.NextReplica }),
		"two replicas":                 table(func(_ *State, t *catalog.Table) { t.Tablets[0].Replicas[0].Node = t.Tablets[0].Replicas[1].Node }),
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			invariantstest.Expect(t, want, func() {
				c := newBusyCase(t)
				table(func(_ *State, t *catalog.Table) { t.WriteEpoch, c.table = 2, t })(c)
				c.resolve("aborted")
				mustAccept(t, c.do(metastore.CloseCatalog{}.Command(), metastore.CloseCatalog{Until: 500}))
				before := countersForAssertion(c.s)
				c.s.Begin(NoClock)
				bug(c)
				assertCommand(c.s, "test", before)
			})
		})
	}
}

func TestApplyRunsTheAssertions(t *testing.T) {
	invariantstest.Expect(t, "meta command rewind: the counter NextTable falls", func() {
		register(local|periodic, func(s *State, _ *rewind) metastore.Answer {
			s.Counters.NextTable--
			return s.Accepted(nil)
		})
		applyTo(t, NewState(), rewind{}.Command(), rewind{})
	})
}

// rewind is a command with a bug.
type rewind struct{}

func (rewind) Command() string { return "rewind" }
