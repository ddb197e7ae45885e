// Package casts converts values between SQL types, and reads and writes their text forms.
// Other families of types add their casts with Register.
package casts
