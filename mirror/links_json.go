package mirror

import (
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/base/seeded"
)

// JSONLinks replaces the links in JSON on its way to a client, and restores them in a write of any [Syntax]. It is safe for concurrent use.
//
// Several URLs may reach a client as one: those of equal servers, their spellings, and the mirror's own if the origin has stored that.
// So JSONLinks remembers where a document had another base URL than the usual one, for the next write to its path.
type JSONLinks struct {
	links   []Link
	ownPath string // by which a request may name this mirror
	usual   int    // which of links the origin writes for itself, or [asWritten]

	hasher seeded.Hasher
	// unusual has the hash of a link's place, whose low bits say what the origin had there. A new one may displace another.
	unusual [1 << 12]atomic.Uint64

	mu        sync.Mutex // protects spellings
	spellings []string   // of links, as the origin has written them with another port or case; it only grows
}

const (
	asWritten    = -1 // in place of an index of links: the origin has the mirror's URL too
	choiceBits   = 1<<16 - 1
	maxSpellings = 32
)

// mirrorsPath is followed by the name of one of the mirrors on a port.
const mirrorsPath = "/_mirrors"

// NewJSONLinks returns one for [Options.Links].
func (o *Options) NewJSONLinks() *JSONLinks {
	j := &JSONLinks{links: o.Links(), ownPath: mirrorsPath + "/" + o.Name, hasher: seeded.NewHasher()}
	host, isConfigured := o.configured("Host")
	j.usual = slices.IndexFunc(j.links, func(l Link) bool {
		return l.Path == "" && (!isConfigured || strings.Contains(l.URL+"/", "://"+host+"/"))
	})
	if o.PreserveHost { // the origin knows itself by the mirror's name
		j.usual = asWritten
	}
	return j
}

// Replace is [ReplaceLinks] for the JSON at a target. The links to second hosts stay unless withHosts is set.
func (j *JSONLinks) Replace(body io.Reader, packed bool, target, base string, withHosts bool) io.Reader {
	path := pathOfTarget(target)
	return newJSONReplacer(body, packed, eachBase(func(text []byte, at int) (int, string) {
		for i, l := range j.links {
			if length, ok := matchBase(text[at:], l.URL, nextInString); ok && (withHosts || l.Path == "") {
				choice := j.choiceOf(i, text[at:at+length])
				j.note(j.placeOf(path, text, at, length, l.Path), choice, choice == i && (l.Path != "" || i == j.usual))
				return length, base + l.Path
			}
		}
		if length, below, usual := j.cutMirror(text[at:], base, nextInString); length > 0 {
			j.note(j.placeOf(path, text, at, length, below), asWritten, usual == asWritten)
		}
		return 0, ""
	}))
}

// A Write is a request whose body may have links to the mirror.
type Write struct {
	Target string
	Base   string // the mirror's URL as the client knows it
	Syntax Syntax

	ContentType string // it has the boundary for [SyntaxParts]
}

// Restore undoes [JSONLinks.Replace] and [ReplaceLinks] in the body of a write. It holds a fixed amount of memory.
func (j *JSONLinks) Restore(body io.Reader, packed bool, w Write) io.Reader {
	return j.restorer(body, packed, w)
}

// RestoreText is [JSONLinks.Restore] for a query or a header.
func (j *JSONLinks) RestoreText(text string, w Write) string {
	if !mayHaveURL([]byte(text)) {
		return text
	}
	restored, _ := io.ReadAll(j.Restore(strings.NewReader(text), false, w)) // memory does not fail
	return string(restored)
}

// ErrNeedsRestoring is the error of [JSONLinks.Unchanged].
var ErrNeedsRestoring = errors.New("the body has a link to the mirror")

// Unchanged returns the bytes of an unpacked body, and fails before the first that [JSONLinks.Restore] would change.
func (j *JSONLinks) Unchanged(body io.Reader, w Write) io.Reader {
	return unchanged{j.restorer(body, false, w)}
}

type unchanged struct{ *replacer }

func (u unchanged) Read(p []byte) (int, error) {
	n, err := u.replacer.Read(p)
	if u.changed {
		return 0, ErrNeedsRestoring
	}
	return n, err
}

// NeedsRestoring reads an unpacked body until it is known whether [JSONLinks.Restore] would change it.
// XML with a signature needs to stay as it is, and may have that at its end.
func (j *JSONLinks) NeedsRestoring(body io.Reader, w Write) (bool, error) {
	r := j.restorer(body, false, w)
	for r.err == nil {
		r.advance()
		r.out.Reset()
		if r.changed && w.Syntax != SyntaxXML {
			return true, nil
		}
	}
	if r.err != io.EOF {
		return false, r.err
	}
	return r.changed && !r.signed, nil
}

