package mirror

import (
	"context"
	"net/http"
	"strings"
	"sync"
)

// A Ticket belongs to one request of one client, and travels in the context of its
// lookup. If that lookup begins a fetch, the ticket brings the source the headers that
// the name lacks, and brings the client a response that nobody else may get.
type Ticket struct {
	name   string
	from   string // the provenance of the port that has let the client in
	header http.Header

	mu    sync.Mutex // protects the fields below
	taken bool
	resp  *http.Response
}

type ticketKey struct{}

// NewTicket returns a context for the lookup of a name, and its ticket. The ticket
// has copies of the headers of Options.Forward and, only for a private name, of the
// credentials. The caller must call [Ticket.Take] when the lookup has returned.
func (o *Options) NewTicket(ctx context.Context, name string, h Headers) (context.Context, *Ticket) {
	t := &Ticket{name: strings.Clone(name), from: o.Provenance}
	t.copy(h, o.Forward)
	if IsPrivate(name) {
		t.copy(h, credentialHeaders[:])
	}
	return context.WithValue(ctx, ticketKey{}, t), t
}

func (t *Ticket) copy(h Headers, names []string) {
	for _, name := range names {
		for _, line := range lines(h, name) {
			if t.header == nil {
				t.header = http.Header{}
			}
			t.header[name] = append(t.header[name], string(line))
		}
	}
}

// TicketOf returns the ticket in ctx if it is for this name, and otherwise nil.
//
// During a reload, a request that the old port has let in may reach the new source. Its
// client must not get what a new credential of the node fetches, nor must the client's
// credential go to another origin. So a ticket counts only for the same provenance.
func (o *Options) TicketOf(ctx context.Context, name string) *Ticket {
	if t, ok := ctx.Value(ticketKey{}).(*Ticket); ok && t.name == name && t.from == o.Provenance {
		return t
	}
	return nil
}

// Header returns the headers that a ticket brings, which nobody may change. The
// ticket may be nil.
func (t *Ticket) Header() http.Header {
	if t == nil {
		return nil
	}
	return t.header
}

// Give hands an open response to the ticket's client, in place of an earlier one. It
// closes the response if the ticket is nil, or if its client has left.
func (t *Ticket) Give(resp *http.Response) {
	if t != nil {
		t.mu.Lock()
		if !t.taken {
			resp, t.resp = t.resp, resp
		}
		t.mu.Unlock()
	}
	if resp != nil {
		resp.Body.Close()
	}
}

// Take ends the ticket, and returns the response that it was given, or nil. The caller
// must close its body. It is the origin's response to the name, and so ignores the
// client's conditions and ranges, and may be packed with gzip.
func (t *Ticket) Take() *http.Response {
	t.mu.Lock()
	defer t.mu.Unlock()
	resp := t.resp
	t.taken, t.resp = true, nil
	return resp
}
