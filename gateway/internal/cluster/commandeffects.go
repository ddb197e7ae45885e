package cluster

import (
	"context"
	"reflect"

	"skein/gateway/internal/effects"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// noteEffect tells the client's request of a command that may have changed the catalog. err is the command's result.
func noteEffect(ctx context.Context, request metastore.Request, err error) {
	if mayBeApplied(err) && hasEffect(request) {
		effects.Note(ctx)
	}
}

// mayBeApplied reports whether the meta group may have applied a command that ended with err, which may be nil.
func mayBeApplied(err error) bool {
	if err == nil {
		return true
	}
	code := sqlstate.CodeOf(err)
	interrupted := code == sqlstate.QueryCanceled || code == sqlstate.InternalError
	return interrupted || retry.IsAmbiguous(err) && !groupRefuses(err)
}

// hasEffect reports whether a command makes a change that its statement must not repeat. That holds for every command
// that the meta group deduplicates, except those that only prepare a change, and those whose repetition is harmless.
func hasEffect(request metastore.Request) bool {
	value := reflect.Indirect(reflect.ValueOf(request))
	switch r := value.Interface().(type) {
	case metastore.CreateTable:
		return !r.Hidden
	case metastore.ReshapeTablets:
		return !r.Automatic
	case metastore.LockTable, metastore.UnlockTable, metastore.AddTablets, metastore.EnsureState, metastore.PreviewChanges,
		metastore.LeaseGateway, metastore.EndSessions, metastore.SetSequence, metastore.EndHistory:
		return false
	}
	return value.FieldByName("RequestID").IsValid()
}
