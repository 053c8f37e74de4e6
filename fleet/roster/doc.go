// Package roster knows which leaves should be there, and which are refused. It has no sockets,
// files or goroutines. No promise about freshness depends on it.
//
// Each parent has a [Book] with an [Entry] for each process of a leaf below it, at any depth.
// A parent that is a leaf passes the changes of its book up. Only members judge, since
// a site's parent cannot know whether a leaf has moved to the parent beside it. A member asks
// the others for their [Book.Facts] about the leaves that it misses, and cedes each one that
// they account for. After [Grace], the rest is lost.
//
// So one member keeps each row, counts it and logs it. The others follow its book with [Book.Since],
// and [Book.Adopt] their copies when that member goes, or they are restarted themselves. Then
// several members miss the same leaves, and all but one cede them. The entry of a dismissed leaf
// stays, so that a member that was away cedes to it.
//
// Clones share names, so an entry belongs to a process. A later process takes its place if
// it has the same data directory, or if it has the same name and takes the place of no clone.
//
// Anybody can be refused, so [Refusals] keep strangers apart from known leaves, and no
// row makes room for another.
//
// book.go notes who comes and goes, judge.go decides who is lost, and refusals.go who is refused.
package roster
