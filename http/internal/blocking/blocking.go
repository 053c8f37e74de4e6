// Package blocking keeps a blocking query from going back to an older record, as a node has one
// after a kill, or if only its peer has heard of the last change before an outage.
//
// Such a query waits as if nothing had changed, and then fails, so that its client keeps what it has.
// An answer that the registry confirms always goes out, so a real reset of the index holds nobody up.
// So does a frozen one, which is meant to go back.
package blocking

import (
	"fmt"

	"github.com/edgecache/edgecache/registry"
)

// ErrBehind ends a query whose wait is over while the node is still [Behind].
var ErrBehind = fmt.Errorf("%w: your index is newer than this node's copy, which the registry has not confirmed; ask without an index to get that copy", registry.ErrTooOld)

// Behind reports whether an answer with the index own may be older than what a client has. alike
// says that both indexes stand for the same content.
func Behind(a *registry.Answer, own, clients uint64, alike bool) bool {
	return a.Lags() && clients > own && !alike
}
