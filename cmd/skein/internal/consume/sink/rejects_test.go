package sink

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"skein/flightproto"
	"skein/flightproto/pb"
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

// The messages are those of release 0.6.
func TestRejectsIgnoreWording(t *testing.T) {
	const policy = `new row violates row-level security policy for table "t"`
	because := func(code sqlstate.Code, message string, reason sqlstate.Reason) *sqlstate.Error {
		return sqlstate.New(code, "%s", message).Because(reason, sqlstate.Object{})
	}
	for _, c := range []struct {
		err      *sqlstate.Error
		rejected bool
	}{
		{because(sqlstate.InsufficientPrivilege, policy, sqlstate.FailedPolicy), true},
		{because(sqlstate.CheckViolation, `new row for relation "t" violates check constraint "k"`, sqlstate.FailedCheck), true},
		{because(sqlstate.DivisionByZero, "division by zero", sqlstate.BadValue), true},
		{sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for table t"), false},
		{because(sqlstate.SerializationFailure, "could not serialize access due to concurrent update", sqlstate.ConcurrentChange), false},
		{because(sqlstate.OutOfMemory, "sort needs 9 bytes more memory, but the query budget of 8 bytes has only 8 bytes left", sqlstate.QueryMemory), false},
		{because(sqlstate.CannotConnectNow, "worker is shutting down", sqlstate.ShuttingDown), false},
	} {
		if got := asRefusal(fromRelease(t, c.err)) != nil; got != c.rejected {
			t.Errorf("%v from a released gateway: rejected is %v", c.err, got)
		}
		for _, message := range []string{c.err.Message, "something else", policy} {
			reworded := *c.err
			reworded.Message = message
			if got := asRefusal(flightproto.FromStatus(flightproto.ToStatus(&reworded))) != nil; got != c.rejected {
				t.Errorf("%v, reworded as %q: rejected is %v", c.err, message, got)
			}
		}
	}
}
