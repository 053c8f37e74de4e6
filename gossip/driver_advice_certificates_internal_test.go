package gossip

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip/transport"
)

func TestOnlyARecentlyRefusedCertificateIsBlamedForSilentMembers(t *testing.T) {
	refused := fmt.Errorf("peer: %w", transport.ErrCertificate)
	for _, row := range []struct {
		failure failure
		want    bool
	}{
		{failure{last: time.Now().Add(time.Hour), err: refused}, true},
		{failure{last: time.Now().Add(-time.Hour), err: refused}, false},
		{failure{last: time.Now().Add(time.Hour), err: transport.ErrKeys}, false},
	} {
		n := &Node{transport: &transport.Transport{}}
		n.unreached.why = map[string]failure{"a": row.failure}
		if got := n.certificateFault(); (got != "") != row.want {
			t.Errorf("%v: %q", row.failure, got)
		}
	}
}
