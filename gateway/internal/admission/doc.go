// Package admission limits the work that one gateway has running on the workers. A
// plan reserves its estimated Cost in the Ledger before it starts, and releases
// the Permit when it ends. Users share the Ledger by weight.
// Slots limits the statements of each user.
package admission
