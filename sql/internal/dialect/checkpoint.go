package dialect

// forceCheckpoint rewrites
//
//	FORCE CHECKPOINT    CHECKPOINT
func forceCheckpoint(c cursor) (Form, []Edit) {
	e := Edit{From: c.Start, To: c.End(), Text: " "}
	if c.next() != "checkpoint" {
		return Plain, nil
	}
	return Plain, []Edit{e}
}
