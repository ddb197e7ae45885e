package isolation

import "slices"

// edge says that one event precedes another. Reports omit edges without a label.
type edge struct {
	from, to int
	label    string
}

// graph is a directed graph whose nodes are numbered from 0.
type graph struct{ out [][]edge }

func newGraph(nodes int) *graph { return &graph{make([][]edge, nodes)} }

func (g *graph) addNode() int {
	g.out = append(g.out, nil)
	return len(g.out) - 1
}

func (g *graph) add(from, to int, label string) {
	g.out[from] = append(g.out[from], edge{from, to, label})
}

// cycle returns the edges of a cycle, or nil if the graph has none.
func (g *graph) cycle() []edge {
	const unvisited, open, closed = 0, 1, 2
	type frame struct{ node, next int }
	state := make([]byte, len(g.out))
	for root := range g.out {
		if state[root] != unvisited {
			continue
		}
		state[root] = open
		for stack := []frame{{node: root}}; len(stack) > 0; {
			top := &stack[len(stack)-1]
			if top.next == len(g.out[top.node]) {
				state[top.node] = closed
				stack = stack[:len(stack)-1]
				continue
			}
			to := g.out[top.node][top.next].to
			top.next++
			switch state[to] {
			case open:
				return g.shortestCycle(to)
			case unvisited:
				state[to] = open
				stack = append(stack, frame{node: to})
			}
		}
	}
	return nil
}

// shortestCycle returns the shortest cycle through a node that lies on one.
func (g *graph) shortestCycle(node int) []edge {
	reachedBy := map[int]edge{}
	for queue := []int{node}; ; queue = queue[1:] {
		for _, e := range g.out[queue[0]] {
			if e.to == node {
				cycle := []edge{e}
				for e.from != node {
					e = reachedBy[e.from]
					cycle = append(cycle, e)
				}
				slices.Reverse(cycle)
				return cycle
			}
			if _, ok := reachedBy[e.to]; !ok {
				reachedBy[e.to] = e
				queue = append(queue, e.to)
			}
		}
	}
}
