package bind

import (
	"context"

	"skein/sql/internal/infobind"
)

// AsOwner returns a context in which a Catalog must answer for the owner of a materialized view, and not
// for the role that refreshes it.
func AsOwner(ctx context.Context, owner string) context.Context { return infobind.AsOwner(ctx, owner) }

// OwnerIn returns the role of AsOwner, or false if the session's role asks.
func OwnerIn(ctx context.Context) (string, bool) { return infobind.OwnerIn(ctx) }
