package mirror

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// ImpliesPurge reports whether a record says that the origin gives no content for its name, or
// not to everybody. An older copy must then not be served, even during an outage.
func ImpliesPurge(rec *registry.Record) bool { return refuses(rec) || redirects(rec) }

// An ImplicitPurge is what a record for which [ImpliesPurge] holds says about older ones. It has no header of the
// response, so it may be kept for long, and on disk.
type ImplicitPurge struct {
	Redirects bool `json:"redirects,omitempty"`
	Moved     bool `json:"moved,omitempty"` // see [Moved]
	SameFile  bool `json:"same_file,omitempty"`
	// HasAddress says that the address of the refused client is known, so that the responses of other addresses stay.
	// The disk has no address.
	HasAddress bool `json:"-"`
}

// ImplicitPurgeOf returns what a record says.
func ImplicitPurgeOf(rec *registry.Record) ImplicitPurge {
	sameFile, away := rec.Metadata.Get(awayKey)
	return ImplicitPurge{Redirects: redirects(rec), Moved: away && Status(rec) == 0, SameFile: sameFile == "true", HasAddress: true}
}

// Answer returns what the origin has said, as far as that matters for the responses to other requests of the same kind.
func (w ImplicitPurge) Answer() variant.Answer {
	switch {
	case w.Redirects:
		return variant.Redirected
	case w.Moved && w.SameFile:
		return variant.MovedFile
	case w.Moved:
		return variant.Moved
	}
	return variant.Refused
}

// AnswerOf returns what the origin has said with a record.
func AnswerOf(rec *registry.Record) variant.Answer {
	_, refused := rec.Metadata.Get(refusedKey)
	switch w := ImplicitPurgeOf(rec); {
	case Why(rec) == ReasonKeepStored:
		return variant.Suspect
	case w.Moved:
		return w.Answer()
	case !ImpliesPurge(rec):
		return variant.Content
	case Why(rec) == ReasonPrivate && !refused:
		return variant.Private
	default:
		return w.Answer()
	}
}

// AnswerWith returns what the origin has said with a status that has passed the cache.
func AnswerWith(status int) variant.Answer {
	switch {
	case status == http.StatusNotFound, status == http.StatusGone:
		return variant.Gone
	case IsRefusal(status):
		return variant.Refused
	case IsRedirect(status):
		return variant.Redirected
	}
	return variant.Content
}

// HeldOf describes a record, which may be nil, for [variant.Apply].
func HeldOf(rec *registry.Record, relation variant.Relation) variant.Held {
	held := variant.Held{Kind: KindOf(rec), Relation: relation}
	if rec != nil {
		_, fromStorage := rec.Metadata.Get(awayKey)
		held.FromStorage = fromStorage || namesContent(rec.Key.Name)
		held.Unserved = AudienceOf(rec) == ForRevalidation
	}
	return held
}

// MarkRedirected notes in the header for [Options.NewRecord] that the response has come from a storage host.
func MarkRedirected(header http.Header) { header[awayKey] = []string{"followed"} }

const refusedKey = ":refused"

// HitForPassOf is [HitForPass] for a response with this status.
func HitForPassOf(name string, why Reason, status int) *registry.Record {
	marker := HitForPass(name, why)
	if IsRefusal(status) { // it may be for one client, and the next one's content must be stored
		marker.Wishes.TTL = 0
	}
	if why == ReasonPrivate && (IsRefusal(status) || IsRedirect(status)) {
		marker.Metadata = registry.MetadataOf(map[string]string{whyKey: string(why), refusedKey: strconv.Itoa(status)})
	}
	return marker
}

// WasRedirect reports whether a record is a redirect, or the marker for one.
func WasRedirect(rec *registry.Record) bool {
	refused, _ := rec.Metadata.Get(refusedKey)
	return redirects(rec) || ImplicitPurgeOf(rec).Moved || strings.HasPrefix(refused, "3")
}

// Moved returns the marker for a temporary redirect to a host that the mirror does not ask. sameFile
// says that the redirect keeps the name of the file.
func Moved(name string, why Reason, sameFile bool) *registry.Record {
	marker := HitForPass(name, why)
	marker.Metadata = registry.MetadataOf(map[string]string{whyKey: string(why), awayKey: strconv.FormatBool(sameFile)})
	return marker
}

// Spares reports whether held, which has the name of a record, prevails over that. Both may be nil: if a
// suspect response were stored, it would outrank the older copy of a peer.
func Spares(rec, held *registry.Record) bool {
	if rec == nil || Status(rec) != 0 { // a response of the same name always replaces
		return false
	}
	return variant.Apply(AnswerOf(rec), HeldOf(held, variant.SameRequest)) == variant.Prevail
}

func refuses(rec *registry.Record) bool {
	return IsRefusal(Status(rec)) || Why(rec) == ReasonPrivate || Why(rec) == ReasonStatus
}

// IsRefusal reports whether a status says that there is no content, or not for this client.
func IsRefusal(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusGone, http.StatusUnavailableForLegalReasons:
		return true
	}
	return false
}

func redirects(rec *registry.Record) bool { return IsRedirect(Status(rec)) }

// IsRedirect reports whether a status sends the client on to Location.
func IsRedirect(status int) bool {
	switch status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return true
	}
	return false
}

