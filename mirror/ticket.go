package mirror

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror/variant"
)

// A Ticket belongs to one request of one client, and travels in the context of its
// lookup. If that lookup begins a fetch, the ticket brings the source the headers that
// the name lacks, and brings the client what nobody else may get.
type Ticket struct {
	// These may be set until the lookup begins.
	Purpose Purpose  // it stays on this node
	Visit   Visit    // so does this
	Implied *Implied // and this; nil: the origin must be asked
	Target  string   // the client's, if the name has another: [Abbreviated], without its ns, or by digest

	name    string
	from    string // the provenance of the port that has let the client in
	fields  Fields
	options *Options       // by which the request has its name; nil if it is relayed
	former  bool           // see [Options.Former]
	checked bool           // it was relayed, and [Options.TicketOf] has checked it
	relayed bool           // fields may have more than the name allows, because another node has sent them
	bare    bool           // the harmless headers among fields do not count
	back    *privateResult // nil: nothing gets back to the client
}

// A Visit says what a read of a web site may get in an outage beyond the responses that fit it, and what it may not.
type Visit struct {
	variant.Request
	TakesStrangers bool // the stranger's copy of its URL may answer it
}

// A privateResult holds what a fetch has brought until the client takes it.
type privateResult struct {
	mu    sync.Mutex // protects the fields below
	taken bool
	own   Own
}

// A Purpose says why a port makes a lookup.
type Purpose uint8

// These are the purposes.
const (
	ToAnswer         Purpose = iota
	ToFallBack               // the origin has failed a request that passed, so a copy is wanted, and no further try
	ToFallBackIfDown         // as ToFallBack, but nothing is wanted unless the origin has failed or kept a client waiting since its last answer
	ToPrefetch               // a fetch is to begin unless one is under way, and nobody waits for it
	ToLook                   // only a fresh response of this node is wanted, under any name that fits
)

// PurposeOf returns the purpose of the ticket in ctx.
func PurposeOf(ctx context.Context, name string) Purpose {
	if t := TicketIn(ctx, name); t != nil {
		return t.Purpose
	}
	return ToAnswer
}

// VisitOf returns the visit of the ticket in ctx.
func VisitOf(ctx context.Context, name string) Visit {
	if t := TicketIn(ctx, name); t != nil {
		return t.Visit
	}
	return Visit{}
}

// Own is what a fetch has brought for the client that began it, and for no other.
type Own struct {
	// Response is nil unless it was not stored. The caller of [Ticket.Take] must close its
	// body. It ignores the client's conditions and ranges.
	Response *http.Response
	// Exchange has the headers that describe this exchange, see [IsPerExchange].
	Exchange Fields
	// Status is what the origin has answered, or 0 if this node has not asked it for this client.
	Status int
}

type ticketKey struct{}

// A ticketContext holds a new ticket and its result, so that all three take one allocation.
type ticketContext struct {
	context.Context
	ticket Ticket
	back   privateResult
}

func (c *ticketContext) Value(key any) any {
	if key == (ticketKey{}) {
		return &c.ticket
	}
	return c.Context.Value(key)
}

// NewTicket returns a context for the lookup of a name, and its ticket. The ticket has
// copies of the harmless headers, and of those that the name shows or has hashed. The caller must
// call [Ticket.Take] when the lookup has returned.
func (o *Options) NewTicket(ctx context.Context, name string, h Fields) (context.Context, *Ticket) {
	brought := append(make(Fields, 0, usualFields), Field{Name: "Accept-Encoding", Value: "identity"})
	if h.AcceptsGzip() {
		brought[0].Value = "gzip"
	}
	brings := [...]bool{RoleHarmless: true, RoleVary: true, RoleHashed: HasHeaders(name) || IsPrivate(name), RoleCredential: IsPrivate(name), RoleHandled: false}
	for _, f := range h {
		if brings[o.RoleOf(f)] {
			brought = append(brought, f)
		}
	}
	c := &ticketContext{Context: ctx}
	c.ticket = Ticket{name: strings.Clone(name), from: o.Provenance, options: o, former: o.Former, fields: slices.Clip(brought.Clone()), back: &c.back}
	return c, &c.ticket
}

// Name returns the name that the ticket is for. It aliases no buffer of the caller.
func (t *Ticket) Name() string { return t.name }

// WithTicketOfName returns a context with the ticket of a client that sends only the headers which a
// name shows. ok is false if no such client has this name.
func (o *Options) WithTicketOfName(ctx context.Context, name string) (_ context.Context, ok bool) {
	r, err := o.ParseName(name)
	if err != nil || NeedsTicket(name) {
		return ctx, false
	}
	var fields Fields
	for _, header := range o.Vary {
		if value := r.Header.Get(header); value != "" {
			fields = append(fields, Field{Name: header, Value: value})
		}
	}
	ctx, t := o.NewTicket(ctx, name, fields)
	t.back = nil
	return ctx, true
}

