// Package fleet measures three members and many leaves as real processes, some of them
// behind NAT and far away. `make fleet` and `make link` run it, and without the flag
// -fleet or -link it does nothing.
//
// Each test starts itself again in a network namespace of its own, so it changes
// nothing of the machine's network, and leaves nothing behind if it is killed.
package fleet
