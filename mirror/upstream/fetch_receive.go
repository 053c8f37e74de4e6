package upstream

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
)

const (
	// A short body streams if it takes longer than gathering. The wait is longer if there is a copy, which
	// the client gets if the body breaks off until then, and if only a whole body can be stored.
	gathering, longGathering = 250 * time.Millisecond, time.Second

	// mostInMemory bounds what max_body lets a record have that cannot refer to a file.
	mostInMemory = 32 << 20
)

// A content is the body of a response in one of the two forms that a record can have.
type content struct {
	document []byte
	body     mirror.Body
}

// receive takes over the body of a response, and returns it when it is whole, large or slow. If it
// cannot be stored, receive says why, and the response still has it. fresh says that later
// clients may join.
func (f *fetch) receive(ctx context.Context, resp *http.Response, fresh bool) (content, mirror.Reason, error) {
	store := f.bodies
	if store == nil {
		store = bodies.New(bodies.Options{})
	}
	in, unframed := f.incoming(store, resp, fresh), endsWithConnection(resp)
	tooLarge := in.Most > 0 && in.Length > in.Most || in.Length > in.InMemory && in.Length > store.Largest(true)
	switch {
	case tooLarge:
		return content{}, mirror.ReasonSize, nil
	case unframed && in.Check == nil:
		return content{}, mirror.ReasonStream, nil
	}
	// The silence of an origin that has a copy is an outage, but that of a stream is only the pause between two events.
	mayFallBack := f.held != nil && !isStreamOfRecords(resp)
	began, timeout := time.Now(), f.gathering(unframed || mayFallBack)
	// The download keeps the other half, so that it does not take what has been read for a sign of life.
	if document, whole := readShort(store, &in, timeout/2, unframed); whole {
		if in.Check != nil {
			return content{document: document}, "", in.Check(io.NewSectionReader(bytes.NewReader(document), 0, int64(len(document))))
		}
		return content{document: document}, "", nil
	}
	in.ID = bodies.NewID()
	download, err := store.Begin(in)
	if err != nil {
		return content{}, "", err
	}
	document, err := f.gather(ctx, download, resp, max(timeout-time.Since(began), timeout/2), mayFallBack)
	if err == nil && document == nil {
		download.Release() // the cache takes a hold of its own
		return content{body: mirror.Body{ID: in.ID, Length: in.Length}}, "", nil
	}
	defer download.Drop()
	why := mirror.ReasonSize
	if errors.Is(err, bodies.ErrUnproven) {
		why = mirror.ReasonStream
	} else if !errors.Is(err, bodies.ErrTooLarge) {
		return content{document: document}, "", err
	}
	rest, err := download.Open()
	if err != nil {
		return content{}, "", err
	}
	resp.Body = rest
	return content{}, why, nil
}

func (f *fetch) incoming(store *bodies.Store, resp *http.Response, fresh bool) bodies.Incoming {
	in := bodies.Incoming{Key: f.key(), Body: resp.Body, Length: resp.ContentLength,
		Most: int64(f.options.MaxBody), InMemory: bodies.Short, Timeout: f.options.Timeout, Fresh: fresh, Check: f.checkOf(resp)}
	if unframed := endsWithConnection(resp); unframed || store.Dir == "" {
		in.Most = min(cmp.Or(in.Most, bodies.Short), mostInMemory)
		in.InMemory = in.Most
	}
	if in.Length < 0 {
		in.Outlook = f.outlook(store, resp.Header)
	}
	return in
}

// outlook says whether a body of unknown length will end.
func (f *fetch) outlook(store *bodies.Store, h http.Header) bodies.Outlook {
	if f.ticket != nil && f.ticket.Purpose == mirror.ToPrefetch { // a range has shown its length, or a copy its end
		return bodies.SurelyEnds
	}
	hasDigest := f.options.IsOfRegistry(f.request.Target) || digestOfName(f.options, f.name, h) != ""
	hasContent := f.held != nil && f.heldHead.Status == http.StatusOK
	// The held body may still be arriving for another viewer of the same stream.
	endedBefore := hasContent && (f.heldHead.Body.ID == "" || store.Has(f.key(), f.heldHead.Body.ID))
	if hasDigest || endedBefore {
		return bodies.LikelyEnds
	}
	return mirror.OutlookOf(h.Get)
}