func (j *JSONLinks) restorer(body io.Reader, packed bool, w Write) *replacer {
	switch w.Syntax {
	case SyntaxForm:
		r := newReplacer(body, packed, longestReference, eachBase(inForm(j.restoreUsual(w.Base, nextInForm))))
		r.unfinished = unfinishedField
		return r
	case SyntaxText:
		return newReplacer(body, packed, longestReference, eachBase(j.restoreUsual(w.Base, nextInText)))
	case SyntaxXML:
		return newXMLReplacer(body, packed, j.restoreUsual(w.Base, nextInXML))
	case SyntaxParts:
		return j.newPartsReplacer(body, packed, w)
	}
	return newJSONReplacer(body, packed, eachBase(j.restoreNoted(w)))
}

// restoreUsual is for the bodies in which a link has no place that a read could have noted.
func (j *JSONLinks) restoreUsual(base string, next decoder) replacement {
	return func(text []byte, at int) (int, string) {
		length, _, usual := j.cutMirror(text[at:], base, next)
		if usual == asWritten {
			return 0, ""
		}
		return length, j.urlOf(usual)
	}
}

func (j *JSONLinks) restoreNoted(w Write) replacement {
	path := pathOfTarget(w.Target)
	return func(text []byte, at int) (int, string) {
		length, below, choice := j.cutMirror(text[at:], w.Base, nextInString)
		if length == 0 {
			return 0, ""
		}
		place := j.placeOf(path, text, at, length, below)
		if noted := j.slot(place).Load(); noted&^choiceBits == place {
			choice = int(noted&choiceBits) + asWritten
		}
		if choice == asWritten {
			return 0, ""
		}
		return length, j.urlOf(choice)
	}
}

// choiceOf returns the index of a link, or a further number if the origin has spelled that link in its own way.
func (j *JSONLinks) choiceOf(link int, written []byte) int {
	if string(written) == j.links[link].URL {
		return link
	}
	url, _ := urlInString(written)
	if string(url) == j.links[link].URL {
		return link
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if at := slices.IndexFunc(j.spellings, func(known string) bool { return known == string(url) }); at >= 0 {
		return len(j.links) + at
	}
	if len(j.spellings) == maxSpellings {
		return link
	}
	j.spellings = append(j.spellings, string(url))
	return len(j.links) + len(j.spellings) - 1
}

// urlOf returns the base URL for a result of [JSONLinks.choiceOf].
func (j *JSONLinks) urlOf(choice int) string {
	if choice < len(j.links) {
		return j.links[choice].URL
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.spellings[choice-len(j.links)]
}

// cutMirror returns the length of the mirror's URL at the start of a text, or 0. That includes the path of a second host,
// which is below. usual is the link that it stands for.
func (j *JSONLinks) cutMirror(text []byte, base string, next decoder) (length int, below string, usual int) {
	root, ok := matchBase(text, base, next)
	if !ok {
		return 0, "", asWritten
	}
	if more, isOwn := matchBase(text[root:], j.ownPath, next); isOwn {
		root += more
	} else if _, isOther := matchBase(text[root:], mirrorsPath, next); isOther { // no URL of the origin stands for it
		return 0, "", asWritten
	}
	length, usual = root, j.usual
	for i, l := range j.links {
		if more, ok := matchBase(text[root:], l.Path, next); ok && len(l.Path) > len(below) {
			length, below, usual = root+more, l.Path, i
		}
	}
	return length, below, usual
}

// placeOf identifies a link by its document, its field and its path on the mirror. Its base URL has length bytes at an offset of text.
func (j *JSONLinks) placeOf(path string, text []byte, at, length int, below string) uint64 {
	rest, isURL := urlInString(text[at+length:])
	place := strconv.AppendBool(make([]byte, 0, 512), isURL) // a text is never replaced, and must not pass for the bare base URL
	for _, part := range [...][]byte{[]byte(path), keyBefore(text[max(at-lookBehind, 0):at]), []byte(below), rest} {
		place = append(append(place, part...), 0)
	}
	return j.hasher.Bytes(place) &^ choiceBits
}

func (j *JSONLinks) slot(place uint64) *atomic.Uint64 {
	return &j.unusual[place/(choiceBits+1)%uint64(len(j.unusual))]
}

func (j *JSONLinks) note(place uint64, choice int, isUsual bool) {
	if slot := j.slot(place); !isUsual {
		slot.Store(place | uint64(choice-asWritten))
	} else if noted := slot.Load(); noted&^choiceBits == place {
		slot.CompareAndSwap(noted, 0)
	}
}

// pathOfTarget returns a copy, because a body may be read after its request has ended.
func pathOfTarget(target string) string {
	path, _, _ := strings.Cut(target, "?")
	return strings.Clone(path)
}
