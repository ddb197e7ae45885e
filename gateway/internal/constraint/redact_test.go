package constraint

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// fromRelease returns an error as it arrives from a node of release 0.6, which sends no fields.
func fromRelease(t *testing.T, e *sqlstate.Error) error {
	t.Helper()
	sent, err := status.New(codes.Unknown, "").WithDetails(&pb.ErrorDetail{Sqlstate: string(e.Code), Message: e.Message, Detail: e.Detail})
	if err != nil {
		t.Fatal(err)
	}
	return flightproto.FromStatus(sent.Err())
}

// The role may read the column "open", but not "closed". Each error quotes the value 4711, in the words of release 0.6.
func TestRedactIgnoresWording(t *testing.T) {
	readsOpen := privilege.ColumnGrant{Column: 1, Grant: privilege.Grant{Grantee: "ann", Grantor: "owner", Privileges: privilege.Select}}
	table := &catalog.Table{
		ID: 7, Schema: "public", Name: "t", PrimaryKey: []int{1},
		Columns: []catalog.Column{{Name: "open", ID: 1, Type: catalog.BigInt}, {Name: "closed", ID: 2, Type: catalog.BigInt}},
		Indexes: []catalog.Index{{Name: "u_open", Columns: []int{1}, Unique: true}, {Name: "u_closed", Columns: []int{2}, Unique: true}},
		Checks:  []catalog.Check{{Name: "k_open", Columns: []int{1}}, {Name: "k_closed", Columns: []int{2}}},
		ACL:     &privilege.ACL{Owner: "owner", Columns: []privilege.ColumnGrant{readsOpen}},
	}
	meta := &metastore.MetaSnapshot{Tables: []*catalog.Table{table}, Policy: &privilege.Policy{}}
	of := func(constraint string) sqlstate.Object { return sqlstate.Object{Table: "t", Constraint: constraint} }
	duplicate := func(index string) *sqlstate.Error {
		return sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", index).
			WithDetail("Key (a)=(4711) already exists.").Because(sqlstate.DuplicateKey, of(index))
	}
	violated := func(check string) *sqlstate.Error {
		return sqlstate.New(sqlstate.CheckViolation, `new row for relation "t" violates check constraint %q`, check).
			WithDetail("CHECK (a < 0) is false for the row (a = 4711).").Because(sqlstate.FailedCheck, of(check))
	}
	invalid := sqlstate.New(sqlstate.InvalidText, `"4711x" is not a number`)
	inCheck := func(check string) *sqlstate.Error {
		return invalid.WithDetail("The error is in check constraint %q.", check).Because(sqlstate.InCheck, of(check))
	}
	inIndex := func(index string) *sqlstate.Error {
		return invalid.WithDetail("Index %q computes (a::int).", index).Because(sqlstate.InIndex, of(index))
	}
	inGenerated := invalid.WithDetail(`The error is in a generated column of table "t".`).Because(sqlstate.InGenerated, of(""))
	held := sqlstate.New(sqlstate.SerializationFailure, `could not serialize access to "t" due to a concurrent insert of the same key`).
		WithDetail("Key (closed)=(4711) is being inserted by another transaction.").Because(sqlstate.HeldKey, sqlstate.Object{})

	for _, c := range []struct {
		err   *sqlstate.Error
		shown bool
	}{
		{duplicate("u_open"), true}, {duplicate("u_closed"), false}, {duplicate("unknown"), false},
		{violated("k_open"), true}, {violated("k_closed"), false},
		{inCheck("k_open"), true}, {inCheck("k_closed"), false},
		{inIndex("u_open"), true}, {inIndex("u_closed"), false},
		{inGenerated, false}, {held, false},
	} {
		reworded := *c.err
		reworded.Message, reworded.Detail = `see constraint "u_open" or constraint "k_open"`, "It was 4711."
		for source, err := range map[string]error{
			"this node":         c.err,
			"a reworded worker": flightproto.FromStatus(flightproto.ToStatus(&reworded)),
			"a released worker": fromRelease(t, c.err),
		} {
			got := Redact(err, meta, meta.AccessOf("ann"), Written{Table: table})
			if strings.Contains(got.Error(), "4711") != c.shown || sqlstate.CodeOf(got) != c.err.Code {
				t.Errorf("%v from %s became %v", c.err, source, got)
			}
		}
	}

	unnamed := sqlstate.New(sqlstate.UniqueViolation, "a key is taken").WithDetail("It is 4711.")
	for _, err := range []error{unnamed, fromRelease(t, unnamed)} {
		if got := Redact(err, meta, meta.AccessOf("ann"), Written{Table: table}); strings.Contains(got.Error(), "4711") {
			t.Errorf("a violation of an unknown constraint shows its value: %v", got)
		}
	}
}