// TicketIn returns the ticket in ctx if it is for this name, and otherwise nil. A fetch needs [Options.TicketOf].
func TicketIn(ctx context.Context, name string) *Ticket {
	if t, ok := ctx.Value(ticketKey{}).(*Ticket); ok && t.name == name {
		return t
	}
	return nil
}

// HasTicket reports whether a context has a ticket for this name.
func HasTicket(ctx context.Context, name string) bool { return TicketIn(ctx, name) != nil }

// TicketOf returns the ticket in ctx if it is for this name, and otherwise nil.
//
// During a reload, a request that the old port has let in may reach the new source. Its
// client must not get what a new credential of the node fetches, nor must the client's
// credential go to another origin. So a ticket counts only for the same provenance. That
// of another node may fetch with any, but then brings its client nothing.
//
// Another node can send no more than a client could, and its headers must be those that
// the name has hashed. For a name with a credential, see [Options.Proves].
func (o *Options) TicketOf(ctx context.Context, name string) *Ticket {
	t := TicketIn(ctx, name)
	switch {
	case t == nil || !t.relayed && t.from == o.Provenance:
		return t
	case !t.relayed || IsLocal(name):
		return nil
	case t.former:
		o = o.formerly()
	}
	fields := slices.Clone(t.fields)
	if t.bare {
		fields = o.withoutHarmless(fields)
	}
	_, checked := o.NewTicket(ctx, name, fields)
	if HasHeaders(name) && !o.hashes(name, checked.fields) || !checked.fields.hasKeysOf(name) {
		return nil
	}
	checked.Target, checked.Implied, checked.checked = t.Target, t.Implied, true
	if checked.back = t.back; t.from != o.Provenance {
		checked.back = nil
	}
	return checked
}

// Relayed returns the headers of the ticket in ctx for another member, or "" if there is no such
// ticket. A member never fetches with the credential of another one's client, so it gets none.
func Relayed(ctx context.Context, name string) string {
	t := TicketIn(ctx, name)
	if t == nil || IsLocal(name) {
		return ""
	}
	if !IsPrivate(name) {
		return t.text(t.fields)
	}
	return t.text(slices.DeleteFunc(slices.Clone(t.fields), func(f Field) bool {
		_, f = MarkOf(f)
		return IsCredential(f.Name) || outbound.IsSecretName(f.Name) || t.fields.Marked(MarkMoved, f.Name)
	}))
}

// RelayedToParent is [Relayed] with the credential, because a leaf's parent makes its fetches.
func RelayedToParent(ctx context.Context, name string) string {
	t := TicketIn(ctx, name)
	if t == nil || IsLocal(name) {
		return ""
	}
	return t.text(t.fields)
}

func (t *Ticket) text(fields Fields) string {
	var text []byte
	if !t.former {
		text = appendLine(text, Field{Value: namingLine})
	}
	if t.Target != "" {
		text = appendLine(text, Field{Value: t.Target})
	}
	for _, f := range fields {
		if !IsHeader(f) {
			text = appendLine(text, f)
		}
	}
	text = appendLine(text, Field{Value: t.from})
	for _, f := range fields {
		if IsHeader(f) {
			text = appendLine(text, f)
		}
	}
	return string(text)
}

// WithRelayed returns a context with a ticket for what [Relayed] has returned on another node.
func WithRelayed(ctx context.Context, name, text string) context.Context {
	ctx, _ = WithRelayedFor(ctx, name, text, nil)
	return ctx
}

// WithRelayedFor is [WithRelayed] for a node that can take its client's own response, as a leaf
// can. The caller must call handOver when the lookup has returned. That calls give, if the fetch
// has brought such a response. give may be nil.
func WithRelayedFor(ctx context.Context, name, text string, give func(*http.Response)) (_ context.Context, handOver func()) {
	t := parseRelayed(name, text)
	if t == nil {
		return ctx, func() {}
	}
	if give != nil {
		t.back = new(privateResult)
	}
	return context.WithValue(ctx, ticketKey{}, t), func() {
		if resp := t.Take(); resp != nil {
			give(resp)
		}
	}
}

// namingLine says that a ticket's name is not a former one. Without it, the receiver asks for the name that release 0.4 has stored.
const namingLine = "naming=2"

