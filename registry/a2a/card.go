package a2a

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/model/cardversion"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/agentcard"
	"github.com/edgecache/edgecache/registry/fetch"
)

const (
	maxCard = 1 << 20 // bytes
	// defaultTTL is how long a card is fresh if its agent does not say that.
	defaultTTL = 5 * time.Minute
	// wholeEvery is the longest time for which a weak ETag may confirm a signed
	// card. The official SDK makes such ETags without the signatures, so a card
	// that was signed with a new key seems unchanged.
	wholeEvery = time.Hour
	// mappingVersion must be raised when a change of the program makes another
	// record from the same card.
	mappingVersion = 1
)

// A noCard is the error of an answer that came whole, and is something else than a
// card.
type noCard struct{ error }

// cardAt asks for the card at one place. The error of the result is a
// [registry.NotModified] or a [registry.UpstreamError].
func (s *Source) cardAt(ctx context.Context, a *agent, at place, have *registry.Record) result {
	meaning := s.meaning(a, at)
	r := fetch.Request{Name: a.name, Header: http.Header{"Accept": {agentcard.MediaType}}}
	if !restsOnWeakTag(have) || s.sentLately(ctx, a) {
		revalidate(&r, meaning, have)
	}
	ctx, meter := registry.MeterAge(ctx) // only the age of the place that is chosen counts
	resp, newer, err := s.getCards(ctx, a, at, r, have)
	switch {
	case errors.Is(err, registry.ErrNotModified):
		return result{have, err, meter.Read()}
	case err != nil:
		return result{err: s.ofOne(at, err)}
	}
	rec, err := s.record(a, at.shown(), resp.URL, resp.Body)
	if err != nil {
		return result{err: s.ofOne(at, noCard{fmt.Errorf("%s: %w", at.shown(), err)})}
	}
	if newer != nil {
		meaning += digest(newer.Body)
		if other, err := s.record(a, at.shown(), newer.URL, newer.Body); err == nil { // otherwise all clients get the first card
			cardversion.Add(rec, other)
		}
	}
	rec.Wishes = resp.Wishes
	if rec.Wishes.TTL == registry.Unsaid {
		rec.Wishes.TTL = defaultTTL
	}
	rec.Revision = revision(meaning, resp.Body, validator(resp))
	if restsOnWeakTag(rec) {
		s.whole.Store(a.name, time.Now())
	}
	return unlessHeld(rec, have, meter.Read())
}

// restsOnWeakTag reports whether a record is a signed card with a weak ETag.
func restsOnWeakTag(rec *registry.Record) bool {
	if rec == nil || !strings.Contains(rec.Revision.Token, markETag+"W/") {
		return false
	}
	_, signed := rec.Metadata.Get(agentcard.Signed)
	return signed
}

// sentLately reports whether the agent has sent its whole card lately enough.
func (s *Source) sentLately(ctx context.Context, a *agent) bool {
	last, ok := s.whole.Load(a.name)
	return ok && time.Since(last.(time.Time)) < s.wholeEvery && !registry.IsReadThrough(ctx)
}

// embedded returns the record of an agent whose card is in its catalogue.
func (s *Source) embedded(a *agent, have *registry.Record) result {
	rec, err := s.record(a, "", a.from.url, a.card)
	if err != nil {
		return result{err: &registry.UpstreamError{Registry: s.options.Name, NameOnly: true, Err: fmt.Errorf("%s: in its catalogue: %w", a.name, err)}}
	}
	rec.Wishes.TTL = s.options.Poll
	rec.Revision = revision(s.meaning(a, place{}), a.card, "")
	return unlessHeld(rec, have, a.from.evidence)
}

func unlessHeld(rec, have *registry.Record, e registry.Evidence) result {
	if have != nil && have.Revision == rec.Revision && !rec.Wishes.Withdraws(have.Wishes) {
		return result{have, &registry.NotModified{Wishes: rec.Wishes}, e}
	}
	return result{rec, nil, e}
}

// record makes the record of an agent from its card. The card was asked for at
// shown, and came from base.
func (s *Source) record(a *agent, shown, base string, card []byte) (*registry.Record, error) {
	at, err := url.Parse(base)
	if err != nil {
		return nil, errors.New("its URL is not understood")
	}
	rec, err := agentcard.RecordAt(a.name, textfile.Decode(card), at)
	if err != nil {
		return nil, err
	}
	m := maps.Collect(rec.Metadata.All())
	for key, value := range map[string]string{agentcard.URL: shown, agentcard.Identifier: a.identifier} {
		if value != "" {
			m[key] = value
		}
	}
	rec.Metadata = registry.MetadataOf(m)
	if !s.options.Documents {
		rec.Document, rec.MediaType = nil, ""
		for i := range rec.Versions {
			rec.Versions[i].Document, rec.Versions[i].MediaType = nil, ""
		}
	}
	return rec, nil
}

// meaning returns a digest of everything besides the card that a record is made
// from.
func (s *Source) meaning(a *agent, at place) string {
	text := fmt.Sprintf("%d %t %q", mappingVersion, s.options.Documents, a.identifier)
	if at.url != nil {
		text += at.shown()
	}
	return digest([]byte(text))[:8]
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}

// revision returns the revision of a card. Its token consists of the meaning, a
// digest of the card, and the validator, separated by colons.
func revision(meaning string, card []byte, validator string) registry.Revision {
	return registry.Revision{Token: meaning + ":" + digest(card) + ":" + validator}
}

const (
	maxValidator = 256
	markETag     = "etag "
	markDate     = "date "
)

// validator returns what makes the next request for a card conditional, or "".
func validator(resp *fetch.Response) string {
	switch {
	case resp.ETag != "" && len(resp.ETag) <= maxValidator:
		return markETag + resp.ETag
	case changedAt(resp) != "":
		return markDate + changedAt(resp)
	}
	return ""
}

// changedAt returns the Last-Modified header if it will certainly change when
// the content does. It counts whole seconds, and the content may change again
// within a second that has not passed yet.
func changedAt(resp *fetch.Response) string {
	modified, err := http.ParseTime(resp.LastModified)
	if err != nil {
		return ""
	}
	if sent, err := http.ParseTime(resp.Header.Get("Date")); err != nil || sent.Sub(modified) < 2*time.Second {
		return ""
	}
	return resp.LastModified
}

// revalidate makes a request conditional on the caller's record, if that has the
// same meaning.
func revalidate(r *fetch.Request, meaning string, have *registry.Record) {
	if have == nil {
		return
	}
	rest, ours := strings.CutPrefix(have.Revision.Token, meaning+":")
	if !ours {
		return
	}
	_, validator, _ := strings.Cut(rest, ":")
	if etag, ok := strings.CutPrefix(validator, markETag); ok {
		r.ETag = etag
	} else if date, ok := strings.CutPrefix(validator, markDate); ok {
		r.LastModified = date
	}
}
