package upstream_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

func TestHalfABodyIsNeverStored(t *testing.T) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	z.Write([]byte("whole"))
	z.Close()
	const json, zipped = "Content-Type: application/a+json\r\n\r\n", "Content-Encoding: gzip\r\n\r\n"
	r := newRig(t, nil)
	for rest, want := range map[string]string{
		"Content-Length: 9\r\n\r\nhalf":                    "error",
		"Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n":  "error",
		"Content-Length: 4\r\nContent-Length: 2\r\n\r\nab": "error",

		"Content-Length: 20\r\n" + zipped + packed.String()[:20]: "error",

		json:                           "error",
		json + `{"a": [1`:              "error",
		json + `{"a": [1]}`:            "stored",
		json + "{}\n{}\n":              "200 {}\n{}\n",
		zipped + packed.String()[:20]:  "error",
		zipped + packed.String():       "stored",
		"\r\nnothing marks the end of": "200 nothing marks the end of",
	} {
		r.answerRaw("HTTP/1.1 200 OK\r\nConnection: close\r\n" + rest)
		got := r.lookup("a#", "", nil)
		is := got.ownBody()
		if got.err != nil && got.own == nil {
			is = "error"
		} else if got.head.Status != 0 {
			is = "stored"
		}
		if is != want {
			t.Errorf("%q: got %q, want %q", rest, is, want)
		}
	}
}

func TestALargeBodyStreamsOnAfterTheLookup(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.MaxBody = 4 })
	for _, length := range []string{"", "9"} {
		rest := make(chan string)
		r.handle(func(w http.ResponseWriter, _ *http.Request) {
			if length != "" {
				w.Header().Set("Content-Length", length)
			}
			io.WriteString(w, "12345")
			w.(http.Flusher).Flush()
			io.WriteString(w, <-rest)
		})
		got := r.lookup("a#", "", nil)
		rest <- "6789"
		if own := got.ownBody(); got.head.Why != mirror.ReasonSize || own != "200 123456789" {
			t.Errorf("with the length %q the cache got %+v, and the client %s", length, got.head, own)
		}
	}
	r.answer(200, "", "1234")
	if got := r.lookup("a#", "", nil); string(got.rec.Document) != "1234" {
		t.Errorf("a body of max_body: %+v", got.head)
	}
}

func TestALargeBodyThatIsCutShortRepeatsItsError(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.MaxBody = 4 })
	r.answerRaw("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6\r\n123456\r\n")
	got := r.lookup("a#", "", nil)
	for range 2 {
		if own := got.ownBody(); !strings.Contains(own, "unexpected EOF") {
			t.Errorf("the client got %s", own)
		}
	}
}

func TestAStreamThatNobodyReadsIsClosed(t *testing.T) {
	r, left := newRig(t, nil), make(chan bool)
	r.handle(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		w.(http.Flusher).Flush()
		<-req.Context().Done()
		left <- true
	})
	if _, err := r.Lookup(t.Context(), "a#", nil); err != nil {
		t.Fatal(err)
	}
	<-left

	got := r.lookup("a#", "", nil)
	go got.own.Body.Close()
	if _, err := got.own.Body.Read(make([]byte, 1)); err == nil || err == io.EOF {
		t.Errorf("a Read during Close: %v", err)
	}
	<-left
}

