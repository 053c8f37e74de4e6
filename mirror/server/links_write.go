package server

import (
	"bytes"
	"compress/zlib"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/internal/base/gunzip"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
)

// A restoring gives the origin its own URLs in a write. A client that reads a document, changes it and writes
// it back would otherwise leave those of the mirror there. A write whose links cannot be restored is refused.
type restoring struct {
	*relinking
	spools []*spool
}

// restore changes a write for the origin. The caller must call close, also after an error.
func (r *restoring) restore(ctx context.Context, write *mirror.Passed) error {
	if r.base == "" {
		return nil
	}
	if err := r.restoreHead(write); err != nil {
		return err
	}
	return r.restoreBody(ctx, write)
}

func (r *restoring) restoreBody(ctx context.Context, write *mirror.Passed) error {
	kind := strings.Clone(r.request.get("Content-Type"))
	if write.Length == 0 || isManifest(kind) {
		return nil
	}
	codings := slices.Collect(headers.Members(strings.ToLower(strings.Join(write.Fields.Values("Content-Encoding"), ","))))
	coding := strings.Join(slices.DeleteFunc(codings, func(c string) bool { return c == "identity" }), ", ")
	packed, obstacle := coding == "gzip" || coding == "x-gzip", ""
	if at := slices.IndexFunc(write.Fields, func(f mirror.Field) bool { return mirror.FixesBytes(f.Name) }); at >= 0 {
		obstacle = write.Fields[at].Name
	}
	links := mirror.Write{Target: write.Target, Base: r.base, Syntax: r.declaredSyntax(kind), ContentType: kind}
	saysForm := isType(kind, "application/x-www-form-urlencoded")
	isFile := (obstacle != "" || hasDigest.MatchString(write.Target)) && !saysForm
	isReadable := coding == "" || packed || coding == "deflate"
	// No read replaces the links in XML or a multipart body, so most have none, and many are long uploads.
	isUpload := links.Syntax == mirror.SyntaxXML || links.Syntax == mirror.SyntaxParts
	switch {
	case isFile && (links.Syntax == mirror.SyntaxNone || links.Syntax == mirror.SyntaxXML):
		return nil
	case !isReadable && (links.Syntax == mirror.SyntaxNone || isUpload):
		return nil
	case !isReadable:
		return refuse(http.StatusUnsupportedMediaType, "the mirror restores the origin's links, and cannot unpack this body; send it plain or with gzip")
	case coding == "deflate":
		obstacle = "Content-Encoding: deflate"
	}
	jsonLinks := r.setup.jsonLinks // the body may be read after its request has ended
	restored := func(body io.Reader) io.Reader { return jsonLinks.Restore(body, packed, links) }
	learnSyntax := func(body io.Reader) (whole io.Reader) {
		if links.Syntax == mirror.SyntaxNone {
			links.Syntax, body = sniff(body, coding, saysForm)
		}
		return body
	}
	// A body in chunks may be a stream, whose lines the origin answers as they come. A PUT counts only as a
	// whole, and the origin may store its very bytes, which packing them again would change. XML may end with its signature.
	mayBeStream := write.Length < 0 && (!packed || write.Method != http.MethodPut) && links.Syntax != mirror.SyntaxXML
	if mayBeStream && obstacle == "" {
		sent, upload := write.Body, r.upload
		write.Body = lazyReader(sync.OnceValue(func() io.Reader {
			body := learnSyntax(sent)
			if links.Syntax == mirror.SyntaxNone {
				return body
			}
			return restoredStream{restored(body), upload}
		}))
		return nil
	}
	write.Body = learnSyntax(write.Body)
	if links.Syntax == mirror.SyntaxNone {
		return nil
	}

	// Many origins take no chunks, and a body without links must keep its bytes, even if it is packed.
	r.upload.keep(spoolMemory)
	sent, err := r.spool(write.Body)
	if err != nil {
		return err
	}
	if sent.overflow == nil {
		if needed, err := r.isNeeded(ctx, sent, coding, links); err != nil || !needed {
			write.Body, write.Length = sent.open()
			return err
		}
	} else if isUpload && coding == "" && (write.Length >= 0 || obstacle != "") {
		// An upload without links must not lose its length, or be refused, for the lack of room.
		if needed, err := r.isNeeded(ctx, sent, coding, links); err != nil || !needed {
			body, _ := sent.open()
			write.Body = restoredStream{jsonLinks.Unchanged(body, links), r.upload}
			return err
		}
	}
	switch body, _ := sent.open(); {
	case obstacle != "" && sent.overflow != nil:
		return refuse(http.StatusRequestEntityTooLarge, "the mirror has no room to search this body for its own links, which %s would forbid it to restore", obstacle)
	case obstacle != "":
		return forbiddenBy(obstacle)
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

// declaredSyntax returns the syntax that the type or the path of a write names. HTML and YAML
// count only where a read would replace their links.
func (r *restoring) declaredSyntax(contentType string) mirror.Syntax {
	switch format := formatOf(r.request.target, contentType); {
	case mirror.HasParts(contentType): // whatever its path, which may name the type of the answer
		return mirror.SyntaxParts
	case format == "json":
		return mirror.SyntaxJSON
	case r.setup.relinksFormat(r.request.target, format), isType(contentType, "text/uri-list"):
		return mirror.SyntaxText
	case mirror.IsXML(contentType):
		return mirror.SyntaxXML
	}
	return mirror.SyntaxNone
}

func isType(contentType, want string) bool {
	mediaType, _, _ := strings.Cut(contentType, ";")
	return sameName(trim(mediaType), want)
}

// mostSniffed bounds the packed bytes that are read to find the beginning of a body.
const mostSniffed = 64 << 10

// sniff returns the syntax with which a body begins, and a reader of the whole body. An upload repeats its error.
func sniff(body io.Reader, coding string, saysForm bool) (mirror.Syntax, io.Reader) {
	var start bytes.Buffer
	syntax := mirror.SyntaxNone
	if text, err := unpacked(io.TeeReader(io.LimitReader(body, mostSniffed), &start), coding); err == nil {
		syntax = mirror.SniffSyntax(text, saysForm)
	}
	return syntax, io.MultiReader(&start, body)
}

func unpacked(body io.Reader, coding string) (io.Reader, error) {
	switch coding {
	case "":
		return body, nil
	case "deflate":
		return zlib.NewReader(body)
	}
	return gunzip.NewReader(body), nil
}

// A lazyReader is opened by its first read, so that the origin gets the head of a request before the client has begun the body.
type lazyReader func() io.Reader

func (open lazyReader) Read(p []byte) (int, error) { return open().Read(p) }

func (r *restoring) spool(body io.Reader) (*spool, error) {
	store, room := r.setup.bodies, int64(spoolDisk)
	if store.Dir != "" {
		room = min(room, store.Largest(false))
	}
	s, err := newSpool(body, store.Dir, room)
	r.spools = append(r.spools, s)
	return s, unreadable(err)
}

// isNeeded reports whether what a spool holds has a link to restore.
func (r *restoring) isNeeded(ctx context.Context, sent *spool, coding string, links mirror.Write) (needed bool, err error) {
	body, err := unpacked(untilDone{ctx, sent.held()}, coding)
	if err == nil {
		needed, err = r.setup.jsonLinks.NeedsRestoring(body, links)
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

// A restoredStream blames the client for gzip that cannot be unpacked, and for a link that comes too late. The origin would otherwise seem to have failed.
type restoredStream struct {
	io.Reader
	upload *upload
}

func (s restoredStream) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if err == nil || err == io.EOF || err == errDetached {
		return n, err
	}
	why := wrongCoding()
	if errors.Is(err, mirror.ErrNeedsRestoring) {
		why = refuse(http.StatusRequestEntityTooLarge, "the mirror has no room to restore a link so far into the body; send the fields before the files, or write the origin's URLs")
	}
	s.upload.failure.CompareAndSwap(nil, why)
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