// parseRelayed returns nil if the text is empty or invalid. The last line without a name has the provenance.
func parseRelayed(name, text string) *Ticket {
	if text == "" {
		return nil
	}
	t := &Ticket{name: name, relayed: true, former: true}
	for line := range strings.Lines(text) {
		header, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ":")
		switch other, text, _ := strings.Cut(value, ":"); {
		case header == "" && value == namingLine:
			t.former = false
		case header == "" && slices.Contains([]string{contentField, directiveField, ttlField}, ":"+other):
			t.fields = append(t.fields, Field{Name: ":" + other, Value: text})
		case header == "" && CheckTarget(value) == nil:
			t.Target = value
		case header == "":
			t.from = value
		case httpguts.ValidHeaderFieldName(header) && httpguts.ValidHeaderFieldValue(value):
			t.fields = append(t.fields, Field{Name: http.CanonicalHeaderKey(header), Value: value})
		default:
			return nil
		}
	}
	return t
}

// Recipient returns [Ticket.Give] of the ticket in ctx, or nil if there is none for this name.
func Recipient(ctx context.Context, name string) func(*http.Response) {
	if t := TicketIn(ctx, name); t != nil {
		return t.Give
	}
	return nil
}

// WithoutHarmless returns a copy of base for asking again what the ticket in ctx has asked, but
// for no client and without the harmless headers. ok is false if the ticket brings no header.
func WithoutHarmless(base, ctx context.Context, name string) (_ context.Context, ok bool) {
	t := TicketIn(ctx, name)
	if t == nil || !slices.ContainsFunc(t.fields, func(f Field) bool { return f.Name != "Accept-Encoding" && f.Name != "Accept" }) {
		return base, false
	}
	isStrangers := t.fields.AreStrangers() // its headers are nobody's, so only another's refusal is in doubt
	again := &Ticket{name: t.name, fields: t.fields, Target: t.Target, former: t.former, relayed: true, bare: !isStrangers}
	return context.WithValue(base, ticketKey{}, again), !isStrangers || t.fields.Command().Task == TaskRefused
}

// Answered reports whether the origin has sent the head of a response for the ticket, which may be nil.
func (t *Ticket) Answered() bool {
	if t == nil || t.back == nil {
		return false
	}
	t.back.mu.Lock()
	defer t.back.mu.Unlock()
	return t.back.own.Status != 0
}

// Naming returns o, or their former version if the ticket needs that. The ticket may be nil.
func (t *Ticket) Naming(o *Options) *Options {
	if t != nil && t.former {
		return o.formerly()
	}
	return o
}

// Fields returns the headers of the request, which nobody may change. The ticket may be nil.
func (t *Ticket) Fields() Fields {
	if t == nil {
		return nil
	}
	return t.fields
}

// Header returns a copy of the headers that a ticket brings and the name does not show, in their canonical
// spelling. It has room for those that a fetch adds. The ticket may be nil.
func (t *Ticket) Header() Fields {
	if t == nil {
		return nil
	}
	h := make(Fields, 0, len(t.fields)+3)
	for _, f := range t.fields {
		if IsHeader(f) {
			h = append(h, Field{Name: f.Name, Value: f.Value})
		}
	}
	h.SetAll(t.options.MarkedHeader(t.fields))
	return slices.DeleteFunc(h, func(f Field) bool { return slices.Contains(t.options.Vary, f.Name) })
}

// Note keeps the status of a response, and those headers that describe its exchange. The ticket may be nil.
func (t *Ticket) Note(resp *http.Response) {
	if t == nil || t.back == nil {
		return
	}
	exchange := Fields{}
	for name, lines := range resp.Header {
		if !IsPerExchange(name) {
			continue
		}
		for _, line := range lines {
			exchange = append(exchange, Field{Name: name, Value: line})
		}
	}
	exchange.Sort()
	t.back.mu.Lock()
	defer t.back.mu.Unlock()
	t.back.own.Exchange, t.back.own.Status = exchange, resp.StatusCode
}

// Give hands an open response to the ticket's client, in place of an earlier one. It
// closes the response if the ticket is nil, or if its client has left.
func (t *Ticket) Give(resp *http.Response) {
	if t != nil && t.back != nil {
		p := t.back
		p.mu.Lock()
		if !p.taken {
			resp, p.own.Response = p.own.Response, resp
		}
		p.mu.Unlock()
	}
	if resp != nil {
		resp.Body.Close()
	}
}

// Take ends the ticket, and returns the response that it was given, or nil. See [Own].
func (t *Ticket) Take() *http.Response { return t.TakeAll().Response }

// TakeAll is [Ticket.Take], and also returns the rest of what the fetch has brought.
func (t *Ticket) TakeAll() Own {
	p := t.back
	if p == nil {
		return Own{}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.own
	p.taken, p.own = true, Own{}
	return own
}
