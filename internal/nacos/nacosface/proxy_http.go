package nacosface

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/door"
	"github.com/edgecache/edgecache/registry"
)

// passed has the routes that Nacos answers, with the scope that each needs. A PUT of an
// MCP server is not among them: clients send back what they have read from the node, which
// lacks the secrets, and Nacos would lose these.
var passed = map[string]string{
	"POST /v1/ns/instance": door.Write, "PUT /v1/ns/instance": door.Write, "DELETE /v1/ns/instance": door.Write, "PUT /v1/ns/instance/beat": door.Write,
	"POST /v2/ns/instance": door.Write, "PUT /v2/ns/instance": door.Write, "DELETE /v2/ns/instance": door.Write, "PUT /v2/ns/instance/beat": door.Write,
	"POST /v3/client/ns/instance": door.Write, "DELETE /v3/client/ns/instance": door.Write,
	"POST /v3/admin/ai/mcp": door.Write, "DELETE /v3/admin/ai/mcp": door.Write,

	"GET /v1/cs/configs": door.Read, "POST /v1/cs/configs/listener": door.Read, "POST /v1/cs/configs": door.Write, "DELETE /v1/cs/configs": door.Write,
	"GET /v2/cs/config": door.Read, "POST /v2/cs/config": door.Write, "DELETE /v2/cs/config": door.Write,
	"GET /v3/client/cs/config": door.Read,
}

// ofConnection are the headers that concern one connection, or that each side writes itself.
var ofConnection = []string{
	"Accept-Encoding", "Connection", "Content-Length", "Date", "Expect", "Keep-Alive", "Proxy-Authorization", "Te", "Trailer", "Transfer-Encoding",
	"Upgrade", "X-Real-Ip",
}

// passHTTP lets Nacos answer a request over HTTP.
func (s *Server) passHTTP(w http.ResponseWriter, r *http.Request, path, scope string) error {
	asks, f := asked(r, scope), r.Form
	if scope == door.Write && !strings.HasSuffix(path, "/beat") && f.Get("heartBeat") != "true" {
		asks.Writes = wordsOf(r.Method, path, f.Get("namespaceId"), f.Get("tenant"), f.Get("groupName"), f.Get("group"), f.Get("serviceName"), f.Get("dataId"), f.Get("mcpName"))
	}
	c, err := s.admit(r.Context(), asks, secretOf(r))
	if err != nil {
		return err
	}
	status, err := c.relay(w, r, path)
	if err != nil {
		status, _ = s.explain(err)
	}
	c.Audit(status)
	return err
}

func (c *call) relay(w http.ResponseWriter, r *http.Request, path string) (status int, err error) {
	u, err := c.proxy()
	if err != nil {
		return 0, err
	}
	if err := c.checkRules(registeredByHTTP(r.Form, path)); err != nil {
		return 0, err
	}
	if n, _ := r.Body.Read(make([]byte, 1)); n > 0 {
		return 0, refuse(http.StatusUnsupportedMediaType, "parameters in the URL, or a POST or PUT of application/x-www-form-urlencoded, expected")
	}
	allowed, release, err := c.Hold()
	if err != nil {
		return 0, err
	}
	defer release()
	ctx, cancel := context.WithTimeout(c.ctx, longestAnswer)
	defer cancel()
	defer context.AfterFunc(allowed, cancel)()
	deadline := time.Now().Add(u.timeout)
	written := c.writeOfHTTP(r, path)
	if strings.Contains(path, "/ns/instance") {
		err = c.checkRegistration(registeredByHTTP(r.Form, path))
	} else {
		err = c.checkFilters(subject{kind: registry.KindMCP, namespace: r.Form.Get("namespaceId"), name: cmp.Or(written.name, r.Form.Get("mcpName"))})
	}
	if err != nil {
		return 0, err
	}
	header, query, form := c.outgoing(r)
	resp, err := u.send(ctx, r.Method, path+"?"+query.Encode(), header, form)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		c.invalidate(&written, deadline)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, mostMessage+1)) // whole, so that nobody takes half a configuration for one
	if err != nil || len(body) > mostMessage {
		return 0, errUnanswered
	}
	for _, name := range ofConnection {
		resp.Header.Del(name)
	}
	maps.Copy(w.Header(), resp.Header)
	w.WriteHeader(resp.StatusCode)
	_, _ = w.Write(body) // the client may be gone
	return resp.StatusCode, nil
}

// outgoing returns the parts of a request for Nacos, without the node's token.
func (c *call) outgoing(r *http.Request) (header http.Header, query, form url.Values) {
	header, query, form = r.Header.Clone(), r.URL.Query(), maps.Clone(r.PostForm)
	for _, name := range ofConnection {
		header.Del(name)
	}
	header.Set("X-Forwarded-For", c.ClientIP().String())
	if !c.server.door.Guarded() {
		return header, query, form
	}
	for _, part := range []map[string][]string{header, query, form} {
		for name, values := range part {
			if !isSecret(name) {
				continue
			}
			switch _, theirs, _ := strings.Cut(values[0], secretEnd); {
			case theirs == "":
				delete(part, name)
			case name == "Authorization":
				part[name] = []string{"Bearer " + theirs}
			default:
				part[name] = []string{theirs}
			}
		}
	}
	return header, query, form
}

// send sends a request to the first server that accepts a connection. It never sends
// one twice. After any failure, later requests begin with the next server.
func (u *Upstream) send(ctx context.Context, method, target string, header http.Header, form url.Values) (*http.Response, error) {
	first := u.first.Load()
	for i := uint32(1); ; i, first = i+1, first+1 {
		to := strings.TrimSuffix(u.Servers[first%uint32(len(u.Servers))].URL, "/")
		req, err := http.NewRequestWithContext(ctx, method, to+target, strings.NewReader(form.Encode()))
		if err != nil {
			return nil, refuse(http.StatusBadRequest, "the request cannot be passed on") // the error would quote its token
		}
		req.Header = header
		resp, err := u.web.RoundTrip(req)
		if err == nil {
			return resp, nil
		}
		u.first.CompareAndSwap(first, first+1)
		if op, ok := errors.AsType[*net.OpError](err); !ok || op.Op != "dial" {
			return nil, errUnanswered
		}
		if int(i) == len(u.Servers) {
			return nil, unreachable(err)
		}
	}
}
