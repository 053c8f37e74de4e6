package consul

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/internal/blocking"
	"github.com/edgecache/edgecache/registry"
)

// contentBits are the bits of an index that are a hash of the content, see
// registry.Clock. They are equal on all nodes. In the index of one service, they are
// zero exactly if the service does not exist.
const contentBits = 1<<12 - 1

// leastOwnIndex lies below all indexes that a node gives, and above those that a
// Consul reaches.
const leastOwnIndex = 1 << 45

// luaDigits is how many digits of a number LuaJIT writes. An index has more, so
// clients such as APISIX send it back rounded, as in 9.0249116383238e+14.
const luaDigits = 14

// parseIndex returns an index, and by how much it may have been rounded.
func parseIndex(text string) (index, slack uint64, ok bool) {
	if index, err := strconv.ParseUint(text, 10, 64); err == nil {
		return index, 0, true
	}
	text = strings.Replace(text, "e ", "e+", 1) // a plus sign that was not escaped
	rounded, err := strconv.ParseFloat(text, 64)
	if err != nil || !strings.Contains(text, "e+") || rounded < math.Pow10(luaDigits) || rounded > 1<<53 {
		return 0, 0, false
	}
	index = uint64(rounded)
	return index, uint64(math.Pow10(len(strconv.FormatUint(index, 10))-luaDigits)) / 2, true
}

// A client whose index comes from another node waits too, if there may be nothing
// new for it here. Without the wait, it would ask again at once, and so on behind a
// load balancer.
const (
	// foreignWait is for a client that has heard of a change before this node.
	foreignWait = time.Second
	// alikeWait is for a client that seems to have the same content. It is not the
	// whole wait, because one change in 4096 leaves the contentBits as they are.
	alikeWait = 10 * time.Second
)

// isAhead reports whether the client may have something newer than an answer with this index.
func (q *query) isAhead(index uint64, a *registry.Answer) bool {
	return blocking.Behind(a, index, q.index, (q.index+q.slack-index)&contentBits <= 2*q.slack)
}

// patienceFor is patience for an answer that may be stale.
func (q *query) patienceFor(index uint64, a *registry.Answer) time.Duration {
	if q.isAhead(index, a) {
		return q.wait
	}
	return q.patience(index)
}

// patience returns how long a client may wait for a change, if this is the index
// of what the node has. 0 means that the client gets that at once.
func (q *query) patience(index uint64) time.Duration {
	index = max(index, 1)
	switch above := q.index + q.slack - index; {
	case q.index == 0:
	case above <= 2*q.slack:
		return q.wait
	case q.index < q.refiltered && q.refiltered <= index: // the contentBits do not show what filters do
	case above&contentBits <= 2*q.slack:
		return min(q.wait, alikeWait)
	case q.index > index:
		return min(q.wait, foreignWait)
	}
	return 0
}

// serviceIndex returns the index that a client gets for one service. Each node has
// its own index for an absence. So a client that knows of the absence from any node
// keeps its index, and waits.
func (q *query) serviceIndex(index uint64, exists bool) uint64 {
	switch {
	case exists && index&contentBits == 0:
		return index + 1
	case exists:
		return index
	case q.index >= leastOwnIndex && q.index&contentBits == 0 && q.slack == 0:
		return q.index
	}
	return index &^ contentBits
}
