package duckbind

import "skein/planner"

// The functions on paths take both the slash and the backslash as a separator.

// pathParts lists the folders and the file of a path. A separator at the start is a part.
func (b *Binder) pathParts(args []planner.Expr) planner.Expr {
	return b.call("regexp_extract_all", args[0], quoted(`^[/\\]|[^/\\]+`))
}

// topFolder is the first part of a path that has a separator.
func (b *Binder) topFolder(args []planner.Expr) planner.Expr {
	return b.call("regexp_replace", args[0], quoted(`(?s)^(?:([/\\]).*|([^/\\]*)[/\\].*|.*)$`), quoted(`\1\2`))
}

// folderPath is what precedes the last separator.
func (b *Binder) folderPath(args []planner.Expr) planner.Expr {
	return b.call("regexp_replace", args[0], quoted(`[/\\]?[^/\\]*$`), quoted(""))
}
