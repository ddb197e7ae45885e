package consensus

import (
	"context"

	"skein/consensus/internal/hlc"
	"skein/consensus/internal/meta"
	"skein/sqlstate"
)

// MetaCloseCatalog is the command that takes a CloseCatalog and answers a TableReply.
const MetaCloseCatalog = meta.CmdCloseCatalog

// CloseCatalog makes later metadata versions commit above a timestamp. See [meta.CloseCatalog].
type CloseCatalog = meta.CloseCatalog

// HeldLock names a table that a transaction has locked. See [meta.HeldLock].
type HeldLock = meta.HeldLock

// closeCatalog refuses a timestamp that no clock would follow, because changes would wait for it.
func (m *Meta) closeCatalog(ctx context.Context, r CloseCatalog) (meta.TableReply, error) {
	if ahead := TimeOf(r.Until).Sub(TimeOf(m.host.clock.Now())); ahead > hlc.DefaultMaxAhead {
		return meta.TableReply{}, sqlstate.New(sqlstate.InvalidParameter, "the gateway's clock is %s ahead of the worker's", ahead).WithHint("Synchronize the clocks.")
	}
	return m.command(ctx, meta.CmdCloseCatalog, r)
}
