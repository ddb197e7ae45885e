package cluster

import (
	"context"
	"testing"

	"skein/gateway/internal/effects"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func TestEffectsOfCommands(t *testing.T) {
	lost := retry.Ambiguous(sqlstate.New(sqlstate.ConnectionFailure, "no reply"))
	for name, c := range map[string]struct {
		request metastore.Request
		err     error
		noted   bool
	}{
		"applied":                 {metastore.CreateTable{}, nil, true},
		"unanswered":              {&metastore.AlterTable{}, lost, true},
		"cancelled":               {metastore.DropRelations{}, sqlstate.New(sqlstate.QueryCanceled, "cancelled"), true},
		"timed out":               {metastore.SetSetting{}, context.DeadlineExceeded, true},
		"refused":                 {metastore.CreateTable{}, sqlstate.New(sqlstate.CannotConnectNow, "too few workers"), false},
		"refused by a later try":  {metastore.AlterTable{}, retry.Ambiguous(sqlstate.New(sqlstate.SerializationFailure, "altered")), false},
		"a hidden table":          {metastore.CreateTable{Hidden: true}, nil, false},
		"a lock":                  {metastore.LockTable{}, lost, false},
		"the split of a load":     {metastore.ReshapeTablets{Automatic: true}, nil, false},
		"the merge of a CALL":     {metastore.ReshapeTablets{}, nil, true},
		"the values of a nextval": {metastore.AllocateValues{}, lost, false},
		"a read":                  {metastore.VersionRequest{}, lost, false},
	} {
		var record effects.Record
		noteEffect(effects.With(t.Context(), &record), c.request, c.err)
		if noted := record.Extent() != effects.None; noted != c.noted {
			t.Errorf("%s: noted is %t", name, noted)
		}
	}
}