// gathering returns how long clients wait for a short body to be whole.
func (f *fetch) gathering(isWorthWaiting bool) time.Duration {
	switch {
	case f.bodies == nil:
		return f.options.Timeout
	case isWorthWaiting:
		return longGathering
	}
	return gathering
}

// recordTypes are the media types whose records a client uses as they come.
var recordTypes = []string{"application/x-ndjson", "application/ndjson", "application/jsonl", "application/x-jsonlines",
	"application/json-seq", "application/stream+json"}

func isStreamOfRecords(resp *http.Response) bool {
	return resp.ContentLength < 0 && slices.Contains(recordTypes, mirror.MediaType(resp.Header))
}

// readShort reads a body of known length or in chunks straight into its document, if memory may hold that. Most bodies come
// at once, and need no download. If it is not whole in time, the body still has all its bytes.
func readShort(store *bodies.Store, in *bodies.Incoming, timeout time.Duration, unframed bool) (document []byte, whole bool) {
	b, ok := in.Body.(*body)
	if !ok {
		return outbound.Arrived(in.Body)
	}
	if in.Length < 0 && !unframed { // until its end, such a body has only a buffer of its connection, which needs no budget
		return b.chunks(min(cmp.Or(in.Most, bodies.Tiny), bodies.Tiny), timeout)
	}
	if !b.canFill() || in.Length < 0 || in.Length > in.InMemory || !store.TakeMemory(in.Length) {
		return nil, false
	}
	defer store.GiveMemory(in.Length)
	document = make([]byte, in.Length)
	return document, b.fill(document, timeout)
}

// gather returns a short body that comes quickly, or nil for one that the cache must follow. A body whose
// end nothing marks gets no record until it has proved whole, or other nodes would keep what may be a half.
func (f *fetch) gather(ctx context.Context, download *bodies.Download, resp *http.Response, timeout time.Duration, mayFallBack bool) ([]byte, error) {
	done, err := download.Gather(ctx, timeout, false)
	if !done && err == nil && mayFallBack && !f.pausesBetweenValues(download, resp) {
		done, err = download.Gather(ctx, 0, true)
	}
	switch {
	case done:
		return download.Wait(context.WithoutCancel(ctx))
	case err == nil && endsWithConnection(resp):
		return nil, bodies.ErrUnproven
	default:
		return nil, err
	}
}

// pausesBetweenValues reports whether an unfinished body is a stream of records that is typed as one document of JSON, as
// the watches of Kubernetes and Docker are. Either it has a whole value already, or its copy has several.
func (f *fetch) pausesBetweenValues(download *bodies.Download, resp *http.Response) bool {
	if resp.ContentLength >= 0 || !isTypedJSON(resp.Header) {
		return false
	}
	if beginsWithValues(bytes.NewReader(f.held.Document), f.heldHead.Gzip, 2) {
		return true
	}
	body, err := download.Open()
	if err != nil {
		return false
	}
	defer body.Close()
	body.ForMember() // so that its leaving ends no download
	_, there := body.Progress()
	return beginsWithValues(io.LimitReader(body, min(there, bodies.Short)), mirror.IsGzip(resp.Header), 1)
}

// checkOf returns the test that the whole body of a response must pass, or nil.
func (f *fetch) checkOf(resp *http.Response) func(*io.SectionReader) error {
	switch packed, object := mirror.IsGzip(resp.Header), digestOfName(f.options, f.name, resp.Header); {
	case resp.StatusCode == http.StatusOK && f.options.IsOfRegistry(f.request.Target):
		return f.checkOfRegistry(resp.Header)
	case resp.StatusCode == http.StatusOK && object != "":
		return func(body *io.SectionReader) error { return checkDigest(object, resp.Header, body) }
	case endsWithConnection(resp) && (packed || isJSON(resp.Header)):
		return func(body *io.SectionReader) error { return provesWhole(body, packed) }
	case !packed:
		return nil
	}
	return func(body *io.SectionReader) error {
		trusted := !f.replaces && mirror.SeemsWholeGzip(body) || f.holds(body)
		if !trusted && mirror.IsCutGzip(body) {
			return errCut
		}
		return nil
	}
}

// holds reports whether the held record has these bytes, which were checked before.
func (f *fetch) holds(body *io.SectionReader) bool {
	if f.held == nil || int64(len(f.held.Document)) != body.Size() {
		return false
	}
	data := make([]byte, body.Size())
	_, err := body.ReadAt(data, 0)
	return err == nil && bytes.Equal(data, f.held.Document)
}
