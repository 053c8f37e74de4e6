package mirror_test

import (
	"io"
	"net/http"
	"reflect"
	"testing"

	"github.com/edgecache/edgecache/internal/mirror"
)

func TestATicketBringsACredentialOnlyForItsPrivateName(t *testing.T) {
	o, h := options(separate), headers("Authorization", "a", "X-Id", "1", "X-Other", "2")
	for name, want := range map[string]http.Header{"@a#": {"X-Id": {"1"}}, "a#@=0": {"X-Id": {"1"}, "Authorization": {"a"}}} {
		ctx, _ := o.NewTicket(t.Context(), name, h)
		if got := o.TicketOf(ctx, name).Header(); !reflect.DeepEqual(got, want) {
			t.Errorf("the ticket for %s brings %v, want %v", name, got, want)
		}
		if o.TicketOf(ctx, "a#@=1") != nil {
			t.Errorf("the ticket for %s counts for another name", name)
		}
	}
}

func TestATicketFromBeforeAReloadGetsNothingThatANewCredentialFetches(t *testing.T) {
	ctx, _ := options(nil).NewTicket(t.Context(), "a#", headers())
	if options(func(o *mirror.Options) { o.TokenFile = "token" }).TicketOf(ctx, "a#") != nil {
		t.Error("the ticket of a client without a token counts for a source that has one")
	}
	if options(func(o *mirror.Options) { o.Strict = true }).TicketOf(ctx, "a#") == nil {
		t.Error("the ticket does not outlast a reload that keeps the origin and the credential")
	}
}

type closeCounter struct {
	io.Reader
	closed int
}

func (c *closeCounter) Close() error { c.closed++; return nil }

func TestAResponseThatNobodyTakesIsClosed(t *testing.T) {
	var unasked, replaced, taken, late closeCounter
	options(nil).TicketOf(t.Context(), "a#").Give(&http.Response{Body: &unasked})
	_, ticket := options(nil).NewTicket(t.Context(), "a#", headers())
	ticket.Give(&http.Response{Body: &replaced})
	ticket.Give(&http.Response{Body: &taken})
	if ticket.Take().Body != &taken {
		t.Error("the ticket does not have the last response")
	}
	ticket.Give(&http.Response{Body: &late})
	if got := [...]int{unasked.closed, replaced.closed, taken.closed, late.closed}; got != [...]int{1, 1, 0, 1} || ticket.Take() != nil {
		t.Errorf("closed: %v", got)
	}
}
