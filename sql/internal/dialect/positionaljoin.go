package dialect

// PositionalMarker is the name of the table that stands for the word POSITIONAL.
const PositionalMarker = "POSITIONAL"

// positionalJoin rewrites
//
//	a POSITIONAL JOIN b    a CROSS JOIN "POSITIONAL" CROSS JOIN b
//
// If the join has a condition, the word is an alias of a. The parser replaces the marker by the kind of the join.
func positionalJoin(x *text) {
	for i := range x.keywords() {
		if !x.are(i, "positional", "join") || !x.followsEntry(i) {
			continue
		}
		if next := x.word(x.endOfAlias(x.endOfTable(i + 2))); next != "on" && next != "using" {
			x.replaceNewer(i, i, `CROSS JOIN "`+PositionalMarker+`" CROSS`)
		}
	}
}
