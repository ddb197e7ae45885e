package placement

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/metastore/covers"
)

// tableOn is a set of n equal tablets on the same nodes.
func tableOn(n int, on ...catalog.NodeID) []Tablet {
	tablets := tabletsOn(n, on...)
	for i := range tablets {
		tablets[i].Set, tablets[i].Weight = 1, int64(256*(i+1)/n-256*i/n)
	}
	return tablets
}

// settleCovered is settle with a check of the covers. It also returns the number of moves.
func settleCovered(t interface{ Fatalf(string, ...any) }, list []Node, tablets []Tablet) (_ []Tablet, moves int) {
	tablets = settle(t, list, tablets, func(p Plan) { moves += len(p.Moves) })
	p := newPlanner(list, tablets, limits)
	for _, tablet := range p.tablets {
		if p.missedCovers(tablet, 0, 0) > 0 {
			t.Fatalf("%+v misses one of %v", tablet, p.covers)
		}
	}
	return tablets, moves
}

// The parts of a split start on three nodes. They reach all nodes in about one move for each replica that must leave.
func TestSplitTablesFillTheCovers(t *testing.T) {
	for n := 4; n <= 16; n++ {
		for _, parts := range []int{covers.Size(n, 3), n} {
			tablets, moves := settleCovered(t, nodes(n), tableOn(parts, 1, 2, 3))
			held, leads := counts(tablets)
			shares := slices.Sorted(maps.Values(held))
			even := shares[len(shares)-1]-shares[0] <= 1
			if n > 12 && parts == n { // Two moves of followers do not always connect the fullest and the emptiest node.
				even = shares[0] >= 2 && slices.Max(shares) <= 4
			}
			if len(held) < n || len(leads) < parts || !even || moves > 3*parts {
				t.Errorf("%d tablets on %d nodes: replicas %v and leaders %v after %d moves", parts, n, held, leads, moves)
			}
		}
	}
}

func TestCoversFollowTheNodesWithFewMoves(t *testing.T) {
	const count = 60
	changes := map[string]func([]Node) []Node{
		"join":  func(list []Node) []Node { return nodes(len(list) + 1) },
		"drain": func(list []Node) []Node { list[1] = Node{ID: 2}; return list },
		"loss":  func(list []Node) []Node { list[1] = Node{ID: 2, InCovers: true, Unreachable: true}; return list },
		"low":   func(list []Node) []Node { list[1].Low = true; return list },
	}
	for n := 4; n <= 10; n++ {
		before, _ := settleCovered(t, nodes(n), tabletsOn(count, 1, 2, 3))
		for name, change := range changes {
			after, moves := settleCovered(t, change(nodes(n)), before)
			held, _ := counts(after)
			shares := slices.Sorted(maps.Values(held))
			most := 3 * count / n * 3 / 2
			if name == "drain" { // Another node may have to change its cover.
				most *= 2
			}
			if moves > most || 3*slices.Max(shares) > 4*shares[0] || name != "join" && held[2] > 0 {
				t.Errorf("%s among %d nodes: replicas %v after %d moves", name, n, held, moves)
			}
		}
	}
}

// Tablets that lie anywhere, as after an upgrade, reach the covers. Any zones let the balancer end.
func TestScatteredTabletsReachTheCovers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		list, replicas := nodes(rapid.IntRange(5, 12).Draw(t, "nodes")), rapid.IntRange(2, 5).Draw(t, "replicas")
		tablets := tableOn(len(list), 1)
		for i := range rapid.IntRange(0, 8).Draw(t, "others") {
			tablets = append(tablets, Tablet{ID: catalog.TabletID(1000 + i), Bytes: rapid.Int64Range(0, 1<<28).Draw(t, "bytes")})
		}
		for i := range tablets {
			tablets[i].Replicas = drawReplicas(t, list, replicas)
			tablets[i].Leader = tablets[i].Replicas[0]
		}
		covered, _ := settleCovered(t, list, tablets)
		wantEven(t, len(list), covered)
		for i := range list {
			list[i].Zone = rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(t, "zone")
		}
		wantEven(t, len(list), settle(t, list, tablets, func(Plan) {}))
	})
}

// Such a move would undo a user's, and save no query of the table a worker.
func TestATableOfOneTabletDoesNotMoveIntoCovers(t *testing.T) {
	var list []Node
	for id := range catalog.NodeID(4) {
		list = append(list, Node{ID: id + 1, Takes: true, Keeps: true, InCovers: true})
	}
	for _, whole := range []bool{false, true} {
		tablets := tableOn(1, 2, 4)
		tablets[0].WholeTable = whole
		p := newPlanner(list, tablets, limits)
		if p.cover(); (len(p.plan.Moves) == 0) != whole {
			t.Errorf("a whole table: %t, moves: %+v", whole, p.plan.Moves)
		}
	}
}
