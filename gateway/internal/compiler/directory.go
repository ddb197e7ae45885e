package compiler

import (
	"context"

	"skein/gateway/system"
	"skein/internal/exec/scalar/objectfn"
)

// Directory refreshes the metadata first, so that it includes objects that other gateways have just created or dropped.
func (c infoCatalog) Directory(ctx context.Context, class objectfn.Class) (objectfn.Directory, error) {
	if !c.sources.directory {
		if _, err := c.compiler.cluster.Fresh(ctx); err != nil {
			return objectfn.Directory{}, err
		}
		if !c.sources.bound {
			c.sources.directory = true
		}
	}
	switch class { // A dump names functions and types through these two classes.
	case objectfn.Signature:
		return system.Signatures(c.describedState(), c.in.Schemas(""))
	case objectfn.Type:
		return system.Directory(c.describedState(), class, c.in.Schemas(""))
	}
	return system.Directory(c.state(), class, c.in.Schemas(""))
}

// Sizes polls the workers once for each statement.
func (c infoCatalog) Sizes(ctx context.Context) (own, indexes map[int64]int64) {
	state := asOwner(ctx, c.state())
	if state.Status = c.sources.status; state.Status == nil {
		state.Status = c.compiler.cluster.Monitor.Polled(ctx).Status()
	}
	if !c.sources.bound {
		c.sources.status = state.Status
	}
	return system.Sizes(state)
}
