package consensus

import "skein/consensus/internal/meta"

// The commands about views and comments.
const (
	MetaCreateView    = meta.CmdCreateView
	MetaDropRelations = meta.CmdDropRelations
	MetaComment       = meta.CmdComment
)

// The requests of these commands.
type (
	CreateView    = meta.CreateView
	DropRelations = meta.DropRelations
	Comment       = meta.Comment
)
