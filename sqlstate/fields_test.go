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

// The texts are those of release 0.6.
func TestParseFields(t *testing.T) {
	for _, c := range []struct {
		err  Error
		want Fields
	}{
		{Error{Code: UniqueViolation, Message: `duplicate key value violates unique constraint "t_pkey"`}, Fields{true, DuplicateKey, Object{Constraint: "t_pkey"}}},
		{Error{Code: NotNullViolation, Message: `null value in column "a\"b" of relation "t" violates not-null constraint`}, Fields{true, NullValue, Object{Table: "t", Column: `a"b`}}},
		{Error{Code: ForeignKeyViolation, Message: `insert or update on table "c" violates foreign key constraint "k"`}, Fields{true, MissingParent, Object{Table: "c", Constraint: "k"}}},
		{Error{Code: ForeignKeyViolation, Message: `update or delete on table "p" violates foreign key constraint "k" on table "c"`}, Fields{true, StillReferenced, Object{Table: "c", Constraint: "k"}}},
		{Error{Code: InsufficientPrivilege, Message: `new row violates row-level security policy for table "t"`}, Fields{true, FailedPolicy, Object{Table: "t"}}},
		{Error{Code: DivisionByZero, Detail: `The error is in a generated column of table "t".`}, Fields{true, InGenerated, Object{Table: "t"}}},
		{Error{Code: DivisionByZero, Detail: `The error is in check constraint "k".`}, Fields{true, InCheck, Object{Constraint: "k"}}},
		{Error{Code: InvalidText, Detail: `Index "x" computes (a::int).`}, Fields{true, InIndex, Object{Constraint: "x"}}},
		{Error{Code: ProgramLimitExceeded}, Fields{OfRow: true, Reason: BadValue}},
		{Error{Code: SerializationFailure, Detail: "Key (a)=(1) is being inserted by another transaction."}, Fields{Reason: HeldKey}},
		{Error{Code: InsufficientPrivilege, Message: "permission denied for table t"}, Fields{}},
		{Error{Code: SequenceLimitExceeded}, Fields{}},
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
