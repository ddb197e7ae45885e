package metagroup

import (
	"slices"
	"strings"
	"testing"

	"github.com/lni/dragonboat/v4"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
)

// parse builds a view that node 1 leads. Each word is a node: its zone, in upper case for a voter, and then
// ? for unreachable, ! for dead, - for removed, ~ for draining, or * for not registered.
func parse(nodes, setting string, version int) *View {
	v := &View{
		Metadata: &metastore.MetaSnapshot{Compatibility: compat.Cluster{Active: version, Required: version}},
		Members:  &dragonboat.Membership{Nodes: map[uint64]string{}, NonVotings: map[uint64]string{}, Removed: map[uint64]struct{}{}},
		Leader:   1, Alive: map[catalog.NodeID]bool{}, Dead: map[catalog.NodeID]bool{},
	}
	if setting != "" {
		v.Metadata.Settings = map[string]string{metastore.SettingMetaVoters: setting}
	}
	states := map[byte]metastore.NodeState{'-': metastore.NodeRemoved, '~': metastore.NodeDraining}
	for i, word := range strings.Fields(nodes) {
		n := metastore.NodeInfo{ID: catalog.NodeID(i + 1), Zone: strings.ToLower(word[:1]), State: states[word[len(word)-1]]}
		v.Alive[n.ID], v.Dead[n.ID] = !strings.ContainsAny(word, "?!*"), strings.Contains(word, "!")
		if n.Zone != word[:1] {
			v.Members.Nodes[uint64(n.ID)] = ""
		}
		if !strings.Contains(word, "*") {
			v.Metadata.Nodes = append(v.Metadata.Nodes, n)
		}
	}
	return v
}

func (v *View) hasQuorum() bool {
	alive := 0
	for id := range v.Members.Nodes {
		if v.Alive[Node(id)] {
			alive++
		}
	}
	return alive > len(v.Members.Nodes)/2
}

// settle applies the changes by dragonboat's rules until there is none, and returns the voters' node ids as digits.
func (v *View) settle(t rapid.TB) string {
	m := v.Members
	for range 60 {
		change := v.Next()
		n, _ := v.Metadata.Node(Node(change.Replica))
		_, removed := m.Removed[change.Replica]
		valid := !removed
		switch change.Action {
		case Add:
			m.NonVotings[change.Replica] = ""
		case Promote:
			_, learns := m.NonVotings[change.Replica]
			valid = learns && v.Alive[n.ID] && n.Status() == metastore.NodeActive
			delete(m.NonVotings, change.Replica)
			m.Nodes[change.Replica] = ""
		case Transfer:
			v.Leader, valid = n.ID, v.Alive[n.ID]
		case Demote, Remove:
			mayDemote := v.Metadata.Compatibility.Open(compat.DemotedVoters) && len(m.Nodes) > minVoters
			valid = n.ID != v.Leader && (n.State == metastore.NodeRemoved || mayDemote)
			delete(m.Nodes, change.Replica)
			delete(m.NonVotings, change.Replica)
			m.Removed[change.Replica] = struct{}{}
		default:
			var voters []byte
			for id := range m.Nodes {
				voters = append(voters, '0'+byte(Node(id)))
			}
			slices.Sort(voters)
			return string(voters)
		}
		if !valid || !v.hasQuorum() {
			t.Fatalf("%+v has led to %+v", change, m)
		}
	}
	t.Fatalf("the membership does not settle: %+v", m)
	return ""
}

func TestChoiceOfVoters(t *testing.T) {
	for _, tc := range []struct{ nodes, setting, gated, want string }{
		{"A a", "", "1", "1"},
		{"A a b b c c", "", "135", "135"},
		{"A a b b c c", "5", "12345", "12345"},
		{"A b c", "1", "1", "1"},
		{"A A B b c c", "", "123", "135"},
		{"A A A b c", "", "123", "145"},
		{"A A B c?", "", "123", "123"},
		{"A A B c~", "", "123", "123"},
		{"A B C? c", "", "123", "123"},
		{"A B C! a c", "", "123", "125"},
		{"A B C! a", "", "123", "124"},
		{"A B C!", "", "123", "123"},
		{"A B C* c", "", "1234", "1234"},
		{"A B C*! c", "", "123", "124"},
		{"A- B C b a", "", "235", "235"},
		{"A B- C?", "", "123", "123"},
		{"A A B C", "", "1234", "134"},
		{"A A A A A", "", "12345", "12345"},
		{"A A A A A", "3", "12345", "123"},
		{"A A A A A!", "", "12345", "12345"},
		{"A A! A A A!", "", "12345", "134"},
		{"A A A B C", "", "12345", "145"},
		{"A A A B C?", "", "12345", "12345"},
		{"A A A B C", "5", "12345", "12345"},
	} {
		for version, want := range map[int]string{5: tc.gated, 6: tc.want} {
			if got := parse(tc.nodes, tc.setting, version).settle(t); got != want {
				t.Errorf("%+v at version %d: the voters are %s", tc, version, got)
			}
		}
	}
}

func TestFiveReplicasGetFiveVoters(t *testing.T) {
	for nodes, want := range map[string]string{"B B C a a": "12345", "A A A A A- a": "12346", "A B C a a": "123"} {
		v := parse(nodes, "", 6)
		v.Metadata.Tables = []*catalog.Table{{Replicas: 5}}
		if got := v.settle(t); got != want {
			t.Errorf("%s: the voters are %s", nodes, got)
		}
	}
}

// From any state with a quorum, and once all nodes are back, the group survives the loss of one of three zones.
func TestMembershipConverges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := rapid.StringMatching(`A[-~]?( [a-dA-D][?!]?[-~]?){0,8}`).Draw(t, "nodes")
		setting := rapid.SampledFrom([]string{"", "3", "1", "5"}).Draw(t, "setting")
		v := parse(nodes, setting, rapid.IntRange(5, 6).Draw(t, "version"))
		v.Metadata.Tables = []*catalog.Table{{Replicas: rapid.IntRange(3, 5).Draw(t, "replicas")}}
		if v.hasQuorum() {
			v.settle(t)
		}
		v.Metadata.Compatibility.Active, v.Dead = 6, nil
		zones, votes := map[string]bool{}, map[string]int{}
		for _, n := range v.Metadata.Nodes {
			if v.Alive[n.ID] = true; n.Status() == metastore.NodeActive {
				zones[n.Zone] = true
			}
		}
		voters := v.settle(t)
		spreads := len(zones) >= 3 && (setting == "" || setting == "3")
		for _, digit := range voters {
			n := v.Metadata.Nodes[digit-'1']
			if votes[n.Zone]++; spreads && 2*votes[n.Zone] >= len(voters) {
				t.Fatalf("the voters %s depend on zone %s", voters, n.Zone)
			}
			if n.State == metastore.NodeRemoved && len(zones) > 0 {
				t.Fatalf("the removed node %d votes", n.ID)
			}
		}
	})
}

func TestReplicaIDs(t *testing.T) {
	for id, want := range map[uint64]uint64{
		7: 0xFE_0001_0000000007, 0xFE_0001_0000000007: 0xFE_0002_0000000007, 0xFE_FFFF_0000000007: 0, 1 << 40: 0,
	} {
		if got := NextID(id); got != want || got != 0 && Node(got) != 7 {
			t.Errorf("%x is followed by %x", id, got)
		}
	}
}
