package consul

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

const (
	nodesPath = "/v1/catalog/nodes"

	// A download takes the place of at least leastReads reads of single services, and of one for every
	// namesPerRead services that it has. Up to leastNames services are read faster one by one.
	leastReads, namesPerRead, leastNames = 8, 200, 32

	// sampleTries is how many services are read to find one that has not changed since the download.
	sampleTries = 3

	// After a failure there is no download for the short pause, or for the long one if it would fail again.
	shortDownloadPause, longDownloadPause = time.Minute, 15 * time.Minute

	// gatherPause is how long followers that begin together wait for each other.
	gatherPause = 500 * time.Millisecond
)

var (
	errDiffers       = errors.New("the dump of nodes shows a service otherwise than /v1/health/service")
	errNoSample      = errors.New("no service has stayed the same for long enough to check the dump of nodes")
	errNotDownloaded = errors.New("the download cannot tell of this service")
)

// A download is the catalog as of one index. It cannot know the index of a single service, so the
// revisions of its answers have no order.
type download struct {
	*catalog
	rev   registry.Revision
	asked time.Time
}

// BreakEven returns how many lookups are worth a [Source.Download], or 0 if none is to be made now.
func (s *Source) BreakEven() int {
	l := s.listing.Load()
	sorted := s.options.Near != "" // only Consul knows the distances
	if l == nil || len(l.names) <= leastNames || sorted || time.Now().UnixNano() < s.noDownloadUntil.Load() {
		return 0
	}
	return max(leastReads, len(l.names)/namesPerRead)
}

// Download reads all services with three requests, and returns a source that answers from them as
// [Source.Lookup] would have. Any error of that source other than [registry.ErrNotModified] means that
// only Lookup can tell.
func (s *Source) Download(ctx context.Context) (registry.SourceFunc, error) {
	d, err := s.download(ctx)
	if err != nil {
		return nil, err
	}
	return func(_ context.Context, name string, have *registry.Record) (*registry.Record, error) {
		var known registry.Revision
		if have != nil {
			known = have.Revision
		}
		switch a := s.answerFrom(d, name, known); {
		case a == nil:
			return nil, errNotDownloaded
		case a.rev == known:
			return nil, registry.ErrNotModified
		default:
			return s.parse(a, name)
		}
	}, nil
}

// answerFrom returns the answer that a download has for a name, or nil if it has none, or may be
// older than what is known.
func (s *Source) answerFrom(d *download, name string, known registry.Revision) *answer {
	epoch := d.rev.Epoch
	if epoch != s.epoch.Load() || known.Epoch > epoch || known.Order > d.rev.Order {
		return nil
	}
	body := d.body(name)
	if body == nil {
		return nil
	}
	a := &answer{body: body, rev: registry.Revision{Epoch: epoch, Token: s.tokenOf(body)}, downloaded: d.rev.Order,
		evidence: registry.Evidence{Asked: d.asked}}
	if known.Epoch == epoch && known.Token == a.rev.Token {
		a.rev = known
	}
	return a
}

// download makes a download, and pauses further ones if that fails.
func (s *Source) download(ctx context.Context) (*download, error) {
	d, err := s.readDownload(ctx)
	if err == nil || ctx.Err() != nil {
		return d, err
	}
	pause := shortDownloadPause
	if lasting(err) {
		pause = longDownloadPause
		s.noDownloadSaid.Do(func() {
			s.options.Logger.Info("the catalog cannot be downloaded, so lists of all services take a call for each", "registry", s.options.Name, "err", err)
		})
	}
	s.noDownloadUntil.Store(time.Now().Add(pause).UnixNano())
	return nil, err
}

func (s *Source) readDownload(ctx context.Context) (*download, error) {
	d := &download{asked: time.Now()}
	var machines []*machine
	var unreadable error
	scan := func(body io.Reader) { d.catalog, machines, unreadable = s.options.readCatalog(body) }
	dump, err := s.askConsul(ctx, read{path: dumpPath, timeout: dumpTimeout, scan: scan})
	if err != nil {
		return nil, err
	}
	if unreadable != nil {
		return nil, s.unreadable(unreadable)
	}
	nodes, err := s.askConsul(ctx, read{path: nodesPath, timeout: dumpTimeout})
	if err != nil {
		return nil, err
	}
	if err := describe(machines, nodes.body); err != nil {
		return nil, s.unreadable(err)
	}
	d.rev = dump.rev
	return d, s.verify(ctx, d)
}

// askConsul is ask for an answer that goes into a download.
func (s *Source) askConsul(ctx context.Context, r read) (*answer, error) {
	a, err := s.ask(ctx, r)
	switch {
	case err != nil:
		return nil, err
	case a.cached || a.evidence.Relayed:
		return nil, s.unreadable(errors.New("a cache in between has answered, whose parts may be of different ages"))
	case a.translated && s.options.Datacenter != "":
		return nil, s.unreadable(errors.New("the agent translates the addresses of other datacenters, but not in the dump of nodes"))
	}
	return a, nil
}

// verify compares one service of a download with Consul's own answer, byte for byte. The dump is
// not documented, and another version of Consul may write it otherwise.
func (s *Source) verify(ctx context.Context, d *download) error {
	if len(d.services) > 0 && !d.hasPlain() {
		return s.unreadable(errDiffers)
	}
	for _, name := range d.samples(sampleTries) {
		a, err := s.askConsul(ctx, s.healthRead(name, registry.Revision{}))
		if err != nil {
			return err
		}
		d.indented = bytes.HasPrefix(a.body, []byte("[\n"))
		if bytes.Equal(a.body, d.body(name)) {
			return nil
		}
		if a.rev.Order <= d.rev.Order {
			return s.unreadable(errDiffers)
		}
	}
	return s.upstream(errNoSample)
}

// An opening is what the followers share that have yet to read their service for the first time.
type opening struct {
	followers int // protected by the mutex of the source
	downloads *watch.Snapshot[download]
}

// joinOpening returns the opening, how many followers it has, and the function that leaves it.
func (s *Source) joinOpening() (o *opening, followers int, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.opening == nil {
		s.opening = &opening{downloads: watch.NewSnapshot[download](context.Cause)}
	}
	o = s.opening
	o.followers++
	return o, o.followers, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if o.followers--; o.followers == 0 {
			s.opening = nil // which frees its download
		}
	}
}

// first is ask for the first answer. A list of all services has thousands of followers begin at
// once. If these will follow the dump anyway, they share a download that begins after they did.
func (f *follower) first(ctx context.Context) (*answer, *registry.Record, error) {
	s, began := f.s, time.Now()
	o, followers, leave := s.joinOpening()
	defer leave()
	breakEven := s.BreakEven()
	many := breakEven > 0 && followers > breakEven && s.outnumbered()
	if !many || watch.InUse(ctx) || retry.Sleep(ctx, gatherPause) != nil {
		return f.ask(ctx, false)
	}
	call, _ := registry.MeterAge(ctx) // the answer has its own evidence
	if d, err := o.downloads.Get(call, watch.Need[download]{Since: began}, s.downloadUnlessPaused); err == nil {
		if a := s.answerFrom(d, f.name, f.known); a != nil {
			rec, err := s.parse(a, f.name)
			return a, rec, err
		}
	}
	return f.ask(ctx, false)
}

func (s *Source) downloadUnlessPaused(ctx context.Context) (*download, error) {
	if s.BreakEven() == 0 {
		return nil, errNotDownloaded
	}
	return s.download(ctx)
}
