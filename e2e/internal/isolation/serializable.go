package isolation

import "slices"

// CheckSerializable is CheckLists that also refuses write skew and phantoms. The snapshot and the commit of a committed
// transaction are then one event, so a valid history has a serial order that agrees with real time.
func CheckSerializable(history []Transaction) error {
	if err := CheckLists(history); err != nil {
		return err
	}
	c, err := newListChecker(history)
	if err != nil {
		return err
	}
	c.serial = true
	g := newGraph(2 * len(history))
	c.addDependencies(g)
	c.addRealTime(g)
	if cycle := g.cycle(); cycle != nil {
		return anomaly(SerializationCycle, "%s", c.describe(cycle))
	}
	return nil
}

// expandSets returns a history in which each row of a set is a list of its own, whose key is the negated element. A read of
// a set reads the lists of all rows that are ever inserted into it. It thus precedes the insert of each row that it lacks.
func expandSets(history []Transaction) []Transaction {
	inserted := map[int][]int{} // by the key of the set
	for _, txn := range history {
		for _, op := range txn.Ops {
			if op.Set && op.Element != 0 {
				inserted[op.Key] = append(inserted[op.Key], op.Element)
			}
		}
	}
	expanded := slices.Clone(history)
	for i, txn := range history {
		expanded[i].Ops = nil
		for _, op := range txn.Ops {
			expanded[i].Ops = append(expanded[i].Ops, expandOp(op, inserted[op.Key])...)
		}
	}
	return expanded
}

// expandOp returns the operations on lists that stand for one. inserted has all elements of its set.
func expandOp(op Op, inserted []int) (ops []Op) {
	switch {
	case !op.Set:
		return []Op{op}
	case op.Element != 0:
		return []Op{{Key: -op.Element, Element: op.Element, Undone: op.Undone}}
	}
	for _, element := range inserted {
		isOther := func(e int) bool { return e != element }
		ops = append(ops, Op{Key: -element, List: slices.DeleteFunc(slices.Clone(op.List), isOther)})
	}
	for _, element := range op.List {
		if !slices.Contains(inserted, element) { // No list has a key of that form, so the checker reports the element.
			ops = append(ops, Op{Key: -element - 1<<40, List: []int{element}})
		}
	}
	return ops
}
