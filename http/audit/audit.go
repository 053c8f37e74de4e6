// Package audit writes and checks the audit log of a node: a file of JSON lines
// that say who changed what.
//
// Each line has a number, and the hash of the line before it. So the lines form a
// chain, also from one file to the next, and [Checker] finds where a line was
// changed or removed. A chain cannot tell that lines are missing at its end.
package audit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"
	"unicode"
	"unicode/utf16"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Options configure a Log. The tagged fields are the section `audit` of the
// configuration.
type Options struct {
	Path    string        `yaml:"path"`     // "": there is no audit log
	MaxSize registry.Size `yaml:"max_size"` // a file of this size is renamed, and a new one begins
	Keep    int           `yaml:"keep"`     // how many renamed files to keep

	Node   string       `yaml:"-"`
	Logger *slog.Logger `yaml:"-"` // nil: discard
}

// Defaults returns the default configuration.
func Defaults() Options { return Options{MaxSize: 100 << 20, Keep: 10} }

// Validate returns all mistakes in the tagged fields at once.
func (o Options) Validate() error {
	var errs []error
	if info, err := os.Stat(o.Path); o.Path != "" && err == nil && info.IsDir() {
		errs = append(errs, fmt.Errorf("path: %s is a directory, a file expected", o.Path))
	}
	if o.MaxSize < 64<<10 {
		errs = append(errs, fmt.Errorf("max_size: %s: at least 64KiB expected", o.MaxSize))
	}
	if o.Keep < 1 {
		errs = append(errs, fmt.Errorf("keep: %d: at least 1 expected", o.Keep))
	}
	return errors.Join(errs...)
}

// An Entry is one line of the log. Fields that do not apply are left out of it.
type Entry struct {
	Number    uint64     `json:"n,omitempty"`    // set by the log
	Time      string     `json:"time,omitempty"` // in UTC, set by the log
	Node      string     `json:"node,omitempty"` // set by the log
	What      string     `json:"what"`
	Who       string     `json:"who,omitempty"`     // the name of the token; "": nobody that the node knows
	From      string     `json:"from,omitempty"`    // the address of the client
	Via       string     `json:"via,omitempty"`     // the port, the protocol or the feed
	Request   string     `json:"request,omitempty"` // method and path
	Agent     string     `json:"agent,omitempty"`   // the program, as it calls itself
	Selectors []Selector `json:"selectors,omitempty"`
	Names     uint64     `json:"names,omitempty"` // how many names a feed has invalidated
	Mode      string     `json:"mode,omitempty"`
	Wait      string     `json:"wait,omitempty"`
	Name      string     `json:"name,omitempty"` // of the member or the plugin
	Key       string     `json:"key,omitempty"`  // the fingerprint of a key
	ID        string     `json:"id,omitempty"`   // of the invalidation
	Status    int        `json:"status,omitempty"`
	Problem   string     `json:"problem,omitempty"` // the last word in the type of the problem
	Detail    string     `json:"detail,omitempty"`
	Lost      uint64     `json:"lost,omitempty"` // how many lines are missing before this one
	Prev      string     `json:"prev,omitempty"` // the hash of the line before, set by the log

	Began time.Time `json:"-"` // becomes Time; zero: now
}

// A Selector is a [registry.Selector] in the words of the API.
type Selector struct {
	Service  string `json:"service,omitempty"`
	Tag      string `json:"tag,omitempty"`
	Prefix   string `json:"prefix,omitempty"`
	Registry string `json:"registry,omitempty"`
	All      bool   `json:"all,omitempty"`
	Host     string `json:"host,omitempty"`
}

// Selectors converts selectors.
func Selectors(list []registry.Selector) []Selector {
	out := make([]Selector, len(list))
	for i, s := range list {
		out[i] = Selector{mirror.Shown(s.Key.Name), s.Tag, mirror.Shown(s.Prefix), s.Key.Registry, s.All, s.Host}
	}
	return out
}

// timeForm has milliseconds even if they are 0.
const timeForm = "2006-01-02T15:04:05.000Z"

// encode returns an entry as JSON in which every character is visible.
func encode(e *Entry) []byte {
	var out bytes.Buffer
	form := json.NewEncoder(&out)
	form.SetEscapeHTML(false)
	if err := form.Encode(e); err != nil {
		panic(err) // never happens, because all fields are strings and numbers
	}
	return escape(bytes.TrimSpace(out.Bytes()))
}

// escape escapes the control and format characters that JSON allows in strings,
// because a terminal obeys some of them.
func escape(text []byte) []byte {
	if !slices.ContainsFunc(text, func(b byte) bool { return b >= 0x7f }) {
		return text // JSON escapes the others itself
	}
	out := make([]byte, 0, len(text)+16)
	for _, r := range string(text) {
		switch {
		case !unicode.In(r, unicode.Cc, unicode.Cf):
			out = append(out, string(r)...)
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			out = fmt.Appendf(out, `\u%04x\u%04x`, high, low)
		default:
			out = fmt.Appendf(out, `\u%04x`, r)
		}
	}
	return out
}
