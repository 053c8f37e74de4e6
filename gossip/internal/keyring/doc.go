// Package keyring holds the keys that let a node into its cluster. It sends nothing:
// package gossip carries rotations and drawn keys between the members.
//
// A [Ring] has the keys of gossip.secret_file. It follows changes of the file, and
// writes each step of a rotation back to it. If the file cannot be written, the ring
// keeps the keys in the data directory.
//
// Members that have certificates and no such file use an [Agreed] key for memberlist.
//
// Ring.changing is held while a file is written, and is taken before Ring.mu.
package keyring
