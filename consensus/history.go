package consensus

import "skein/consensus/internal/meta"

// The history of the catalog. Package [meta] documents it.
type (
	RetiredTable = meta.RetiredTable
	PastTable    = meta.PastTable
)

// The ways in which a table is retired.
const (
	TableDropped   = meta.TableDropped
	TableReplaced  = meta.TableReplaced
	TableRewritten = meta.TableRewritten
)
