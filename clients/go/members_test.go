package pgquorum

import (
	"slices"
	"testing"
)

// Each address of a host name becomes a member, and stays with it for as long as the name has it.
func TestDistribute(t *testing.T) {
	given, err := parseMembers([]string{"quorum.test"})
	if err != nil {
		t.Fatal(err)
	}
	list := newMemberList(given)
	for _, lookup := range []struct{ found, expected []string }{
		{[]string{"a", "b"}, []string{"a", "b"}},
		{[]string{"c", "b", "a"}, []string{"a", "b", "c"}},
		{[]string{"c", "d", "a"}, []string{"a", "d", "c"}},
		{[]string{"c"}, []string{"c", "c", "c"}},
		{[]string{"e", "c"}, []string{"c", "e", "e"}},
	} {
		list.distribute(given[0], lookup.found)
		var addresses []string
		for _, m := range list.known {
			addresses = append(addresses, m.address)
		}
		if !slices.Equal(addresses, lookup.expected) {
			t.Errorf("after %v, the members have %v", lookup.found, addresses)
		}
	}
}
