// Package isolation checks histories of transactions against snapshot isolation or serializability,
// with real-time order: a transaction sees every commit that was acknowledged before it began.
//
// CheckLists takes transactions that read lists and append unique elements to them. A
// list reveals the order of its writes, so the dependencies between the transactions
// follow from their reads. CheckSerializable also refuses write skew and phantoms in such a
// history. Bank takes transfers between accounts and checks that money is conserved.
package isolation
