package mirror_test

import (
	"io"
	"net/http"
	"reflect"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestATicketBringsACredentialOnlyForItsPrivateName(t *testing.T) {
	o, h := options(separate), headers("Authorization", "a", "X-Id", "1", "X-Other", "2")
	for name, want := range map[string]http.Header{"@a#": {"X-Id": {"1"}}, "a#@=0": {"X-Id": {"1"}, "Authorization": {"a"}, "X-Other": {"2"}}} {
		want.Set("Accept-Encoding", "identity")
		ctx, _ := o.NewTicket(t.Context(), name, h)
		if got := o.TicketOf(ctx, name).Header().Header(); !reflect.DeepEqual(got, want) {
			t.Errorf("the ticket for %s brings %v, want %v", name, got, want)
		}
		if o.TicketOf(ctx, "a#@=1") != nil {
			t.Errorf("the ticket for %s counts for another name", name)
		}
	}
}

func TestAnotherNodeBringsOnlyTheHeadersThatTheNameHasHashed(t *testing.T) {
	o, h := options(separate), fieldsOf("X-Version: 2|Accept: a|X-Id: 1|Accept-Encoding: br, gzip")
	name := string(o.AppendDigest(o.AppendName(nil, "/a", h), h))
	ctx, ticket := o.NewTicket(t.Context(), name, h)
	text := mirror.Relayed(ctx, name)
	brought := func(name, text string) mirror.Fields {
		return o.TicketOf(mirror.WithRelayed(t.Context(), name, text), name).Header()
	}
	if got := brought(name, text+"Authorization:a\nhost:b\nRange:c\n"); len(got) != 3 || !reflect.DeepEqual(got, ticket.Header()) {
		t.Errorf("%q brings %v, want %v", text, got, ticket.Header())
	}
	for _, other := range []string{"", "X-Id:1\n", "X-Version:3\n", text + "X-More:1\n", text + "X-Id:a\rb\n"} {
		if got := brought(name, other); got != nil {
			t.Errorf("%q brings %v", other, got)
		}
	}
	if got := brought("a#", text); got.Has("X-Version") {
		t.Errorf("the entry of all clients would be fetched with %v", got)
	}
	ctx, _ = o.NewTicket(t.Context(), "a#@=0", fieldsOf("Authorization: a"))
	if mirror.Relayed(ctx, "a#@=0") != "" || brought("a#@=0", "Authorization:a\n") != nil {
		t.Error("a credential travels")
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

func TestALeafGetsAnOwnResponseOnlyOfTheOriginAndCredentialThatItsPortKnows(t *testing.T) {
	ctx, _ := options(nil).NewTicket(t.Context(), "a#", headers())
	for want, parent := range map[bool]*mirror.Options{true: options(nil), false: options(func(o *mirror.Options) { o.TokenFile = "token" })} {
		var body closeCounter
		given := false
		above, handOver := mirror.WithRelayedFor(t.Context(), "a#", mirror.Relayed(ctx, "a#"), func(*http.Response) { given = true })
		parent.TicketOf(above, "a#").Give(&http.Response{Body: &body})
		if handOver(); given != want || (body.closed == 0) != want {
			t.Errorf("given: %t, want %t; closed %d times", given, want, body.closed)
		}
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
