package procedure

import (
	"context"

	"skein/internal/metastore"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

// callSetSetting changes a cluster setting. When it returns, the new value is in effect on this gateway.
func (e *Executor) callSetSetting(ctx context.Context, c *sql.Call) (int64, error) {
	request := metastore.SetSetting{}
	var ok bool
	request.Name, ok = c.Args[0].(*planner.Literal).Value.(string)
	if !ok {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "the name given to %s is NULL", c.Procedure)
	}
	request.Value, ok = c.Args[1].(*planner.Literal).Value.(string)
	request.Reset = !ok
	if ok && (request.Name == metastore.SettingHistoryRetention || request.Name == metastore.SettingQueryHistoryRetention) { // The meta group cannot parse SQL intervals.
		d, err := bind.ParseRetention(request.Value)
		if err != nil {
			return 0, sqlstate.New(sqlstate.InvalidParameter, "setting %s cannot be %q: %w", request.Name, request.Value, err)
		}
		request.Value = d.String()
	}
	var reply metastore.TableReply
	if err := e.cluster.Meta(ctx, request, &reply); err != nil {
		return 0, err
	}
	if e.cluster.Current().Meta.Version < reply.Version {
		if err := e.cluster.Refresh(ctx, false); err != nil {
			return 0, err
		}
	}
	return 1, nil
}
