package sqlstate

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

func TestWhichErrorsAreOfRows(t *testing.T) {
	for _, c := range []struct {
		code              Code
		function, inWrite bool
	}{
		{DivisionByZero, true, true}, {ProgramLimitExceeded, true, true}, {CardinalityViolation, true, true},
		{FeatureNotSupported, true, false}, {UndefinedObject, true, false}, {InternalError, true, false}, {"P0001", true, false},
		{SequenceLimitExceeded, false, false}, {OutOfMemory, false, false}, {QueryCanceled, false, false}, {InsufficientPrivilege, false, false},
		{SerializationFailure, false, false}, {ConnectionFailure, false, false}, {DataCorrupted, false, false}, {ObjectNotInState, false, false},
	} {
		err := fmt.Errorf("outer: %w", New(c.code, "inner"))
		if got := OfRow(InFunction(err)); got != c.function {
			t.Errorf("%s in a function: OfRow is %v", c.code, got)
		}
		if got := OfRow(InWrite(err)); got != c.inWrite {
			t.Errorf("%s in a write: OfRow is %v", c.code, got)
		}
		if OfRow(err) || OfRow(InWrite(InFunction(ForAnyRow(InFunction(err))))) {
			t.Errorf("%s counts as a row's without a mark, or in spite of ForAnyRow", c.code)
		}
		if marked := InFunction(err); !errors.Is(marked, err) || CodeOf(marked) != c.code {
			t.Errorf("%s has lost its chain or its code: %v", c.code, marked)
		}
	}
	if InFunction(nil) != nil || InFunction(context.Canceled) != context.Canceled {
		t.Error("an error without a code has changed")
	}
}

func TestCircumstancesSurviveWrapping(t *testing.T) {
	full := New(OutOfMemory, "full").Because(QueryMemory, Object{})
	full.Limit = "1.0 MiB"
	for _, err := range []error{New(OutOfMemory, "column c: %w", full), ForAnyRow(full), InFunction(full), InWrite(full)} {
		if e, _ := errors.AsType[*Error](err); e.Fields != (Fields{Reason: QueryMemory, Limit: "1.0 MiB"}) {
			t.Errorf("%v has %+v", err, e.Fields)
		}
	}
	bad := New(InvalidText, "bad").Because(BadValue, Object{Table: "t"})
	for _, e := range []*Error{New(IOError, "%w", full), New(InvalidText, "%w", bad)} {
		if e.Fields != (Fields{}) {
			t.Errorf("%v has inherited %+v", e, e.Fields)
		}
	}
}

// The texts are those of release 0.6.
func TestParseFields(t *testing.T) {
	for _, c := range []struct {
		err  Error
		want Fields
	}{
		{Error{Code: UniqueViolation, Message: `duplicate key value violates unique constraint "t_pkey"`}, Fields{OfRow: true, Reason: DuplicateKey, Object: Object{Constraint: "t_pkey"}}},
		{Error{Code: NotNullViolation, Message: `null value in column "a\"b" of relation "t" violates not-null constraint`}, Fields{OfRow: true, Reason: NullValue, Object: Object{Table: "t", Column: `a"b`}}},
		{Error{Code: ForeignKeyViolation, Message: `insert or update on table "c" violates foreign key constraint "k"`}, Fields{OfRow: true, Reason: MissingParent, Object: Object{Table: "c", Constraint: "k"}}},
		{Error{Code: ForeignKeyViolation, Message: `update or delete on table "p" violates foreign key constraint "k" on table "c"`}, Fields{OfRow: true, Reason: StillReferenced, Object: Object{Table: "c", Constraint: "k"}}},
		{Error{Code: InsufficientPrivilege, Message: `new row violates row-level security policy for table "t"`}, Fields{OfRow: true, Reason: FailedPolicy, Object: Object{Table: "t"}}},
		{Error{Code: DivisionByZero, Detail: `The error is in a generated column of table "t".`}, Fields{OfRow: true, Reason: InGenerated, Object: Object{Table: "t"}}},
		{Error{Code: DivisionByZero, Detail: `The error is in check constraint "k".`}, Fields{OfRow: true, Reason: InCheck, Object: Object{Constraint: "k"}}},
		{Error{Code: InvalidText, Detail: `Index "x" computes (a::int).`}, Fields{OfRow: true, Reason: InIndex, Object: Object{Constraint: "x"}}},
		{Error{Code: ProgramLimitExceeded}, Fields{OfRow: true, Reason: BadValue}},
		{Error{Code: SerializationFailure, Detail: "Key (a)=(1) is being inserted by another transaction."}, Fields{Reason: HeldKey}},
		{Error{Code: InsufficientPrivilege, Message: "permission denied for table t"}, Fields{}},
		{Error{Code: SequenceLimitExceeded}, Fields{}},
		{Error{Code: SerializationFailure, Message: `could not serialize access to "t" due to concurrent update`}, Fields{Reason: ConcurrentChange}},
		{Error{Code: SerializationFailure, Message: "transaction 7 was aborted"}, Fields{}},
		{Error{Code: OutOfMemory, Message: "sort needs 1.0 MiB more memory, but the query budget of 64.0 MiB has only 12 bytes left"}, Fields{Reason: QueryMemory, Limit: "64.0 MiB"}},
		{Error{Code: OutOfMemory, Message: "sort needs 1.0 MiB more memory, but the node budget of 64.0 MiB has only 12 bytes left"}, Fields{}},
		{Error{Code: DiskFull, Message: "sort has more rows than fit in memory and in the query's spill budget of 1000 bytes"}, Fields{Reason: QuerySpill, Limit: "1000 bytes"}},
		{Error{Code: DiskFull, Message: "sort has more rows than fit in memory and in the spill budget of 1.0 GiB"}, Fields{}},
		{Error{Code: CannotConnectNow, Message: "worker is shutting down"}, Fields{Reason: ShuttingDown}},
	} {
		if got := ParseFields(&c.err); got != c.want {
			t.Errorf("%v: got %+v, want %+v", &c.err, got, c.want)
		}
	}
}

func FuzzParseFields(f *testing.F) {
	f.Add("22012", `constraint "a\x"`, `Index "\`)
	f.Fuzz(func(t *testing.T, code, message, detail string) {
		if got := ParseFields(&Error{Code: Code(code), Message: message, Detail: detail}); got.OfRow && Code(code).inClass("08", "40", "53", "57") {
			t.Errorf("%s is a row's error: %+v", code, got)
		}
	})
}
