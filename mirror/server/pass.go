package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// pass sends a request that changes nothing to the origin, and stores nothing.
func (c *conn) pass(why mirror.Reason) error {
	c.server.batch.Yield()
	c.counted.Reason = string(why)
	allowed, release, err := c.hold()
	if err != nil {
		return err
	}
	defer release()
	defer c.endUpload()
	if err := c.beginUpload(); err != nil {
		return err
	}
	resp, err := c.forward(allowed, c.passed())
	if err != nil {
		return c.unanswered(err, "")
	}
	defer resp.Body().Close()
	c.countPass(why, resp)
	if status := bypassed(why); resp.StatusCode == http.StatusSwitchingProtocols {
		c.tunnel(allowed, resp, status)
	} else {
		c.relay(resp, status)
	}
	return nil
}

// bypassed does not allocate for the pages of users.
func bypassed(why mirror.Reason) string {
	const status = "edgecache; fwd=bypass; detail="
	if why == reasonCredentials {
		return status + string(reasonCredentials)
	}
	return status + string(why)
}

// beginUpload makes the body readable, if there is one. The caller must call endUpload.
func (c *conn) beginUpload() error {
	r, most := &c.request, int64(c.setup.MaxUpload)
	if r.length > most {
		return tooLarge(most)
	}
	if r.length == 0 || c.upload != nil {
		return nil
	}
	if c.upload = newUpload(c, most); !r.old && r.lists("Expect", "100-continue") {
		c.out = append(c.out[:0], "HTTP/1.1 100 Continue\r\n\r\n"...)
		c.send(nil)
	}
	return nil
}

func (c *conn) endUpload() {
	if c.content = nil; c.upload != nil {
		c.upload.detach()
	}
}

func (c *conn) forward(ctx context.Context, r mirror.Passed) (*outbound.Reply, error) {
	c.setup.shared.Pace(ctx, c.guest.ClientIP(), !c.request.reads() && !c.queries())
	return c.sendToOrigin(ctx, r)
}

// sendToOrigin also reports the result, unless the client or a second host has caused it.
func (c *conn) sendToOrigin(ctx context.Context, r mirror.Passed) (*outbound.Reply, error) {
	resp, err := c.setup.passRanged(ctx, r, c.relinking.withheld)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return nil, errors.Join(err, context.Canceled)
	}
	_, notSent := errors.AsType[mirror.NotSentError](err)
	uploadFailed := c.upload != nil && c.upload.failure.Load() != nil
	ofSecondHost := errors.Is(err, mirror.ErrSecondHost) || c.setup.hosts.Serve(r.Target)
	switch path, _, _ := strings.Cut(r.Target, "?"); {
	case notSent, uploadFailed, ofSecondHost:
	case err != nil:
		c.setup.shared.Report(ctx, path, nil, err)
	default:
		c.setup.shared.ReportStatus(path, resp.StatusCode)
		c.heedRevocation(resp)
	}
	return resp, err
}

// passed returns the request for the origin. That gets copies of everything, because the
// transport may still use them when the connection has gone on to another request.
func (c *conn) passed() mirror.Passed {
	r := &c.request
	whole := mirror.Passed{Method: http.MethodGet, Target: strings.Clone(r.target), Fields: r.fields.Clone(),
		Client: c.guest.ClientIP().String(), Token: c.guest.ClientToken(), Length: r.length, WebSocket: r.opensWebSocket(), Reads: c.queries()}
	if r.method != whole.Method {
		whole.Method = strings.Clone(r.method)
	}
	if c.upload != nil {
		whole.Body = c.upload
	}
	if c.content != nil {
		whole.Body = io.MultiReader(bytes.NewReader(c.content), c.upload)
	}
	return whole
}

