package headers

import (
	"math"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// MaxDelta is what a greater number of seconds counts as (RFC 9111, section 1.2.2).
const MaxDelta = math.MaxInt32 * time.Second

// DeltaSeconds reads a number of seconds, as in Age and max-age. For anything but
// digits it returns 0 and false.
func DeltaSeconds(s string) (d time.Duration, ok bool) {
	if s == "" {
		return 0, false
	}
	for _, c := range []byte(s) {
		if c < '0' || c > '9' {
			return 0, false
		}
		d = min(10*d+time.Duration(c-'0'), MaxDelta/time.Second)
	}
	return d * time.Second, true
}

// CacheControl has the directives of a request or a response. It only says what was
// sent: each port and each client of a registry decides what follows from that.
//
// Where the header is malformed or contradicts itself, the strictest reading counts, as
// RFC 9111 advises in section 4.2.1:
//
//   - Of repeated numbers the lowest counts, and a number that cannot be read is 0.
//   - A member with wrong syntax, such as a semicolon or an open quote, allows nothing.
//     But each of its words that restricts caching counts, and sets its number to 0.
//   - private and no-store count even in the argument of another directive, because two
//     stray quotes would otherwise make a private response public.
type CacheControl struct {
	MaxAge, SMaxAge, StaleWhileRevalidate, StaleIfError Delta

	NoStore, NoCache, Private, MustRevalidate, ProxyRevalidate, OnlyIfCached bool
	Public, MustUnderstand                                                   bool
}

// Warming is the directive of Cache-Control by which a request says that it only fills the cache.
// Other caches and origins ignore it, and it changes no cache key.
const Warming = "edgecache-warm"

// Inspecting is the directive by which a lookup on the admin port says that it is no client's.
const Inspecting = "edgecache-inspect"

// A Delta is the argument of a directive that takes seconds.
type Delta struct {
	Value   time.Duration
	Present bool
	Invalid bool // the directive has an argument that is no number, or has none
}

// lower applies one occurrence of the directive.
func (d *Delta) lower(to time.Duration) {
	if !d.Present || to < d.Value {
		d.Value, d.Present = to, true
	}
}

// ParseCacheControl reads all lines of the header Cache-Control.
func ParseCacheControl(lines []string) (c CacheControl) {
	for _, line := range lines {
		c.Add(line)
	}
	return c
}

// Add reads one more line of Cache-Control. It ignores unknown directives, allocates
// nothing, and keeps no part of line.
func (c *CacheControl) Add(line string) {
	for line != "" {
		var member string
		member, line = CutMember(line)
		c.addMember(member)
	}
}

func (c *CacheControl) addMember(member string) {
	name, argument, _ := strings.Cut(member, "=")
	name = strings.Trim(name, " \t")
	argument, wellFormed := parseArgument(strings.Trim(argument, " \t"))
	flag, delta := c.field(name)
	if delta != nil {
		seconds, ok := DeltaSeconds(argument)
		if delta.lower(seconds); ok {
			return
		}
		delta.Invalid = true
	}
	if !wellFormed || !isToken(name) {
		c.addMalformed(member)
		return
	}
	if flag != nil {
		*flag = true
	}
	for word, rest := cutToken(argument); word != ""; word, rest = cutToken(rest) {
		if flag, _ := c.field(word); flag == &c.Private || flag == &c.NoStore {
			*flag = true
		}
	}
}

// addMalformed applies the words of a member that restrict caching.
func (c *CacheControl) addMalformed(member string) {
	for word, rest := cutToken(member); word != ""; word, rest = cutToken(rest) {
		switch flag, delta := c.field(word); {
		case delta != nil:
			delta.lower(0)
		case flag != nil && flag != &c.Public && flag != &c.MustUnderstand:
			*flag = true
		}
	}
}

// field returns where a directive is kept, which is either a flag or a number. For an
// unknown name both are nil.
func (c *CacheControl) field(name string) (*bool, *Delta) {
	is := func(known string) bool { return len(name) == len(known) && strings.EqualFold(name, known) }
	switch {
	case is("max-age"):
		return nil, &c.MaxAge
	case is("s-maxage"):
		return nil, &c.SMaxAge
	case is("stale-while-revalidate"):
		return nil, &c.StaleWhileRevalidate
	case is("stale-if-error"):
		return nil, &c.StaleIfError
	case is("no-store"):
		return &c.NoStore, nil
	case is("no-cache"):
		return &c.NoCache, nil
	case is("private"):
		return &c.Private, nil
	case is("must-revalidate"):
		return &c.MustRevalidate, nil
	case is("proxy-revalidate"):
		return &c.ProxyRevalidate, nil
	case is("only-if-cached"):
		return &c.OnlyIfCached, nil
	case is("public"):
		return &c.Public, nil
	case is("must-understand"):
		return &c.MustUnderstand, nil
	}
	return nil, nil
}

// ParseCDNCacheControl reads all lines of CDN-Cache-Control, which is a structured
// field (RFC 9213) and so has a stricter syntax. It reports false if the header is
// absent or invalid, and then Cache-Control counts.
func ParseCDNCacheControl(lines []string) (c CacheControl, ok bool) {
	for member := range Members(lines...) {
		member, _, _ = strings.Cut(member, ";")
		name, value, _ := strings.Cut(member, "=")
		flag, delta := c.field(name)
		seconds, isNumber := DeltaSeconds(value)
		isKey := name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_-.*") == ""
		switch {
		case !isKey, delta != nil && !isNumber:
			return CacheControl{}, false
		case value == "?0":
			continue
		case delta != nil:
			*delta = Delta{Value: seconds, Present: true}
		case flag != nil:
			*flag = true
		}
		ok = true
	}
	return c, ok
}

// parseArgument returns the argument of a directive without its quotes. Escapes stay,
// because no known directive needs one. ok is false unless s is empty, a token or a
// quoted string.
func parseArgument(s string) (argument string, ok bool) {
	if !strings.HasPrefix(s, `"`) {
		return s, s == "" || isToken(s)
	}
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '"':
			if i < len(s)-1 {
				return s, false
			}
			return s[1:i], true
		}
	}
	return s, false
}

func isToken(s string) bool {
	token, _ := cutToken(s)
	return s != "" && token == s
}

// cutToken returns the first token in s, and what follows it. It skips all other bytes.
func cutToken(s string) (token, rest string) {
	begin := 0
	for begin < len(s) && !httpguts.IsTokenRune(rune(s[begin])) {
		begin++
	}
	end := begin
	for end < len(s) && httpguts.IsTokenRune(rune(s[end])) {
		end++
	}
	return s[begin:end], s[end:]
}
