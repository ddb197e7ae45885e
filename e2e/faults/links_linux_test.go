package faults

import (
	"fmt"
	"strconv"
)

// cut holds back what one process sends to another, on the connections to some endpoints. Those bytes arrive after end, so
// the workers then see the requests that were given up.
func (l *lab) cut(from, to int, endpoints ...endpoint) (end func()) {
	for _, e := range endpoints {
		l.proxies[e].Cut(strconv.Itoa(from), strconv.Itoa(to))
	}
	return func() {
		for _, e := range endpoints {
			l.proxies[e].Mend(strconv.Itoa(from), strconv.Itoa(to))
		}
	}
}

// cutOneWay holds back all that the faulty worker sends to its peer.
func cutOneWay(l *lab) (end func()) { return l.cut(l.faulty, l.peer, l.bothEnds()...) }

func cutBothWays(l *lab) (end func()) {
	there, back := cutOneWay(l), l.cut(l.peer, l.faulty, l.bothEnds()...)
	return func() { there(); back() }
}

func (l *lab) bothEnds() []endpoint {
	return []endpoint{{l.faulty, raftPort}, {l.faulty, flightPort}, {l.peer, raftPort}, {l.peer, flightPort}}
}

// blockPort keeps the peer from one port of the faulty worker.
func blockPort(port string) func(*lab) func() {
	return func(l *lab) func() { return l.cut(l.peer, l.faulty, endpoint{l.faulty, port}) }
}

func cutGateway(l *lab) (end func()) { return l.cut(gateway, l.faulty, endpoint{l.faulty, flightPort}) }

func brokenLink(port string) func(*lab) string {
	return func(l *lab) string {
		return fmt.Sprintf(`workers: .*Broken link: .*from node %d to the %s port of node %d\b`, l.peer+1, port, l.faulty+1)
	}
}

func brokenGatewayLink(l *lab) string {
	return fmt.Sprintf(`workers: .*Broken link: .*from this gateway to node %d\b`, l.faulty+1)
}
