package http

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strconv"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

// pieces yields the JSON of one result. It returns false if yield does.
func (o *item) pieces(yield func(string) bool) bool {
	if !o.looked {
		o.err = problem.Internal.Because("the error is in the log")
	}
	end := "}"
	if left := o.result.TTL.Milliseconds(); left > 0 {
		end = `,"ttl_ms":` + strconv.FormatInt(left, 10) + "}"
	}
	if o.result.Stale && !o.result.Lags() {
		end = `,"frozen":true` + end
	}
	if o.result.Limited {
		end = `,"grace_ms":` + strconv.FormatInt(max(o.result.Left-max(o.result.TTL, 0), 0).Milliseconds(), 10) + end
	}
	if o.err != nil {
		p := problem.Of(o.err)
		if errors.Is(o.err, registry.ErrNotFound) {
			end = `,"age_ms":` + strconv.FormatInt(max(o.result.Age, 0).Milliseconds(), 10) + end
			if o.result.Index > 0 {
				end = `,"index":` + strconv.FormatUint(o.result.Index, 10) + end
			}
		}
		return yield(`{"status":`+strconv.Itoa(p.Status)+`,"problem":`) && yield(asString(p.Append(nil))) && yield(end)
	}
	if !yield(`{` + unfilteredField(o.result.Unfiltered()) + `"status":` + strconv.Itoa(fasthttp.StatusOK)) {
		return false
	}
	if o.doc != nil {
		return o.document(yield) && yield(end)
	}
	if !yield(`,"service":`) {
		return false
	}
	for piece := range registry.AnswerPieces(o.result.Record, &o.result.Selection, o.result.Age, o.result.Stale) {
		if !yield(piece) {
			return false
		}
	}
	return yield(end)
}

// passing reports whether the registry wants nobody to keep the answer. The node
// keeps it all the same if its configuration says for how long.
func passing(a *registry.Answer) bool {
	return a.Record != nil && a.Record.Wishes.NoStore && !a.Hit && !a.Stored
}

// document yields the fields of a result with view=document.
func (o *item) document(yield func(string) bool) bool {
	rec := o.result.Record
	b := strconv.AppendInt([]byte(`,"age_ms":`), max(o.result.Age, 0).Milliseconds(), 10)
	b = strconv.AppendBool(append(b, `,"stale":`...), o.result.Stale)
	b = registry.AppendString(append(b, `,"name":`...), rec.Key.Name)
	b = registry.AppendString(append(b, `,"registry":`...), rec.Key.Registry)
	b = strconv.AppendUint(append(b, `,"index":`...), o.result.Index, 10)
	for i, tag := range rec.Tags {
		opening := `,"tags":[`
		if i > 0 {
			opening = ","
		}
		b = registry.AppendString(append(b, opening...), tag)
	}
	if len(rec.Tags) > 0 {
		b = append(b, ']')
	}
	if o.narrowed {
		b = append(b, `,"kept":[`...)
		for i, pick := range o.result.Selection.Picks {
			if i > 0 {
				b = append(b, ',')
			}
			b = registry.AppendString(b, rec.Instances[pick].ID)
		}
		b = append(b, ']')
	}
	b = registry.AppendString(append(b, `,"media_type":`...), o.media)
	if embeds(o.doc) {
		return yield(asString(append(b, `,"document":`...))) && yield(asString(o.doc))
	}
	b = base64.StdEncoding.AppendEncode(append(b, `,"document_base64":"`...), o.doc)
	return yield(asString(append(b, '"')))
}

// embeds reports whether a document can stand in a JSON text, from which
// clients get exactly its bytes. They do not get the spaces around a value.
func embeds(doc []byte) bool {
	return len(bytes.TrimSpace(doc)) == len(doc) && utf8.Valid(doc) && json.Valid(doc) && !tooDeep(doc)
}

// mostNested bounds the levels of an embedded document. Parsers have limits, and one
// document beyond them would make all results of the answer unreadable.
const mostNested = 100

// tooDeep reports whether valid JSON has more than mostNested levels.
func tooDeep(doc []byte) bool {
	depth, quoted := 0, false
	for i := 0; i < len(doc) && depth <= mostNested; i++ {
		switch c := doc[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return depth > mostNested
}
