package upstream

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

const (
	mostRedirects = 5
	maxSideBody   = 64 << 10 // of a token, and of a redirect or a challenge whose connection is used again
)

// secondHosts asks the hosts of Options.Hosts.
type secondHosts struct {
	mirror.Hosts
	transport hostsPool // has no client certificate
	unnamed   *unnamedHosts
}

func newSecondHosts(o *mirror.Options, timeout *headTimeout) (secondHosts, error) {
	// The authority of a private origin seldom signs for its storage host too.
	secure, err := outbound.TLS{CA: o.TLS.CA, CAMode: o.TLS.CAMode}.Load(outbound.CAAdd, o.Logger)
	pool := func(admit func(host, address string) error) *timedPool {
		return timeout.pool(func(timeout time.Duration) idleCloser {
			return outbound.NewRelayPool(func() *http.Transport {
				t := outbound.Transport(outbound.TransportOptions{Admit: admit})
				t.DisableCompression, t.ResponseHeaderTimeout = true, timeout
				return t
			}, secure)
		})
	}
	named, unnamed := pool(nil), &unnamedHosts{log: o.Logger.With("registry", o.Name), warning: rate.Sometimes{Interval: logRefusalAgain}}
	unnamed.proxied, unnamed.direct = named, pool(unnamed.admit)
	return secondHosts{mirror.ParseHosts(o.Hosts), hostsPool{named, o.HostPatterns()}, unnamed}, err
}

// follow sends a request that was made for the origin to the host that its target stands for. For a
// read it also follows the redirects that lead to a second host, and all of a container registry.
func (s *Source) follow(origin *servers, req *request, target string) (resp response, err error) {
	anywhere, first := s.options.IsOfRegistry(target), login{s, origin}
	if len(s.hosts.Hosts) == 0 && !anywhere || !req.onlyReads() {
		return first.send(req)
	}
	if u := s.hosts.URL(target); u != nil {
		resp, err = s.hosts.ask(forSecondHost(req, u))
	} else {
		resp, err = first.send(req)
	}
	for hops := 0; err == nil; hops++ {
		to := resp.location()
		if to == nil || !mirror.IsRedirect(resp.StatusCode) || !anywhere && !s.hosts.Have(to) {
			break
		}
		if resp.discard(); hops == mostRedirects {
			return response{}, fmt.Errorf("%w: more than %d redirects", mirror.ErrSecondHost, mostRedirects)
		}
		ask := s.hosts.ask
		if anywhere {
			ask = s.askBehindGateway
		}
		if anywhere && s.isOrigin(req, to) && resp.to.url.Host == s.base.Host {
			ask = s.askingOrigin(origin, resp.to)
		} else if to.Scheme != s.base.Scheme && to.Scheme != "https" && !s.hosts.Have(to) && computable(s.options.DigestIn(target)) == "" {
			return response{}, fmt.Errorf("%w: a redirect leaves TLS, and no digest would show a forged answer", mirror.ErrSecondHost)
		}
		resp, err = followRedirect(ask, req, resp.Response().Header, to)
	}
	return resp, err
}

// isOrigin reports whether a URL that the origin has written in its answer to a request is on one of its servers.
func (s *Source) isOrigin(answered *request, u *url.URL) bool {
	return s.reads.have(u) || mirror.ParseHosts([]string{s.base.Scheme + "://" + cmp.Or(answered.host, s.base.Host)}).Have(u)
}

// askingOrigin returns a function that asks the origin with the credentials of an earlier request.
func (s *Source) askingOrigin(origin *servers, earlier *request) step {
	return func(req *request) (response, error) {
		req.url.Scheme, req.url.Host, req.host = s.base.Scheme, s.base.Host, earlier.host
		req.replace(earlier.fields, func(name string) bool { return name == "Authorization" || slices.Contains(s.options.Replaced, name) })
		return origin.send(req)
	}
}

// forAnyHost are the only headers that a second host gets, so that none can be a credential. A date
// is not among the conditions, because it may be that of the file to which an earlier redirect led.
var forAnyHost = append([]string{"Accept", "Accept-Encoding", "If-Unmodified-Since", "Range", "User-Agent"}, withETags...)

var withETags = []string{"If-Match", "If-None-Match", "If-Range"}

func forSecondHost(req *request, u *url.URL) *request {
	fields := slices.DeleteFunc(slices.Clone(req.fields), func(f mirror.Field) bool { return !slices.Contains(forAnyHost, f.Name) })
	return &request{ctx: req.ctx, method: req.method, url: u, fields: fields}
}