func TestABodyThatCameWithItsHeadIsCheckedLikeAnyOther(t *testing.T) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	z.Write([]byte("a"))
	z.Close()
	r := newRig(t, func(o *mirror.Options) { o.MaxBody = registry.Size(packed.Len()) })
	lookUp := func(body string) result {
		r.answerRaw(fmt.Sprintf("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Encoding: gzip\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
		return r.lookup("a#", "", nil)
	}
	if got := lookUp(packed.String()); got.err != nil || string(got.rec.Document) != packed.String() {
		t.Errorf("whole: %+v", got)
	}
	if got := lookUp(packed.String()[:packed.Len()-1]); got.err == nil {
		t.Errorf("half of gzip: %+v", got)
	}
	if got := lookUp(packed.String() + "a"); got.head.Why != mirror.ReasonSize || got.ownBody() != "200 "+packed.String()+"a" {
		t.Errorf("above max_body: %+v", got)
	}
}

// cutGzip returns a packed body of this size that ends too early, and whose last four bytes say this length.
func cutGzip(size, length int) string {
	var packed bytes.Buffer
	z, _ := gzip.NewWriterLevel(&packed, gzip.NoCompression)
	z.Write(make([]byte, 2*size))
	z.Close()
	return string(binary.LittleEndian.AppendUint32(packed.Bytes()[:size-4], uint32(length)))
}

func TestOnlyANewShortPageThatEndsWithALikelyLengthIsNotUnpacked(t *testing.T) {
	const size, most = 30_000, 128 << 10
	r := newRig(t, nil)
	r.answer(200, "Vary: Accept-Language", "good")
	good, variant := r.lookup("a#", "", nil).rec, r.lookup("a#", "Accept-Language: de", nil).rec
	sized := func(body string) string { return fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(body), body) }
	likely := cutGzip(size, 4*size)
	for name, c := range map[string]struct {
		rest   string
		have   *registry.Record
		stored bool
	}{
		"new":                  {sized(likely), nil, true},
		"in chunks":            {fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", size, likely), nil, true},
		"with its head":        {sized(cutGzip(100, 400)), nil, true},
		"the longest":          {sized(cutGzip(most, 16*most)), nil, true},
		"after a marker":       {sized(likely), mirror.HitForPass("a#", mirror.ReasonPrivate), true},
		"too long":             {sized(cutGzip(most+1, 4*most)), nil, false},
		"a low length":         {sized(cutGzip(size, size-1)), nil, false},
		"a high length":        {sized(cutGzip(size, 16*size+1)), nil, false},
		"without a length":     {sized(likely[:3]), nil, false},
		"unframed":             {"\r\n" + likely, nil, false},
		"after a body":         {sized(likely), good, false},
		"after another's body": {sized(likely), variant, false},
	} {
		r.answerRaw("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Encoding: gzip\r\n" + c.rest)
		if got := r.lookup("a#", "", c.have); (got.err == nil) != c.stored || (got.head.Status == 200) != c.stored {
			t.Errorf("%s: got status %d and %v", name, got.head.Status, got.err)
		}
	}
}

func TestAShortBodyIsADownloadIfItIsSlowOrLacksMemory(t *testing.T) {
	const length = 2 * bodies.Tiny
	page := strings.Repeat("0123456789abcdef", length/16)
	for name, c := range map[string]struct {
		memory   int64
		slow     bool
		download bool
	}{
		"slow":           {memory: length, slow: true, download: true},
		"without memory": {memory: length - 1, download: true},
		"with memory":    {memory: length},
	} {
		r, rest := newRig(t, nil), make(chan bool)
		r.handle(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", fmt.Sprint(length))
			io.WriteString(w, page[:length/2])
			if w.(http.Flusher).Flush(); c.slow {
				<-rest
			}
			io.WriteString(w, page[length/2:])
		})
		store := bodies.New(bodies.Options{Dir: t.TempDir(), Memory: c.memory})
		defer store.Close()
		rec, err := r.Lookup(bodies.With(t.Context(), store), "a#", nil)
		if close(rest); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got, id := rec.Document, mirror.BodyOf(rec).ID
		if id != "" { // on a busy machine, any body may be slow
			from, err := store.Open(registry.Key{Registry: r.options.Name, Name: "a#"}, id)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			got, _ = io.ReadAll(from)
			from.Close()
		}
		if string(got) != page || c.download && id == "" {
			t.Errorf("%s: got %d bytes, and the download %q", name, len(got), id)
		}
		if id == "" && !store.TakeMemory(length) {
			t.Errorf("%s: the body has kept its part of the budget", name)
		}
	}
}

func TestAChunkedPageIsStoredOnlyWithItsLastByte(t *testing.T) {
	const chunks = "2\r\nab\r\n3\r\ncde\r\n0\r\n\r\n"
	r := newRig(t, nil)
	for at := range len(chunks) + 1 {
		r.answerRaw("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Type: text/html\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks[:at])
		switch got := r.lookup("a#", "", nil); {
		case at < len(chunks) && got.err == nil:
			t.Errorf("a cut after %q: %+v", chunks[:at], got.head)
		case at == len(chunks) && (got.err != nil || string(got.rec.Document) != "abcde" || cap(got.rec.Document) != len("abcde")):
			t.Errorf("the whole page: %+v", got)
		}
	}
}

func TestAChunkedPageNeedsNoDownload(t *testing.T) {
	page := strings.Repeat("0123456789", 3000)
	for _, header := range []string{"Cache-Control: max-age=60", `Cache-Control: max-age=60|Etag: "1"`, "Cache-Control: no-store"} { // two of them have their beginning examined
		r := newRig(t, func(o *mirror.Options) {
			o.Contents = []mirror.ContentRule{{Path: "/simple/*", Kind: mirror.ContentIndex}}
		})
		r.answer(200, "Content-Type: text/html|"+header, page)
		store := bodies.New(bodies.Options{})
		store.Close() // it begins no download
		testkit.Eventually(t, "a page that comes in time, with "+header, func() error {
			ctx, _ := r.options.NewTicket(bodies.With(t.Context(), store), "simple/a/#", nil)
			rec, err := r.Lookup(ctx, "simple/a/#", nil)
			if err == nil && string(rec.Document) != page {
				t.Fatalf("%s: got %d bytes", header, len(rec.Document))
			}
			return err
		})
	}
}
