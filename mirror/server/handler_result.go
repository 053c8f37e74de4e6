package server

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unsafe"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A result is a handler's response, in the form in which hits are sent, or else its verdict. Nobody changes it.
type result struct {
	head   *head
	own    *registry.Record // has only the body; nil: that is the one of an input
	passes int              // which input, among the fetches
	terms

	verdict *verdict // if it is set, the result has no head and no body
}

func (r *result) size() int {
	if r.verdict != nil {
		return int(unsafe.Sizeof(*r)) + r.verdict.size()
	}
	size := r.head.DerivedSize() + len(r.head.exchange)
	if r.own != nil {
		size += int(unsafe.Sizeof(*r.own)) + cap(r.own.Document)
	}
	return size
}

// passed returns the input whose body the result has, or nil.
func (r *result) passed(inputs []*input) *input {
	if r.passes < 0 {
		return nil
	}
	return inputs[r.passes]
}

// hasBodyIn reports whether the result needs no body of these inputs, or finds it whole.
func (r *result) hasBodyIn(inputs []*input) bool {
	return r.verdict != nil || r.own != nil || inputs[r.passes].head != nil
}

// takeResult makes a result of what a handler has returned, and keeps that if it may. If its body is still
// to come, the result has no head, and streamed is the response.
func (ch *chain) takeResult(k *call, made *web.Result) (_ *result, streamed *http.Response, _ error) {
	if made.Body.Flows { // the handler may yet read who the client is, so no shared cache must keep this
		k.noteHeader(web.HeaderClient)
	}
	trace := k.end()
	if err := checkResult(made); err != nil {
		ch.tellUnused(k, "the response is invalid: "+err.Error())
		k.server.log.Warn("a handler has returned an invalid response", "mirror", ch.setup.Name, "handler", ch.handler.Name, "err", err)
		return nil, nil, ch.failed(k, err)
	}
	inputs := inputsOf(trace)
	r := &result{passes: slices.IndexFunc(inputs, func(in *input) bool { return in.Body == made.Body })}
	r.terms = k.termsOf(made, inputs)
	var stream io.Reader
	if from := r.passed(inputs); from == nil || from.head == nil {
		var err error
		if stream, err = r.takeBody(made, inputs); err != nil {
			return nil, nil, ch.failed(k, err)
		}
	}
	if k.restsOnStaleCheck(made.Status, r.passed(inputs), inputs) {
		return nil, nil, ch.refuseDoubtful(inputs)
	}
	packs := k.gzip && worthPacking(made, r.own, inputs)
	if packs && r.own != nil {
		r.own.Document = pack(r.own.Document)
	} else if packs {
		stream = packFlow(stream)
	}
	header := k.headerOfResult(made, trace, inputs, r)
	if packs {
		header.Set("Content-Encoding", "gzip")
		addVary(header, "Accept-Encoding")
	}
	why := whyNotKept(k, made, &r.terms, trace, stream != nil)
	ch.tellNotKept(k, why)
	ch.inputs, ch.standing, ch.handled = inputs, worstOf(inputs), handledBecause(why)
	if stream != nil {
		return r, &http.Response{StatusCode: made.Status, Header: header, ContentLength: made.Body.Length, Body: io.NopCloser(stream)}, nil
	}
	if r.makeHead(made.Status, header, inputs); why == "" {
		ch.keep(k.asker, trace, r)
	}
	return r, nil, nil
}

func checkResult(made *web.Result) error {
	if made.Status < http.StatusOK || made.Status > 599 {
		return errors.New("a status from 200 to 599 expected")
	}
	return checkHeader(made.Header)
}