// send asks a host of Options.Hosts wherever it is, and any other only if its address is allowed.
func (s *secondHosts) send(req *request) (response, error) {
	if s.Have(req.url) {
		return req.over(s.transport)
	}
	return req.over(s.unnamed)
}

func (s *secondHosts) ask(req *request) (response, error) { return askSecondHost(s.send, req) }

// askBehindGateway asks a host to which a container registry has redirected. The origin may be only a gateway, and
// that host the real registry, which wants a token. The request has no login, so the token is anonymous.
func (s *Source) askBehindGateway(req *request) (response, error) {
	return askSecondHost(login{s, &s.hosts}.read, req)
}

func askSecondHost(send step, req *request) (response, error) {
	resp, err := send(req)
	if err != nil {
		return response{}, fmt.Errorf("%w: %s: %w", mirror.ErrSecondHost, req.url.Host, err)
	}
	// A client would take these for the origin's.
	resp.Del("Set-Cookie")
	resp.Del("Www-Authenticate")
	if to := resp.location(); to != nil {
		resp.Set("Location", to.String())
	}
	return resp, nil
}

// followRedirect returns the response at the end of a redirect, as one to the first request.
func followRedirect(ask step, first *request, redirect http.Header, to *url.URL) (response, error) {
	// The next redirect may lead to another file with an equal ETag. The query has the signature, which always changes.
	mark := fmt.Sprintf(`@%08x"`, crc32.ChecksumIEEE([]byte(to.Host+to.EscapedPath())))
	if held := first.fields.Get("If-None-Match"); strings.HasSuffix(held, mark) && !strings.Contains(held, ",") && namesContent(redirect, to) {
		unchanged := &http.Response{StatusCode: http.StatusNotModified, Header: joined(redirect, http.Header{"Etag": {held}}), Body: http.NoBody}
		return response{outbound.ReplyOf(unchanged), forSecondHost(first, to)}, nil
	}
	req := forSecondHost(first, to)
	for i, f := range req.fields {
		if slices.Contains(withETags, f.Name) {
			req.fields[i].Value = strings.ReplaceAll(f.Value, mark, `"`)
		}
	}
	resp, err := ask(req)
	if err != nil {
		return response{}, err
	}
	file := resp.Response()
	if name := "Docker-Content-Digest"; redirect[name] == nil && file.Header[name] != nil { // a gateway does not know where a tag leads
		redirect[name] = file.Header[name]
	}
	if open, quoted := strings.CutSuffix(file.Header.Get("Etag"), `"`); quoted {
		file.Header.Set("Etag", open+mark)
	}
	file.Header = joined(redirect, file.Header)
	return resp, nil
}

// namesContent reports whether a redirect leads to a path with the hash of its file, as those of a model hub
// do. Such a file cannot have changed.
func namesContent(redirect http.Header, to *url.URL) bool {
	hash := path.Base(to.Path)
	return len(hash) == hex.EncodedLen(sha256.Size) && (redirect.Get("X-Linked-Etag") == `"`+hash+`"` || redirect.Get("X-Xet-Hash") == hash)
}

// joined returns the headers of a file to which a redirect has led. The redirect says who may share
// the response, because storage hosts call everything private that has a signed URL.
func joined(redirect, file http.Header) http.Header {
	h := redirect.Clone()
	mirror.EndToEnd(h)
	maps.DeleteFunc(h, func(name string, _ []string) bool { return describesFile(name) })
	for name, lines := range file {
		if describesFile(name) || name == "Vary" {
			h[name] = append(h[name], lines...)
		}
	}
	limit := ""
	switch {
	case headers.ParseCacheControl(file["Cache-Control"]).NoStore, mirror.DirectivesOf(file).NoStore:
		limit = "no-store"
	case lifeLeft(file) < lifeLeft(redirect):
		limit = "no-cache"
	default:
		return h
	}
	if h.Add("Cache-Control", limit); h["Cdn-Cache-Control"] != nil {
		h.Add("Cdn-Cache-Control", limit)
	}
	return h
}

func describesFile(name string) bool {
	others := []string{"Accept-Ranges", "Digest", "Etag", "Last-Modified", "Location", "Repr-Digest", "Retry-After"}
	return strings.HasPrefix(name, "Content-") || slices.Contains(others, name)
}

// lifeLeft returns how long a response with these headers is fresh, whatever its status is.
func lifeLeft(h http.Header) time.Duration {
	return judge(&mirror.Options{}, "", &mirror.Rule{}, http.StatusOK, h, time.Now(), true).windows.TTL
}
