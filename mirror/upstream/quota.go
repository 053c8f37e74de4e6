package upstream

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/maypok86/otter/v2"

	"github.com/edgecache/edgecache/internal/base/bounded"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

const (
	// maxPause bounds how long the origin can make the cache serve a copy without asking. A quota may be raised before its reset.
	maxPause = time.Minute
	// mostQuotas bounds the spent quotas of a mirror, because clients can invent credentials.
	mostQuotas = 4096
)

func pauseOf(resp *http.Response) time.Duration {
	return min(headers.Pause(resp.Header, time.Now()), maxPause)
}

// quotas are those that the origin has called spent. The cache pauses each URL that has failed. If the
// origin names the quota, as GitHub does, the pause also holds for all other copies that count against it.
// A quota without a name may be that of a single endpoint.
type quotas struct {
	resets bounded.Table[quota, time.Time]
	used   atomic.Bool // spares the requests to other origins the work of a key
}

// A quota is a digest of its name, and of whose it is.
type quota [sha256.Size]byte

func newQuotas() *quotas {
	return &quotas{resets: otter.Must(&otter.Options[quota, time.Time]{MaximumSize: mostQuotas})}
}

// quotaOf returns the quota against which a fetch counts, by the header of one of its responses.
func (s *Source) quotaOf(f *fetch, response http.Header) (_ quota, named bool) {
	name, sender := headers.QuotaName(response), mirror.Fields{}
	if name == "" || s.addConfigured(&sender) != nil {
		return quota{}, false
	}
	for _, field := range f.ticket.Fields() {
		_, header := mirror.MarkOf(field)
		if role := f.options.RoleOf(field); role == mirror.RoleCredential || role == mirror.RoleHashed && mirror.IsHeader(header) { // any of these may name a tenant
			sender = append(sender, field)
		}
	}
	sender.Sort()
	text := fmt.Appendf(nil, "%q", name)
	for _, field := range sender {
		text = fmt.Appendf(text, "%q%q", field.Name, field.Value)
	}
	return sha256.Sum256(text), true
}

// mostErrors bounds the body in which an origin may tell of its quota.
const mostErrors = 4 << 10

// spentQuota has the words of GitHub, Google and the usual gateways.
var spentQuota = regexp.MustCompile(`(?i)secondary rate limit|abuse detection|too many requests|(rate.?limit|daily.?limit|quota).?(has been |was )?(exceeded|reached)|out of call volume quota`)

// tellsOfQuota reports whether the body of a 403 says that a quota is spent. A page may have these words for any reason.
func tellsOfQuota(reply *outbound.Reply) bool {
	if reply.StatusCode != http.StatusForbidden {
		return false
	}
	resp := reply.Response()
	if mediaType := mirror.MediaType(resp.Header); !strings.HasSuffix(mediaType, "json") && mediaType != "text/plain" {
		return false
	}
	resp.Body = &body{from: resp.Body, ended: func() {}}
	text, whole := peek(resp, mostErrors)
	return whole && spentQuota.Match(text)
}

// statusOf is [headers.Status] for a fetch. GraphQL reports a spent quota with status 200, errors and no data.
func (f *fetch) statusOf(resp *http.Response) int {
	if b, ok := resp.Body.(*body); ok && b.spendsQuota {
		return http.StatusTooManyRequests
	}
	if f.content != nil && resp.StatusCode == http.StatusOK && headers.SaysWait(resp.Header) && strings.HasSuffix(mirror.MediaType(resp.Header), "json") {
		var result struct {
			Data   any
			Errors []any
		}
		if text, whole := peek(resp, mostErrors); whole && json.Unmarshal(text, &result) == nil && result.Data == nil && len(result.Errors) > 0 {
			return http.StatusTooManyRequests
		}
	}
	return headers.Status(resp)
}

// noteQuota begins or ends the pause of a response's quota.
func (s *Source) noteQuota(f *fetch, resp *http.Response) {
	spent := f.status == http.StatusTooManyRequests
	if !spent && !s.quotas.used.Load() {
		return
	}
	switch q, named := s.quotaOf(f, resp.Header); {
	case named && spent:
		s.quotas.resets.Set(q, time.Now().Add(pauseOf(resp)))
		s.quotas.used.Store(true)
	case named && resp.StatusCode < http.StatusBadRequest:
		s.quotas.resets.Invalidate(q)
	}
}

var errQuota = errors.New("not asked, because the quota is spent")

// awaitsReset returns an error in place of a request whose copy counts against a spent quota. A
// client without a copy always gets the origin's own answer.
func (s *Source) awaitsReset(f *fetch) error {
	if f.held == nil || !s.quotas.used.Load() {
		return nil
	}
	q, named := s.quotaOf(f, f.heldHead.Header())
	reset, _ := s.quotas.resets.GetIfPresent(q)
	if left := time.Until(reset); named && left > 0 {
		return &registry.UpstreamError{Registry: s.options.Name, Status: http.StatusTooManyRequests, Harmless: true, RetryAfter: left, Err: errQuota}
	}
	return nil
}
