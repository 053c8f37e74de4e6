// Package setup writes the folders of `edgecache init`: one for each node, and one
// that stays with the operator, from which later nodes get their certificates
// and the cluster key. Their tokens are those that the members accept by then.
//
// There are two authorities. The root signs the authority of the members, and the
// certificates of leaves that are parents. Clients and leaves trust the root.
// Members trust only their own authority, so no leaf can pass as a member,
// whichever of the two dials.
package setup
