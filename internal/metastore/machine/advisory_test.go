package machine

import (
	"testing"

	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
	"skein/sqlstate"
)

func TestAdvisoryLeaseFencesCommands(t *testing.T) {
	c, open := newCaseOf(t, compat.AdvisoryLocks), advisory.Open{Nonce: "n"}
	before := c.s.Counters.Version
	c.accept(advisory.CmdOpen, open)
	lease := c.s.Advisory.LeaseOf(&open)
	if c.accept(advisory.CmdUpdate, advisory.Update{Lease: lease, Seq: 1, Acquire: []advisory.Request{{ID: 1}}}).Version != before {
		t.Error("a lock has made a new version")
	}
	create := func(name string) error {
		return c.do(metastore.CmdCreateSchema, metastore.CreateSchema{RequestID: advisory.Fenced(name+"@v1", advisory.Token(lease, 1)), Name: name}).Err()
	}
	early := create("early")
	c.accept(advisory.CmdUpdate, advisory.Update{Lease: lease, Seq: 2, Release: []uint64{1}})
	if err := create("released"); sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
		t.Errorf("after the release: %v", err)
	}
	c.accept(advisory.CmdExpire, advisory.Expire{Lease: lease, Seq: 2})
	if retried, late := create("early"), create("late"); early != nil || retried != nil || sqlstate.CodeOf(late) != sqlstate.SerializationFailure {
		t.Errorf("in time: %v, its retry: %v, too late: %v", early, retried, late)
	}
}
