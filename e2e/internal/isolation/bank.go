package isolation

import (
	"maps"
	"slices"
)

// Bank describes accounts that are numbered from 0 and open with the same balance.
type Bank struct{ Accounts, Opening int }

// Transfer is a transaction that moves money and adds its ID to a ledger.
type Transfer struct {
	ID, From, To, Amount int
	Outcome              Outcome
}

// Balance is one row of a read of the accounts.
type Balance struct{ Account, Amount int }

// CheckTotal returns an *Anomaly unless a snapshot has each account once, and all the money.
func (b Bank) CheckTotal(balances []Balance) error {
	total, seen := 0, make([]bool, b.Accounts)
	for _, balance := range balances {
		switch {
		case balance.Account < 0 || balance.Account >= b.Accounts:
			return anomaly(GarbageRead, "account %d in %v", balance.Account, balances)
		case seen[balance.Account]:
			return anomaly(DuplicateWrite, "account %d in %v", balance.Account, balances)
		}
		seen[balance.Account] = true
		total += balance.Amount
	}
	if len(balances) != b.Accounts || total != b.Accounts*b.Opening {
		return anomaly(WrongBalance, "%d accounts hold %d, want %d with %d: %v", len(balances), total, b.Accounts, b.Accounts*b.Opening, balances)
	}
	return nil
}

// CheckLedger checks a snapshot of the ledger and the accounts, taken after all transfers
// ended. The ledger must hold every committed transfer and no aborted one, and its
// transfers must add up to the balances. Otherwise CheckLedger returns an *Anomaly.
func (b Bank) CheckLedger(transfers []Transfer, ledger []int, balances []Balance) error {
	if err := b.CheckTotal(balances); err != nil {
		return err
	}
	entered := map[int]bool{}
	for _, id := range ledger {
		if entered[id] {
			return anomaly(DuplicateWrite, "transfer %d is in the ledger twice", id)
		}
		entered[id] = true
	}
	want := slices.Repeat([]int{b.Opening}, b.Accounts)
	for _, t := range transfers {
		switch {
		case entered[t.ID] && t.Outcome == Aborted:
			return anomaly(AbortedRead, "the ledger has %+v", t)
		case !entered[t.ID] && t.Outcome == Committed:
			return anomaly(LostTransfer, "the ledger lacks %+v", t)
		case entered[t.ID]:
			want[t.From] -= t.Amount
			want[t.To] += t.Amount
			delete(entered, t.ID)
		}
	}
	if len(entered) > 0 {
		return anomaly(GarbageRead, "the ledger has transfers %v", slices.Sorted(maps.Keys(entered)))
	}
	for _, balance := range balances {
		if balance.Amount != want[balance.Account] {
			return anomaly(WrongBalance, "account %d holds %d, and %d by the ledger", balance.Account, balance.Amount, want[balance.Account])
		}
	}
	return nil
}
