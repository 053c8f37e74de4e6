package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// MaxName is the longest name of a service, in bytes.
const MaxName = 512

// A Key identifies a record by its registry and its name. An empty Registry
// means "resolved through all registries" in a lookup, and "in any registry" in
// a selector.
type Key struct{ Registry, Name string }

// String returns "registry/name", or the name alone without a registry.
func (k Key) String() string {
	if k.Registry == "" {
		return k.Name
	}
	return k.Registry + "/" + k.Name
}

// CheckName returns an error that says what is wrong with the name of a
// service: 1 to 512 bytes of UTF-8 without control characters and without
// empty, "." or ".." segments.
func CheckName(name string) error {
	if err := checkText(name, MaxName); err != nil {
		return err
	}
	switch segment, odd := oddSegment(name); {
	case odd && segment == "":
		return errors.New("name has an empty segment; write it without a leading, trailing or doubled /")
	case odd:
		return fmt.Errorf("name has the segment %q", segment)
	}
	return nil
}

func checkText(name string, most int) error {
	switch {
	case name == "":
		return errors.New("name is empty")
	case len(name) > most:
		return fmt.Errorf("name has %d bytes, the most is %d", len(name), most)
	case isPrintableASCII(name):
		return nil
	case !utf8.ValidString(name):
		return errors.New("name is not valid UTF-8")
	}
	for i := 0; i < len(name); i++ {
		if c := name[i]; c < 0x20 || c == 0x7f {
			return fmt.Errorf("name has the control character 0x%02x at byte %d", c, i)
		}
	}
	if strings.ContainsFunc(name, isC1) {
		return errors.New("name has a control character")
	}
	return nil
}

// oddSegment returns the first segment that would change the meaning of a path.
func oddSegment(name string) (segment string, odd bool) {
	for rest, more := name, true; more; {
		segment, rest, more = strings.Cut(rest, "/")
		if segment == "" || segment == "." || segment == ".." {
			return segment, true
		}
	}
	return "", false
}

func isPrintableASCII(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

func isC1(r rune) bool { return r >= 0x80 && r <= 0x9f }

// CheckLabel returns an error unless label can name a registry, filter, node
// or token: [a-z0-9.-], 1 to 63 characters.
func CheckLabel(label string) error {
	if label == "" || len(label) > 63 {
		return fmt.Errorf("%q: 1 to 63 characters of a-z, 0-9, '.' and '-' expected", label)
	}
	for i := 0; i < len(label); i++ {
		c := label[i]
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '.' && c != '-' {
			return fmt.Errorf("%q: a-z, 0-9, '.' and '-' expected, found %q", label, c)
		}
	}
	return nil
}

// A Kind says what a registry lists. Each registry has one kind.
type Kind string

// These are the kinds.
const (
	KindService Kind = "service"
	KindAgent   Kind = "agent"
	KindMCP     Kind = "mcp"   // MCP servers
	KindTools   Kind = "tools" // the tools of MCP servers; a record has the name of its server
	KindValue   Kind = "value" // values of any format, which are the documents of their records
)

// KindKeys is the kind of the registry that a node adds for the keys of a Consul.
// Keys may be secrets, so only lookups and subscriptions that name this kind get
// them. [Kinds] and [ParseKind] do not know it, so that no client can name it.
const KindKeys Kind = "keys"

// KindResponse is the kind of a mirror, whose records are the responses of an HTTP
// API and whose names are the requests. As with [KindKeys], only lookups that name
// this kind get them, and no client can name it.
const KindResponse Kind = "response"

// Closed reports whether records of the kind are only for callers that name it.
func (k Kind) Closed() bool { return k == KindKeys || k == KindResponse }

// Kinds returns all kinds that a configuration or a client may name.
func Kinds() []Kind { return []Kind{KindService, KindAgent, KindMCP, KindTools, KindValue} }

// ParseKind returns the kind with the given name. An empty name is an error.
func ParseKind(s string) (Kind, error) {
	if k := Kind(s); slices.Contains(Kinds(), k) {
		return k, nil
	}
	return "", fmt.Errorf("kind %q: service, agent, mcp, tools or value expected", s)
}
