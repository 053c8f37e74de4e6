package main

import (
	"fmt"
	"io"
	"strconv"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// requestCounts are numbers of requests by outcome.
type requestCounts map[string]uint64

// allRequests sums up the registries.
func allRequests(s *registry.NodeStatus) requestCounts {
	all := requestCounts{}
	for _, counts := range s.Requests {
		for outcome, n := range counts {
			all[outcome] += n
		}
	}
	return all
}

func (c requestCounts) misses() uint64 { return c["miss"] + c["revalidated"] }

// cells returns the number of requests, the hit ratio and the errors, if the node has counted them.
func (c requestCounts) cells() (requests, hitRatio, errors string) {
	if c == nil {
		return "", "", ""
	}
	var all uint64
	for _, n := range c {
		all += n
	}
	cached := c["hit"] + c["stale"]
	return strconv.FormatUint(all, 10), shareText(cached, cached+c.misses()+c["pass"]+c["error"]), strconv.FormatUint(c["error"], 10)
}

func printRequests(w io.Writer, title string, c requestCounts) {
	line := fmt.Sprintf("%s: %s, %d stale, %s, %d negative, %s", title, term.Plural(int(c["hit"]), "hit"), c["stale"],
		term.Plural(int(c.misses()), "miss"), c["negative"], term.Plural(int(c["error"]), "error"))
	ifAny := func(n uint64, what string) {
		if n > 0 {
			line += fmt.Sprintf(", %d %s", n, what)
		}
	}
	ifAny(c["pass"], "bypassed")
	ifAny(c["write"], "written")
	ifAny(c["refused"]+c["denied"], "refused")
	ifAny(c["local"]+c["purge"]+c["aborted"], "other")
	term.WriteWrapped(w, line)
}

// shareText rounds down, so that 100% means all.
func shareText(part, whole uint64) string {
	if whole == 0 {
		return ""
	}
	return fmt.Sprintf("%d%%", 100*part/whole)
}
