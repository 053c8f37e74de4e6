package server

import (
	"compress/gzip"
	"compress/zlib"
	"context"
	"errors"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
)

// A restoring gives the origin its own URLs in the JSON of a write. A client that reads a document, changes it and writes
// it back would otherwise leave those of the mirror there. A write whose links cannot be restored is refused.
type restoring struct {
	*relinking
	spools []*spool
}

// fixesBytes matches the names of headers with a digest or a signature of the body, or with its place in a file.
var fixesBytes = regexp.MustCompile(`(?i)digest|md5|sha\d|checksum|signature|^content-range$`)

// restore changes the body of a write for the origin. The caller must call close, also after an error.
func (r *restoring) restore(ctx context.Context, write *mirror.Passed) error {
	kind := r.request.get("Content-Type")
	if r.base == "" || write.Length == 0 || !holdsJSON(write.Target, kind) || isManifest(kind) {
		return nil
	}
	codings := slices.Collect(headers.Members(strings.ToLower(strings.Join(write.Fields.Values("Content-Encoding"), ","))))
	coding := strings.Join(slices.DeleteFunc(codings, func(c string) bool { return c == "identity" }), ", ")
	packed, obstacle := coding == "gzip" || coding == "x-gzip", ""
	if at := slices.IndexFunc(write.Fields, func(f mirror.Field) bool { return fixesBytes.MatchString(f.Name) }); at >= 0 {
		obstacle = write.Fields[at].Name
	}
	switch {
	case coding == "deflate":
		obstacle = "Content-Encoding: deflate"
	case coding != "" && !packed:
		return refuse(http.StatusUnsupportedMediaType, "the mirror restores the origin's links in JSON, and cannot unpack this body; send it plain or with gzip")
	}
	restored := func(body io.Reader) io.Reader { return r.setup.jsonLinks.Restore(body, packed, write.Target, r.base) }
	// A body in chunks may be a stream, whose lines the origin answers as they come. A PUT counts only as a
	// whole, and the origin may store its very bytes, which packing them again would change.
	mayBeStream := write.Length < 0 && (!packed || write.Method != http.MethodPut)
	if mayBeStream && obstacle == "" {
		write.Body = restoredStream{restored(write.Body), r.upload}
		return nil
	}

	// Many origins take no chunks, and a body without links must keep its bytes, even if it is packed.
	r.upload.keep(spoolMemory)
	sent, err := r.spool(write.Body)
	if err != nil {
		return err
	}
	if sent.overflow == nil {
		if needed, err := r.isNeeded(ctx, sent, coding); err != nil || !needed {
			write.Body, write.Length = sent.open()
			return err
		}
	}
	switch body, _ := sent.open(); {
	case obstacle != "" && sent.overflow != nil:
		return refuse(http.StatusRequestEntityTooLarge, "the mirror has no room to search this JSON for its own links, which %s would forbid it to restore", obstacle)
	case obstacle != "":
		return refuse(http.StatusUnprocessableEntity, "the JSON has links to the mirror, which %s forbids it to restore; leave that header out, or write the origin's URLs", obstacle)
	case sent.overflow != nil:
		write.Body, write.Length = restored(body), -1
	default:
		changed, err := r.spool(restored(body))
		if err != nil {
			return err
		}
		write.Body, write.Length = changed.open()
	}
	return nil
}

func (r *restoring) spool(body io.Reader) (*spool, error) {
	store, room := r.setup.bodies, int64(spoolDisk)
	if store.Dir != "" {
		room = min(room, store.Largest(false))
	}
	s, err := newSpool(body, store.Dir, room)
	r.spools = append(r.spools, s)
	return s, unreadable(err)
}

// isNeeded reports whether a whole body has a link to restore.
func (r *restoring) isNeeded(ctx context.Context, sent *spool, coding string) (needed bool, err error) {
	body, _ := sent.open()
	switch body = (untilDone{ctx, body}); coding {
	case "":
	case "deflate":
		body, err = zlib.NewReader(body)
	default:
		body, err = gzip.NewReader(body)
	}
	if err == nil {
		needed, err = r.setup.jsonLinks.NeedsRestoring(body, r.request.target, r.base)
	}
	return needed, unreadable(err)
}

// unreadable returns the refusal for an error of a write's body, which may be nil.
func unreadable(err error) error {
	if _, explained := errors.AsType[*refusal](err); err == nil || explained {
		return err
	}
	if errors.Is(err, context.Canceled) {
		return refuse(http.StatusServiceUnavailable, "the mirror has stopped reading the body; nothing was written")
	}
	return wrongCoding()
}

// A restoredStream blames the client for gzip that cannot be unpacked. The origin would otherwise seem to have failed.
type restoredStream struct {
	io.Reader
	upload *upload
}

func (s restoredStream) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if err == nil || err == io.EOF || err == errDetached {
		return n, err
	}
	s.upload.failure.CompareAndSwap(nil, wrongCoding())
	return n, err
}

func wrongCoding() *refusal { return malformed("the body is not what its Content-Encoding says") }

// An untilDone ends with its context, because a packed body may unpack for a long time.
type untilDone struct {
	ctx context.Context
	io.Reader
}

func (u untilDone) Read(p []byte) (int, error) {
	if err := u.ctx.Err(); err != nil {
		return 0, err
	}
	return u.Reader.Read(p)
}

// isLong reports whether the origin may answer long before it has taken the body, although the client has sent it all.
func (r *restoring) isLong() bool {
	return slices.ContainsFunc(r.spools, func(s *spool) bool { return s.file != nil })
}

func (r *restoring) close() {
	for _, s := range r.spools {
		s.close()
	}
}
