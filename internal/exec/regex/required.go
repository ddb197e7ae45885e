package regex

import (
	"cmp"
	"regexp/syntax"
	"slices"
)

// Literal is a text in a pattern.
type Literal struct {
	Text string
	Fold bool // it matches in any case, by unicode.SimpleFold
}

// Alternatives are literals of which at least one must occur. The list is never empty.
type Alternatives []Literal

// Shortest returns the length of the shortest literal. The greater it is, the fewer texts have any.
func (a Alternatives) Shortest() int {
	return len(slices.MinFunc(a, func(x, y Literal) int { return cmp.Compare(len(x.Text), len(y.Text)) }).Text)
}

// Required returns conditions that every match satisfies. It may return none.
func (r *Regexp) Required() []Alternatives {
	tree, err := syntax.Parse(r.source, syntax.Perl)
	if err != nil {
		return nil
	}
	return required(tree)
}

// required never joins the literals of two nodes, because an empty group between them may stand for a backreference.
func required(re *syntax.Regexp) (all []Alternatives) {
	switch re.Op {
	case syntax.OpLiteral:
		return []Alternatives{{{string(re.Rune), re.Flags&syntax.FoldCase != 0}}}
	case syntax.OpRepeat:
		if re.Min > 0 {
			return required(re.Sub[0])
		}
	case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus:
		for _, sub := range re.Sub {
			all = append(all, required(sub)...)
		}
	case syntax.OpAlternate:
		var either Alternatives
		for _, sub := range re.Sub {
			branch := required(sub)
			if branch == nil {
				return nil
			}
			either = append(either, Rarest(branch)...)
		}
		return []Alternatives{either}
	}
	return all
}

// Rarest returns the one of some conditions that is likely to hold for the fewest texts.
func Rarest(conditions []Alternatives) Alternatives {
	return slices.MaxFunc(conditions, func(a, b Alternatives) int { return cmp.Compare(a.Shortest(), b.Shortest()) })
}
