// Package rules names the optional rewrites of the planner, and carries a statement's switches for them.
//
// A query returns the same rows with any rules off. docs/internals/rules.md describes each rule.
package rules

import (
	"context"
	"slices"
	"strings"
)

// Rule is one optional rewrite or choice of a plan.
type Rule uint8

// names has the name of each Rule. Only the package's initialization writes it.
var names []string

func define(name string) Rule {
	names = append(names, name)
	return Rule(len(names) - 1)
}

// String returns the name that the setting disabled_rules takes.
func (r Rule) String() string { return names[r] }

// All lists every rule.
func All() []Rule {
	all := make([]Rule, len(names))
	for i := range all {
		all[i] = Rule(i)
	}
	return all
}

// Named finds a rule by its name, in any case.
func Named(name string) (Rule, bool) {
	at := slices.Index(names, strings.ToLower(name))
	return Rule(at), at >= 0
}

// Switches say which rules are on. The zero value has all of them on.
type Switches struct{ off [4]uint64 }

// On reports whether the planner may apply a rule.
func (s Switches) On(r Rule) bool { return s.off[r/64]&(1<<(r%64)) == 0 }

// Without returns the switches with one more rule off.
func (s Switches) Without(r Rule) Switches {
	s.off[r/64] |= 1 << (r % 64)
	return s
}

// String lists the rules that are off, separated by commas.
func (s Switches) String() string {
	var off []string
	for r, name := range names {
		if !s.On(Rule(r)) {
			off = append(off, name)
		}
	}
	return strings.Join(off, ", ")
}

type contextKey struct{}

// With returns a context whose statements are planned under s.
func With(ctx context.Context, s Switches) context.Context {
	if From(ctx) == s {
		return ctx
	}
	return context.WithValue(ctx, contextKey{}, s)
}

// From returns the switches of a context.
func From(ctx context.Context) Switches {
	s, _ := ctx.Value(contextKey{}).(Switches)
	return s
}
