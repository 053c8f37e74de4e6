// Package cli has what all commands share: where they write, how they find and ask a running
// node, how they explain its errors, and with which code the program ends. A large command has a
// package below this one.
package cli
