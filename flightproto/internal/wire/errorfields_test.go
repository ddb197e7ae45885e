package wire

import (
	"errors"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"skein/flightproto/pb"
	"skein/sqlstate"
)

func TestErrorFields(t *testing.T) {
	fieldsOf := func(err error) sqlstate.Fields {
		e, _ := errors.AsType[*sqlstate.Error](FromStatus(err))
		return e.Fields
	}
	for _, sent := range []*sqlstate.Error{
		sqlstate.New(sqlstate.FeatureNotSupported, "no").Because(sqlstate.InCheck, sqlstate.Object{Table: "t", Column: "c", Constraint: "k"}),
		sqlstate.New(sqlstate.InvalidText, "the code alone does not count"),
		{Code: sqlstate.OutOfMemory, Message: "full", Fields: sqlstate.Fields{Reason: sqlstate.QueryMemory, Limit: "1.0 MiB"}},
		sqlstate.New(sqlstate.CannotConnectNow, "worker is shutting down"), // The text of a node with fields does not count either.
	} {
		if got := fieldsOf(ToStatus(sent)); got != sent.Fields {
			t.Errorf("%v arrives with %+v", sent, got)
		}
	}
	released, err := status.New(codes.InvalidArgument, "").WithDetails(&pb.ErrorDetail{Sqlstate: "22P02"})
	if err != nil || !fieldsOf(released.Err()).OfRow {
		t.Errorf("a data error of release 0.6 is not that of a row (%v)", err)
	}
}
