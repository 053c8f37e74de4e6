package mirror

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A Negotiation finds the stored responses of a URL that fit one request, for [variant.Select].
// They may differ from it in Accept and in gzip, in how release 0.4 has spelled their names, and for a HEAD in the method. They
// never differ in a header that the name has hashed, nor in a credential or the signer of a token.
type Negotiation struct {
	name   string
	shown  shown
	urls   []string
	ownURL [1]string // the array of urls, unless there is a second
	ticket *Ticket   // nil: nothing is known of the request but its name, so no other name fits
	naming *Options  // those of the ticket
	hides  bool      // the name, or its former one, has a digest of headers or of a credential
	named  Fields    // only then: those of the ticket that may have a part in either

	anyAgent  bool   // see [Negotiation.TakesOtherAgents]
	strangers string // the name of the stranger's copy if that may answer too, or ""

	anySelection, anyMethod, anyFormat bool // see [Negotiation.FitOfSibling]
}

// usualNaming is room for the headers that have a part in a name.
const usualNaming = 6

// A shown is what a [Spelling] says.
type shown struct {
	url    string   // with its #
	ranges string   // of Accept, as the name has escaped them
	others string   // the pairs of the other headers in Options.Vary
	keys   []string // see [appendTokenKeys]
	head   bool     // see [AppendHead]
}

func shownIn(name string) (s shown) {
	path, pairs, ok := strings.Cut(Spelling(name), "#")
	if ok {
		s.url = name[:len(path)+len("#")]
	} else {
		s.url = path + "#"
	}
	for pair := range strings.SplitSeq(pairs, "&") {
		if text, ok := strings.CutPrefix(pair, "Accept="); ok {
			s.ranges = text
		} else if keys, ok := strings.CutPrefix(pair, signedKey+"="); ok {
			s.keys = append(s.keys, keys)
		} else if pair == headPair {
			s.head = true
		} else if pair != plainPair && pair != "" {
			s.others += "&" + pair
		}
	}
	return s
}

func (s shown) accept() string {
	accept, _ := url.PathUnescape(s.ranges) // AppendName has escaped it
	return accept
}

func (s shown) sameAccept(other shown) bool {
	return s.ranges == other.ranges || SameAccept([]string{cmp.Or(s.accept(), "*/*")}, []string{cmp.Or(other.accept(), "*/*")})
}

// Negotiate returns the negotiation for the request whose ticket is in ctx. o are the options for a
// ticket from another node. The cache of a leaf has none, and so tries the defaults for its own leaves.
func Negotiate(ctx context.Context, name string, o *Options) *Negotiation {
	n := &Negotiation{name: name, shown: shownIn(name), ticket: TicketIn(ctx, name)}
	if t := n.ticket; t != nil && t.relayed {
		n.ticket = cmp.Or(o, &Options{Vary: Defaults().Vary, Provenance: t.from}).TicketOf(ctx, name)
	}
	if n.ownURL[0], n.urls = n.shown.url, n.ownURL[:]; n.ticket == nil {
		return n
	}
	n.naming = n.ticket.options
	switch fields := n.ticket.fields; {
	case slices.ContainsFunc(fields, isNewlyHarmless):
		n.hides, n.named = true, fields
	case IsPrivate(name) || n.naming.First(RoleHashed, fields) != "":
		n.hides, n.named = true, n.naming.AppendNaming(make(Fields, 0, usualNaming), fields)
	}
	n.anyAgent = n.naming.ContentOfName(name) == ContentIndex
	if rest, ns := CutNamespace(n.ticket.Target); ns != "" && rest+"#" == "/"+n.shown.url {
		n.urls = append(n.urls, n.ticket.Target[1:]+"#")
	} else if HasSecret(n.ticket.Target) && Abbreviated(n.ticket.Target)+"#" == "/"+n.shown.url { // as releases up to 0.8 have stored it
		n.urls = append(n.urls, n.ticket.Target[1:]+"#")
	}
	return n
}

// AddStrangers lets the stranger's copy fit, if the ticket's [Visit] takes that. It returns its name, and a copy
// of base in which other nodes can be asked for it.
func (n *Negotiation) AddStrangers(base context.Context) (ctx context.Context, name string, ok bool) {
	if n.ticket != nil && n.ticket.Visit.TakesStrangers {
		ctx, n.strangers, ok = n.Strangers(base, Command{Task: TaskCopy})
	}
	return ctx, n.strangers, ok
}

// OnlyCopy returns a copy of base in which a leaf's parent answers the request only with a stored response.
func (n *Negotiation) OnlyCopy(base context.Context) context.Context {
	t := *n.ticket
	t.fields, t.back = append(slices.Clone(t.fields), Command{Task: TaskCopy}.Field()), nil
	return context.WithValue(base, ticketKey{}, &t)
}

// TraitsOf returns those of a response that matter to the request.
func (n *Negotiation) TraitsOf(rec *registry.Record) variant.Traits {
	if n.ticket == nil || n.ticket.Visit == (Visit{}) {
		return variant.Traits{Kind: KindOf(rec)}
	}
	return TraitsOf(rec, n.naming.Head(rec))
}

