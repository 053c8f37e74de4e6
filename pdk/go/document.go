package edgecache

import "unsafe"

// rewrites is what the filter has registered.
var rewrites func(*Call, *Document) Verdict

// Rewriter registers a function that changes documents before they are served,
// such as the description of an MCP server. It must be called in an init
// function. The manifest must say may: [rewrite]. The [Call] has the request and
// the record, but no instances. The result is d.Verdict, [Pass], or that of
// [Call.Fail]. The host never changes a document that is signed.
func Rewriter(rewrite func(c *Call, d *Document) Verdict) { rewrites = rewrite }

// mostEdits is how many changes the host accepts.
const mostEdits = 1024

// A Document is a document that the filter may change.
type Document struct {
	call  *Call
	text  string   // the copy that Text has made
	texts []string // the new texts, so that they are there when the host reads them
}

// document is used for all calls, because there is one at a time.
var document Document

// An edit says which part of the document a text replaces.
type edit struct{ from, to, off, length uint32 }

// Text returns the document without the changes of Replace.
func (d *Document) Text() string {
	if d.text == "" {
		d.text = clone(d.call.view(d.call.document, d.call.documentLength))
	}
	return d.text
}

// Replace replaces the bytes from one place in Text up to another by a text. The
// places of later calls are higher, and still count in the unchanged Text. There
// are at most 1024 changes.
func (d *Document) Replace(from, to int, text string) {
	n := len(d.texts)
	if n == mostEdits {
		panic("edgecache: more than 1024 changes of a document")
	}
	d.texts = append(d.texts, text)
	at := uintptr(unsafe.Pointer(unsafe.StringData(text))) - uintptr(unsafe.Pointer(d.call))
	*(*edit)(d.call.at(d.call.out + uint32(n)*uint32(unsafe.Sizeof(edit{})))) = edit{uint32(from), uint32(to), uint32(at), uint32(len(text))}
}

// Verdict makes the changes.
func (d *Document) Verdict() Verdict {
	if len(d.texts) == 0 {
		return Pass
	}
	return actEdit | Verdict(len(d.texts))<<32
}

// rewrite implements ec_rewrite.
func rewrite(c *Call) Verdict {
	if rewrites == nil {
		return Pass.Cacheable()
	}
	document = Document{call: c, texts: document.texts[:0]}
	return rewrites(c, &document)
}
