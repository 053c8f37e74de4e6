package link

import (
	"log/slog"
	"slices"
	"sync"
)

// Nobody compares cluster IDs. Having one says that a node has once been part of a cluster: a leaf
// refuses a parent that shows none, and a member that has stored one admits leaves while it is not synced.

const (
	mostIDs = 16
	// commonID is the ID of every cluster. It sorts first, so no node drops it.
	commonID = "0"
)

type clusterIDs struct {
	file string // "": there is no disk
	log  *slog.Logger

	mu  sync.Mutex // protects the field below, and the file
	ids []string   // replaced and never changed
}

// mergeIDs returns the lowest IDs of both lists.
func mergeIDs(have, more []string) []string {
	all := slices.Clone(have)
	for _, id := range more[:min(len(more), mostIDs)] {
		all = append(all, plain(id, maxName))
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), mostIDs)]
}

// shown returns the IDs that leaves get. A member that has never been in a cluster has none.
func (c *clusterIDs) shown(synced bool) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if isMember := synced || len(c.ids) > 0; isMember && !slices.Contains(c.ids, commonID) {
		c.ids = []string{commonID}
		save(c.file, c.ids, c.log)
	}
	return c.ids
}