// TakesOtherAgents reports whether an outage may serve a response that varies by User-Agent alone to any client.
// That holds for an index of packages, whose clients put their versions, their commands and even $CI into that header.
func (n *Negotiation) TakesOtherAgents() bool { return n.anyAgent }

// URLs returns the prefixes of all names that may fit. The last is that of the former name.
func (n *Negotiation) URLs() []string { return n.urls }

// Visit looks up the names that the request would have with the [Spelling] of a name of its URL.
// lookUp returns the record of a name, or nil. That may lead on to the name of a [Selection].
func (n *Negotiation) Visit(spelling string, lookUp func(name string) *registry.Record) {
	if n.ticket == nil {
		return
	}
	o := n.naming
	name, former := spelling, spelling
	if n.hides {
		name, former = n.complete(o, []byte(spelling)), n.complete(o.formerly(), []byte(spelling))
	}
	var unkeyed []string
	if rec := lookUp(name); rec != nil && Status(rec) != 0 {
		unkeyed = o.Head(rec).Unkeyed
	} else if !o.Website && o.AddressesIn(n.ticket.fields) != nil { // the first address may have lost its response
		unkeyed = o.SelectedBy(nil, ForAddress)
	}
	if len(unkeyed) > 0 {
		lookUp(n.complete(o, AppendSelection([]byte(spelling), SelectionOf(unkeyed, n.ticket.fields))))
	}
	if former != name {
		lookUp(former)
	}
}

// complete appends what the request's name has of the headers that it does not show.
func (n *Negotiation) complete(o *Options, name []byte) string {
	if !n.hides {
		return string(name)
	}
	fields := append(make(Fields, 0, usualNaming), n.named...) // the digest sorts them, and several goroutines may search
	switch {
	case !IsPrivate(n.name):
		return string(o.AppendDigest(name, fields))
	case !IsLocal(n.name): // a peer's ticket lacks the credential
		return string(appendSeparator(name)) + commonKey + "=" + n.name[commonDigestAt(n.name):]
	case o.Signer == nil:
		return n.name
	}
	return string(o.Signer.Append(name, o, fields))
}

// SelectedName returns the name under which its own requests look for a record that has had the name of this request,
// or "" if that is unknown.
func (n *Negotiation) SelectedName(rec *registry.Record) string {
	if n.ticket == nil || n.naming.Former {
		return ""
	}
	o := n.naming
	return n.complete(o, AppendSelection([]byte(Spelling(n.name)), o.Head(rec).Selection))
}

// FormerName returns the name under which release 0.4 has stored the response.
func (n *Negotiation) FormerName() string {
	if n.ticket == nil {
		return n.name
	}
	o := n.naming.formerly()
	name := o.AppendName(make([]byte, 0, 512), "/"+strings.TrimSuffix(n.urls[len(n.urls)-1], "#"), n.ticket.fields)
	if IsPlain(n.name) {
		name = AppendPlain(name)
	}
	return n.complete(o, name)
}

// MayHit reports whether a fresh response of another name could spare a client the fetch. A former name counts only for one of this node.
func (n *Negotiation) MayHit() bool {
	return n.ticket != nil && (n.naming.GoesByVary() || n.shown.head || !n.ticket.checked && n.FormerName() != n.name)
}

// Fit judges a record of any name.
func (n *Negotiation) Fit(rec *registry.Record) variant.Fit {
	if n.ticket == nil {
		if rec.Key.Name == n.name && Status(rec) != 0 {
			return variant.FitExactly
		}
		return variant.FitNone
	}
	if rec.Key.Name == n.strangers {
		return n.naming.FitOfStrangers(n.ticket.fields, rec)
	}
	o, h, theirs := n.naming, n.headOf(rec), shownIn(rec.Key.Name)
	switch sameAccept := theirs.sameAccept(n.shown); {
	case h == nil || !slices.Contains(n.urls, theirs.url) || theirs.others != n.shown.others, !slices.EqualFunc(theirs.keys, n.shown.keys, shareKey):
		return variant.FitNone
	case theirs.head && !n.shown.head && !n.anyMethod:
		return variant.FitNone
	case !sameAccept && !n.anyFormat && (o.Strict || IsLocal(n.name) || !n.accepts(h, theirs)):
		return variant.FitNone
	case !n.anySelection && !h.Selected(n.ticket.fields): // it is another agent's
		return variant.FitInOutage
	case sameAccept:
		return variant.FitExactly
	case o.GoesByVary() && !h.VariesBy("Accept"):
		return variant.FitByVary
	}
	return variant.FitInOutage
}

// FitOfSibling is Fit for an implicit purge, which also concerns the other languages and methods of a URL, but no other host or tenant.
// Without a stranger it concerns all formats, since nobody can ask whether the origin only lacks one.
func (n *Negotiation) FitOfSibling(rec *registry.Record) variant.Fit {
	wide := *n
	wide.anySelection, wide.anyMethod = !n.IsForOtherTenant(rec), true
	wide.anyFormat = !n.HasStranger()
	return wide.Fit(rec)
}

