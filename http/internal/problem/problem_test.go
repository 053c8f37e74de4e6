package problem_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

func TestWhatShapesTheHeadersStaysOutOfTheBody(t *testing.T) {
	var r fasthttp.Response
	problem.Forbidden.Because("not %q", "you").Challenging("insufficient_scope").Allowing("GET").RetryingAfter(1500 * time.Millisecond).Closing().Write(&r)
	const body = `{"type":"urn:edgecache:forbidden","title":"Not allowed","status":403,"detail":"not \"you\""}`
	if r.StatusCode() != 403 || string(r.Body()) != body {
		t.Errorf("%d %s, want 403 %s", r.StatusCode(), r.Body(), body)
	}
	for name, want := range map[string]string{
		"Content-Type": "application/problem+json", "Allow": "GET", "Retry-After": "2", "Connection": "close",
		"WWW-Authenticate": `Bearer realm="edgecache", error="insufficient_scope", error_description="not 'you'"`,
	} {
		if got := string(r.Header.Peek(name)); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

func TestOnlyKnownErrorsAreQuotedToTheClient(t *testing.T) {
	if p := problem.Of(fmt.Errorf("secret: %w", registry.ErrUnsynced)); p.Status != 503 || p.Word() != "unsynced" || !strings.Contains(p.Detail, "secret") {
		t.Errorf("a known error: %+v", p)
	}
	if p := problem.Of(errors.New("secret")); p.Status != 500 || strings.Contains(string(p.Append(nil)), "secret") {
		t.Errorf("an unknown error: %+v", p)
	}
}
