// Package lease brings invalidations to leaves, tells them how long they are synced, and
// passes their own invalidations up. Package core decides all that, and explains it. This
// package connects it to a clock, the cache, the disk and package link.
//
// A [Member] follows the cluster and serves leaves. A [Leaf] follows a parent, and may serve
// leaves too. Both serve them with a [Parent].
package lease