// headOf returns the head of a response that was made for the request's other headers, or nil.
func (n *Negotiation) headOf(rec *registry.Record) *Head {
	for _, o := range [...]*Options{n.naming, n.naming.formerly()} {
		h, spelling := o.Head(rec), []byte(Spelling(rec.Key.Name))
		named := rec.Key.Name == n.name && o == n.naming || rec.Key.Name == n.complete(o, spelling)
		if !named && rec.Key.Name != n.complete(o, AppendSelection(spelling, h.Selection)) {
			continue
		}
		forAnyAgent := n.anyAgent && h.Status == http.StatusOK && slices.Equal(o.unkeyed(h.Values("Vary")), []string{"User-Agent"})
		if h.Audience.GoesByAddress() { // a selection is one digest, in which the address cannot be told from the agent
			forAnyAgent = forAnyAgent && !h.Addressed && o.AddressesIn(n.ticket.fields) == nil
		}
		if h.Status != 0 && (n.anySelection || forAnyAgent || h.Selected(n.ticket.fields)) {
			return h
		}
		break
	}
	return nil
}

// accepts reports whether the request takes a response that was made for another Accept. An error
// may only say that the origin lacks the other's format.
func (n *Negotiation) accepts(h *Head, theirs shown) bool {
	t := parseRange(cmp.Or(h.Get("Content-Type"), "application/octet-stream"))
	switch ours := parseAccept(n.shown.accept()); {
	case IsRedirect(h.Status):
		sameTarget := isOfContainerRegistry("/"+n.shown.url) || namesContent(n.name) || ours.follows(parseAccept(theirs.accept()))
		return sameTarget && !h.VariesBy("Accept")
	case h.Status != http.StatusOK:
		return false
	case namesContent(n.name):
		return ours.match(t) > matchNone
	default:
		return ours.takes(t, parseAccept(theirs.accept()))
	}
}

// namesContent reports whether the path of a name ends with a digest, as that of an image's layer
// does. Such a URL has no versions.
func namesContent(name string) bool {
	path := name[:max(strings.IndexAny(name, "?#"), 0)]
	file := path[strings.LastIndexByte(path, '/')+1:]
	return strings.HasPrefix(file, "sha256:") || strings.HasPrefix(file, "sha512:")
}

// Selects reports whether a record was made for the request's own values of some harmless headers.
func (n *Negotiation) Selects(rec *registry.Record) bool {
	if n.ticket == nil {
		return false
	}
	h := n.headOf(rec)
	return h != nil && h.Selection != Selection{} && h.Selected(n.ticket.fields)
}

// IsForOthers reports whether a response was made for other values of the harmless headers in its Vary.
func (n *Negotiation) IsForOthers(rec *registry.Record) bool {
	return n.ticket != nil && !n.naming.Head(rec).Selected(n.ticket.fields)
}

// IsForOtherTenant is IsForOthers for values of a header that only Options.Forward makes harmless, and that may say who asks.
func (n *Negotiation) IsForOtherTenant(rec *registry.Record) bool {
	if !n.IsForOthers(rec) {
		return false
	}
	o := n.naming
	h := o.Head(rec)
	mayNameTenant := func(name string) bool { return name != "Accept-Language" && !o.isHarmless(Field{Name: name}) }
	return h.Selection != Selection{} && slices.ContainsFunc(h.Unkeyed, mayNameTenant)
}

// IsForOtherAddress reports whether a record stays with its address, and that is not the request's.
func (n *Negotiation) IsForOtherAddress(rec *registry.Record) bool {
	if n.ticket == nil || !AudienceOf(rec).GoesByAddress() {
		return false
	}
	return addressOf(rec) != n.naming.addressIn(n.ticket.fields).text()
}

// HasStranger reports whether the stranger may check what the origin has answered to the request. It has no credential.
func (n *Negotiation) HasStranger() bool {
	return n.ticket != nil && n.naming.HasStranger() && !IsPrivate(n.name)
}

// Respelled returns the name of the request with the Accept of another name, and a copy of base
// in which that can be fetched for no client. The other name must fit.
func (n *Negotiation) Respelled(base context.Context, other string) (context.Context, string) {
	t := *n.ticket
	t.name, t.back = n.complete(t.options, []byte(Spelling(other))), nil
	t.fields = t.options.withoutHarmless(slices.Clone(t.fields))
	return context.WithValue(base, ticketKey{}, &t), t.name
}

// MayBeRenamed reports whether clients of other formats may share the response of a name, which then reaches a leaf [Renamed].
func MayBeRenamed(name string) bool { return !IsPrivate(name) && !IsPut(name) }

// Renamed returns a sealed record as that of another name of its URL.
func Renamed(rec *registry.Record, name string) *registry.Record {
	meta := maps.Collect(rec.Metadata.All())
	if selected := UpToSelection(name); selected != "" && meta[selectionKey] != "" { // it may be another agent's
		meta[selectionKey] = selected[len(selected)-2*signatureSize:]
	}
	renamed := rewritten(rec, meta, rec.Document)
	renamed.Key.Name = name
	renamed.Seal(rec.Index)
	return renamed
}