// takeBody makes a body in memory the result's own, unless it is a copy of a stored one. It returns any other.
func (r *result) takeBody(made *web.Result, inputs []*input) (io.Reader, error) {
	sent, stream, err := made.Body.Take()
	switch {
	case err != nil || stream != nil:
		return stream, err
	case r.passes >= 0: // it keeps its validators and its coding
		return bytes.NewReader(sent), nil
	}
	r.passes = slices.IndexFunc(inputs, func(in *input) bool { return in.isCopiedBy(made.Header, sent) })
	if r.passes < 0 {
		r.own = &registry.Record{Document: sent}
	}
	return nil, nil
}

// isCopiedBy reports whether a result has the stored bytes of an input, and its validators.
func (in *input) isCopiedBy(h http.Header, body []byte) bool {
	validator := cmp.Or(h.Get("Etag"), h.Get("Last-Modified"))
	same := validator != "" && validator == cmp.Or(in.Header.Get("Etag"), in.Header.Get("Last-Modified"))
	stored := in.head != nil && !in.head.Gzip
	return same && stored && bytes.Equal(in.record.Document, body)
}

// headerOfResult returns the handler's headers, made true of the body and of what the result depends on.
func (k *call) headerOfResult(made *web.Result, trace []read, inputs []*input, r *result) http.Header {
	h := make(http.Header, len(made.Header)+2)
	maps.Copy(h, made.Header)
	maps.DeleteFunc(h, func(name string, lines []string) bool {
		ofInput := (r.own != nil || made.Body.Flows) && describesBytes(name) && isCopied(inputs, name, lines)
		return ofInput || len(lines) == 0 || isOfFraming(name)
	})
	mirror.EndToEnd(h)
	k.localLocation(h)
	if made.Body.Gzip { // the handler has not seen that header
		h.Set("Content-Encoding", "gzip")
	}
	if k.method != http.MethodGet {
		maps.Copy(h, k.setup.Rule(k.target).ReplaceHeaders(h))
		return h
	}
	if made.Status == http.StatusOK {
		k.setValidators(h, r.own, r.passed(inputs))
	}
	limitFreshness(h, inputs, r.own != nil && made.Cacheable && !made.Volatile)
	maps.Copy(h, k.setup.Rule(k.target).ReplaceHeaders(h))
	k.limitSharing(h, trace)
	return h
}

// isOfFraming reports whether a header says how a handler has got a response, and not what it has got.
func isOfFraming(name string) bool {
	return name == "Content-Length" || name == "Age" || name == web.HeaderStale
}

// isCopied reports whether a header of a result is that of an input.
func isCopied(inputs []*input, name string, lines []string) bool {
	return slices.ContainsFunc(inputs, func(in *input) bool {
		return in.Header[name] != nil && strings.Join(in.Header[name], ", ") == strings.Join(lines, ", ")
	})
}

// describesBytes reports whether a header is false once the body has changed.
func describesBytes(name string) bool {
	return isChecksum(name) || slices.Contains(ofBytes, name)
}

var ofBytes = slices.Concat(ofPacked, ofIndexBytes, []string{"Docker-Content-Digest", "Last-Modified"})

func (r *result) makeHead(status int, header http.Header, inputs []*input) {
	h := headOfOwn(&http.Response{StatusCode: status, Header: header})
	if h.ofHandler, h.Gzip = true, mirror.IsGzip(header); r.own == nil {
		from := inputs[r.passes].head
		h.Packed, h.archive = from.Packed, from.archive
	} else if len(r.own.Document) > bodies.Tiny {
		h.spillID = bodies.NewID()
	}
	h.Fields = make(mirror.Fields, 0, len(header)+1)
	for name, lines := range header {
		for _, line := range lines {
			h.Fields = append(h.Fields, mirror.Field{Name: name, Value: line})
		}
	}
	h.Fields.Sort()
	exchange := string(appendLines(make([]byte, 0, 1<<10), nil, h.Fields, func(name string) bool { return name != "Date" && mirror.IsPerExchange(name) }))
	h.writeLines(&mirror.Rule{})
	h.exchange, r.head = exchange, h // with the request IDs, which only a record leaves out
}