// unanswered returns the answer to a request that the origin has not answered. It does not
// quote err, which may name what the client must not know. more continues the sentence.
func (c *conn) unanswered(err error, more string) *refusal {
	if c.upload != nil {
		if why := c.upload.failure.Load(); why != nil {
			return why
		}
	}
	if c.server.base.Err() != nil {
		return refuse(http.StatusServiceUnavailable, "the mirror %s has stopped before its origin answered%s", c.server.name, more)
	}
	if deny, ok := errors.AsType[*registry.Deny](err); ok {
		why := c.server.explain(deny)
		why.outcome = traffic.Denied
		return why
	}
	if why := whyNotSent(err); why != "" {
		return refuse(http.StatusBadGateway, "%s", why)
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, registry.ErrRegistryTimeout) {
		return refuse(http.StatusGatewayTimeout, "mirror %q got no answer from its origin in time%s; `edgecache doctor` checks the origin", c.server.name, more)
	}
	if errors.Is(err, context.Canceled) {
		why := refuse(http.StatusBadGateway, "mirror %q no longer waits for its origin%s; the client has closed its side of the connection, or its token has changed", c.server.name, more)
		why.outcome = traffic.Aborted
		return why
	}
	return refuse(http.StatusBadGateway, "mirror %q got no answer from its origin%s; `edgecache doctor` checks the origin", c.server.name, more)
}

// whyNotSent returns the [mirror.NotSentError] of a request or of a lookup's fetch, or "".
func whyNotSent(err error) mirror.NotSentError {
	why, found := errors.AsType[mirror.NotSentError](err)
	if failed, ok := errors.AsType[*registry.LookupError](err); !found && ok && len(failed.Registries) > 0 {
		why, _ = errors.AsType[mirror.NotSentError](failed.Registries[0].Err)
	}
	return why
}

// relay answers as the origin did.
func (c *conn) relay(resp *outbound.Reply, cacheStatus string) {
	c.heedStatus(resp.StatusCode, true)
	c.relayHeeded(resp, cacheStatus)
}

// relayHeeded is relay after [conn.heedStatus].
func (c *conn) relayHeeded(resp *outbound.Reply, cacheStatus string) {
	var sum *bodySum
	if c.setup.Website {
		if c.relayed == nil {
			c.relayed = http.Header{}
		}
		resp.CopyHeader(c.relayed) // the stranger compares what the origin has sent, before any edit
		defer clear(c.relayed)
		head := &http.Response{StatusCode: resp.StatusCode, ContentLength: resp.ContentLength, Header: c.relayed}
		if v, ok := c.viewOf(head); ok {
			sum = v.body
			defer c.noteView(&v, head)
		}
	}
	c.endless.Store(isEventStream(resp))
	defer c.endless.Store(false)
	c.beginRelayed(resp, cacheStatus)
	switch body, arrived := outbound.Arrived(resp.Body()); {
	case arrived:
		if c.server.batch.Yield(); sum != nil {
			_, _ = sum.Write(body) // it does not fail
		}
		c.finish(body)
	case sum != nil:
		c.stream(io.TeeReader(resp.Body(), sum), resp.ContentLength)
	default:
		c.stream(resp.Body(), resp.ContentLength)
	}
}

func isEventStream(h interface{ Get(name string) string }) bool {
	return strings.HasPrefix(h.Get("Content-Type"), "text/event-stream")
}

func (c *conn) beginRelayed(resp *outbound.Reply, cacheStatus string) {
	c.editHeader(resp)
	c.relinking.keepBytesUnlessIndex(resp)
	c.begin(resp.StatusCode)
	c.out = resp.AppendHeader(c.out)
	c.line("Cache-Status", cacheStatus)
}

// editHeader changes the header of a reply as the configuration says.
func (c *conn) editHeader(resp *outbound.Reply) {
	if c.setup.own { // with the session of the node's credential, a client would have all of its rights
		resp.Del("Set-Cookie")
	}
	if len(c.request.withheldCookies) > 0 && resp.Get("Set-Cookie") != "" {
		h := resp.Response().Header
		h["Set-Cookie"] = slices.DeleteFunc(slices.Clone(h["Set-Cookie"]), c.request.wouldLoseCookie) // the stranger still reads the origin's
	}
	if rule := c.setup.Rule(c.request.target); rule.ChangesResponses() {
		h := resp.Response().Header
		rule.DropSetCookies(h)
		maps.Copy(h, rule.ReplaceHeaders(h))
	}
}

// fails is [mirror.Fails] for a reply.
func fails(resp *outbound.Reply) bool {
	return resp.StatusCode >= http.StatusBadRequest && mirror.Fails(resp.Response())
}
