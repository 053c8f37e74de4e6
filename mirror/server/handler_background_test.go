package server_test

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
)

// A lingerer is a cacheable handler that goes on after its response.
type lingerer func(g guest)

func (work lingerer) Handle(ctx context.Context, c web.Call) (*web.Result, error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		work(guest{c, ctx})
	}()
	return &web.Result{Response: *text("page"), Cacheable: true, Done: done}, nil
}

func (lingerer) Kept() {}

func (lingerer) Unused(_, _ string) {}

func (work lingerer) on(c *config) {
	c.handlers = append(c.handlers, web.Named{Handler: work, Name: "lingerer", Version: versions.Add(1)})
}

func TestWorkAfterTheResponseOutlastsTheClientAndHoldsUpADrain(t *testing.T) {
	proceed := make(chan struct{})
	n := start(t, echoesPath, lingerer(func(g guest) {
		<-proceed
		_, _ = g.Fetch(g.ctx, &web.Request{Method: http.MethodPost, URL: "/count"})
	}).on)
	for range 2 {
		c := n.dial()
		if r := c.send(head("GET /x")).reply("GET"); r.body != "page" || !strings.HasSuffix(r.how(), "detail=background") {
			t.Error(r)
		}
		c.Close()
	}
	counted := make(chan int)
	go func() {
		n.Finish(t.Context())
		counted <- len(n.calls())
	}()
	testkit.Until(t, "the port is closed", func() bool {
		c, err := net.Dial("tcp", n.Addr())
		return err != nil || c.Close() != nil
	})
	if close(proceed); <-counted != 2 {
		t.Error("the drain has ended before the origin had both counts")
	}
}

func TestWorkAfterTheResponseEndsWithTheMirror(t *testing.T) {
	ended := make(chan struct{})
	n := start(t, echoesPath, lingerer(func(g guest) {
		<-g.ctx.Done()
		close(ended)
	}).on)
	n.expect(200, "GET /x")
	n.Server.Close()
	select {
	case <-ended:
	default:
		t.Error("the work goes on")
	}
}
