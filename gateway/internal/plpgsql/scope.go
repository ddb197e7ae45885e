package plpgsql

// Scope has the names that are visible at one place. It is a list that leads outward, from the last declaration to the
// first. Each entry is a variable, or the start of a block or a loop. The nil Scope is empty.
type Scope struct {
	outer    *Scope
	name     string
	variable *Variable
	label    *Label
}

func (s *Scope) withVariable(name string, v *Variable) *Scope {
	return &Scope{outer: s, name: name, variable: v}
}

func (s *Scope) withLabel(l *Label) *Scope { return &Scope{outer: s, label: l} }

// own finds a variable of the innermost block. It also returns the entry that starts this block.
func (s *Scope) own(name string) (found *Variable, start *Scope) {
	for ; s != nil && s.label == nil; s = s.outer {
		if found == nil && s.name == name {
			found = s.variable
		}
	}
	return found, s
}

// Find returns the variable that a dotted name begins with, or nil. It also returns how many parts of the name that takes:
// two if the label of a block qualifies the variable.
func (s *Scope) Find(name []string) (_ *Variable, parts int) {
	for s != nil {
		plain, start := s.own(name[0])
		if len(name) > 1 && start != nil && start.label.Name == name[0] {
			if qualified, _ := s.own(name[1]); qualified != nil {
				return qualified, 2
			}
		}
		if plain != nil {
			return plain, 1
		}
		if start == nil {
			break
		}
		s = start.outer
	}
	return nil, 0
}

// labelNamed returns the innermost block or loop with a name, or the innermost loop for "". It returns nil if there is none.
func (s *Scope) labelNamed(name string) *Label {
	for ; s != nil; s = s.outer {
		if l := s.label; l != nil && (name == "" && l.IsLoop || name != "" && l.Name == name) {
			return l
		}
	}
	return nil
}
