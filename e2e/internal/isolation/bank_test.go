package isolation

import "testing"

func TestBank(t *testing.T) {
	bank := Bank{Accounts: 2, Opening: 100}
	transfers := []Transfer{{1, 0, 1, 10, Committed}, {2, 1, 0, 3, Aborted}, {3, 0, 1, 5, Unknown}}
	for _, tc := range []struct {
		name     string
		ledger   []int
		balances []Balance
		want     Kind
	}{
		{"unknown transfer aborted", []int{1}, []Balance{{0, 90}, {1, 110}}, ""},
		{"unknown transfer committed", []int{3, 1}, []Balance{{1, 115}, {0, 85}}, ""},
		{"half a transfer", []int{1}, []Balance{{0, 90}, {1, 100}}, WrongBalance},
		{"missing account", []int{1}, []Balance{{0, 200}}, WrongBalance},
		{"two versions of an account", []int{1}, []Balance{{0, 100}, {0, 100}}, DuplicateWrite},
		{"unknown account", []int{1}, []Balance{{0, 90}, {2, 110}}, GarbageRead},
		{"lost transfer", nil, []Balance{{0, 100}, {1, 100}}, LostTransfer},
		{"aborted transfer applied", []int{1, 2}, []Balance{{0, 93}, {1, 107}}, AbortedRead},
		{"transfer applied twice", []int{1}, []Balance{{0, 80}, {1, 120}}, WrongBalance},
		{"transfer entered twice", []int{1, 1}, []Balance{{0, 90}, {1, 110}}, DuplicateWrite},
		{"unknown transfer only in the ledger", []int{1, 3}, []Balance{{0, 90}, {1, 110}}, WrongBalance},
		{"transfer that nobody made", []int{1, 4}, []Balance{{0, 90}, {1, 110}}, GarbageRead},
	} {
		t.Run(tc.name, func(t *testing.T) { expect(t, bank.CheckLedger(transfers, tc.ledger, tc.balances), tc.want) })
	}
}
