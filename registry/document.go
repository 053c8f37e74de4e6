package registry

import (
	"errors"
	"slices"
	"strings"
)

// OwnDocument stands for the record's own document where the index of a version
// is expected.
const OwnDocument = -1

// Document returns a document as the request may see it, with its media type:
// that of rec.Versions[version] or, for [OwnDocument], that of the record. Every
// protocol gets the documents that it serves from here, because filters may
// hide instances in them, or rewrite them. Nobody may change the bytes. Without such
// a filter, they are those of the registry, and Document allocates nothing. If there is
// no document, the error matches [ErrNoDocument], as does [ErrHiddenDocument]. attrs may be
// nil if there are no filters.
func (a *Answerer) Document(attrs Attrs, rec *Record, version int) (doc []byte, mediaType string, err error) {
	doc, mediaType, _, err = a.Rewritten(attrs, rec, version)
	return doc, mediaType, err
}

// Rewritten is [Answerer.Document], and also returns the filters that have failed,
// so that the document goes out without them.
func (a *Answerer) Rewritten(attrs Attrs, rec *Record, version int) (doc []byte, mediaType string, unfiltered []string, err error) {
	return a.RewrittenWith(attrs, rec, version, nil)
}

// RewrittenWith is [Answerer.Rewritten] for an answer that also names the instances which the
// filters have picked. The document has at least those.
func (a *Answerer) RewrittenWith(attrs Attrs, rec *Record, version int, picks []int32) (doc []byte, mediaType string, unfiltered []string, err error) {
	doc, mediaType = rec.documentOf(version)
	if doc == nil {
		return nil, "", nil, &LookupError{Name: strings.Clone(rec.Key.Name), Err: ErrNoDocument}
	}
	if a.Filters == nil {
		return doc, mediaType, nil, nil
	}
	filters := a.Filters()
	hidden, unfiltered, err := hiddenOf(filters, attrs, rec, picks)
	if err != nil {
		return nil, "", nil, err
	}
	if len(hidden) > 0 && version == OwnDocument {
		if shorter := rec.documentWithout(hidden); shorter != nil {
			doc, hidden = shorter, nil
		}
	}
	before := doc
	for i := range filters {
		f := &filters[i]
		if f.Rewriter == nil || !f.covers(rec.Key) {
			continue
		}
		next, err := f.Rewriter.Rewrite(attrs, rec, version, doc)
		switch {
		case err == nil:
			doc = next
		case f.FailClosed, errors.Is(err, ErrFilterFailed):
			return nil, "", nil, &LookupError{Name: strings.Clone(rec.Key.Name), Err: &filterError{filter: f.Name, cause: err}}
		case !slices.Contains(unfiltered, f.Name):
			unfiltered = append(unfiltered, f.Name)
		}
	}
	if !rec.isRemoved(hidden, before, doc) {
		return nil, "", nil, &LookupError{Name: strings.Clone(rec.Key.Name), Err: ErrHiddenDocument}
	}
	return doc, mediaType, unfiltered, nil
}

// DocumentHash returns a hash for the ETag of a document that
// [Answerer.Document] returned. It is equal on all nodes. If no filter has
// changed the document, it is the record's [Record.Hash], which costs nothing.
func (r *Record) DocumentHash(version int, doc []byte) uint64 {
	if own, _ := r.documentOf(version); len(own) == len(doc) && (len(doc) == 0 || &own[0] == &doc[0]) {
		return r.hash
	}
	return hashBytes(doc)
}

func (r *Record) documentOf(version int) (doc []byte, mediaType string) {
	if version == OwnDocument {
		return r.Document, r.MediaType
	}
	v := &r.Versions[version]
	return v.Document, v.MediaType
}