// ImplicitPurgeScope returns what the implicit purge of a name covers. That is the URL with all its
// variants, if the name only chooses a format or a language. Another header may say who
// asks, as that of a tenant does, and then the implicit purge covers only the name. So does that of a HEAD.
func ImplicitPurgeScope(key registry.Key) registry.Selector {
	target, pairs, _ := strings.Cut(key.Name, "#")
	for pair := range strings.SplitSeq(pairs, "&") {
		if pair != "" && !strings.HasPrefix(pair, "Accept") {
			return registry.Selector{Key: key}
		}
	}
	return registry.Selector{Key: registry.Key{Registry: key.Registry}, Prefix: target + "#"}
}

// ImplicitPurgeScopeOf is [ImplicitPurgeScope] for the record that is ended, which may be nil. The record of one address
// goes alone, because the other addresses keep theirs.
func ImplicitPurgeScopeOf(key registry.Key, rec *registry.Record) registry.Selector {
	if IsAddressed(rec) {
		return registry.Selector{Key: key}
	}
	return ImplicitPurgeScope(key)
}

// Describe returns the headers of the request that has a name, for [Options.NamesOf] on a
// node with other settings. It takes those that the name hides from the ticket in ctx.
//
// The text is as that of [Relayed]. An empty line stands before the harmless headers.
func (o *Options) Describe(ctx context.Context, name string) string {
	r, err := o.ParseName(name)
	t := o.TicketOf(ctx, name)
	if err != nil || r.Private || slices.ContainsFunc(t.Fields(), func(f Field) bool { return !IsHeader(f) && !isCommand(f) }) { // a question may wait for long
		return ""
	}
	named, harmless := appendLine(nil, Field{Value: o.Provenance}), []byte("\n")
	for _, header := range o.Vary {
		if value := r.Header.Get(header); value != "" {
			named = appendLine(named, Field{Name: header, Value: value})
		}
	}
	if t != nil {
		for _, f := range t.fields {
			switch o.RoleOf(f) {
			case RoleHashed:
				named = appendLine(named, f)
			case RoleHarmless:
				if IsHeader(f) {
					harmless = appendLine(harmless, f)
				}
			}
		}
	}
	return string(named) + string(harmless)
}

// NamesOf returns this node's names for a request that another node has named and described:
// with the headers that are harmless there, and without them.
//
// There are none if the other node asks another origin or has another credential, or if a
// name would lack a header that the other one has. The origin may have refused only that.
func (o *Options) NamesOf(name, description string) (names []string) {
	for _, t := range o.described(name, description) {
		names = append(names, t.name)
	}
	return slices.Compact(names)
}

// WithVariants returns a description that also asks for the copies which the request would get in an
// outage.
func (n *Negotiation) WithVariants(description string) string {
	if n.ticket == nil || description == "" {
		return description
	}
	text := appendLine(nil, Field{Value: namingLine})
	if n.ticket.Target != "" {
		text = appendLine(text, Field{Value: n.ticket.Target})
	}
	return string(text) + description
}

// WithDescribed returns a context with a ticket for one of [Options.NamesOf], if the description
// is from [Negotiation.WithVariants]. Otherwise it returns ctx.
func (o *Options) WithDescribed(ctx context.Context, name, description string) context.Context {
	for _, t := range o.described(name, description) {
		if t.name == name && !t.former {
			return context.WithValue(ctx, ticketKey{}, t)
		}
	}
	return ctx
}

func (o *Options) described(name, description string) (tickets []*Ticket) {
	named, harmless, _ := strings.Cut(description, "\n\n")
	bare, whole := parseRelayed(name, named), parseRelayed(name, named+"\n"+harmless)
	if bare == nil || whole == nil || bare.from != o.Provenance || slices.ContainsFunc(bare.fields, o.leavesOut) {
		return nil
	}
	path, _, _ := strings.Cut(name, "#")
	for _, t := range []*Ticket{whole, bare} {
		t.name = string(o.AppendDigest(o.AppendName(nil, "/"+path, t.fields), t.fields))
		if registry.CheckName(t.name) == nil {
			tickets = append(tickets, t)
		}
	}
	return tickets
}

// OtherFormat returns the request's [Spelling] with the Accept and the method of a name, which a node with other
// settings may have made. differs is false if the request has both already.
func (n *Negotiation) OtherFormat(name string) (spelling string, differs bool) {
	theirs := shownIn(name)
	if n.ticket == nil || theirs.sameAccept(n.shown) && theirs.head == n.shown.head {
		return "", false
	}
	fields := slices.DeleteFunc(slices.Clone(n.ticket.fields), func(f Field) bool { return f.Name == "Accept" })
	fields = append(fields, Field{Name: "Accept", Value: theirs.accept()})
	other := n.naming.AppendName(nil, "/"+strings.TrimSuffix(n.shown.url, "#"), fields)
	if theirs.head {
		other = AppendHead(other)
	}
	return string(other), true
}

// leavesOut reports whether a shared name is the same with and without a header.
func (o *Options) leavesOut(f Field) bool {
	role := o.RoleOf(f)
	return role != RoleHashed && (role != RoleVary || f.Value == "")
}
