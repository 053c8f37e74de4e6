package upstream

import (
	"net/http"
	"net/url"

	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// A hostsPool notes which second hosts are asked, whether for a link, a redirect or a token.
type hostsPool struct {
	*timedPool
	patterns unmatched.Patterns[*url.URL]
}

func (p hostsPool) RoundTrip(req *http.Request) (*http.Response, error) {
	p.patterns.Try(req.URL)
	return p.timedPool.RoundTrip(req)
}

// Unmatched returns the second hosts that this source has never asked.
func (s *Source) Unmatched() []registry.Unmatched { return s.hosts.transport.patterns.Unmatched() }
