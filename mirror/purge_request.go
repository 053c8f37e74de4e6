package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/edgecache/edgecache/registry"
)

// Varnish has no protocol for purges: each application brings a configuration of its own, and puts what it
// means into the method, the target, any header or the body. So the node lists what it understands, and
// not the dialects. Whatever else a request has may select further pages.

// MethodPurge is the usual method of a purge.
const MethodPurge = "PURGE"

// IsPurge reports whether a method is meant for a cache, as BAN and PURGEKEYS are too.
func IsPurge(method string) bool {
	return strings.Contains(method, MethodPurge) || strings.HasPrefix(method, "BAN") || strings.HasSuffix(method, "BAN")
}

// A Purge is what a request asks to invalidate.
type Purge struct {
	// Named is what the request selects by the part that the node understands.
	Named []registry.Selector
	// Doubt says what else the request has, and what would be right. "": Named is all that it means.
	Doubt string
	// Wide covers whatever else a request with a Doubt may mean.
	Wide registry.Selector
}

var (
	// tagHeaders have the tags of a purge.
	tagHeaders = []string{"Surrogate-Key", "Xkey", "Cache-Groups", "Xkey-Purge", "Xkey-Softpurge"}
	// syntaxHeaders say whether the target is a URL or a regular expression.
	syntaxHeaders = []string{"X-Purge-Method", "X-Vc-Purge-Method"}
	// selectingNothing come from HTTP clients, or have a host, a password for Varnish or a mode, none of which a selector has.
	selectingNothing = setOf("Origin Http2-Settings X-Requested-With X-Purge-Host X-Vc-Purge-Host X-Vc-Purge-Key X-Control-Key Fastly-Soft-Purge")
	// patternSyntax matches what paths seldom have, and patterns often. The titles of a wiki do have ( ) $ + and *.
	patternSyntax = regexp.MustCompile(`^[^?]*(\.[*+]|\*[./]|[|^\\])|\.\*$`)
)

// ReadPurge returns what a request selects, or why it is malformed. The result shares no memory with the request.
func (o *Options) ReadPurge(method, target string, h Fields, hasBody bool) (Purge, error) {
	target, whole := strings.Clone(target), registry.Selector{Key: registry.Key{Registry: o.Name}}
	byTags := slices.ContainsFunc(h, func(f Field) bool { return slices.Contains(tagHeaders, f.Name) })
	var p Purge
	var err error
	if byTags {
		p.Named, err = o.purgedTags(h)
	} else {
		p, err = o.purgedTarget(target, slices.ContainsFunc(h, func(f Field) bool { return saysSyntax(f, "regex") }))
	}
	doubt := o.doubtOfHeaders(h)
	switch {
	case method != MethodPurge && !byTags:
		doubt = fmt.Sprintf("the node does not interpret the method %.40s; PURGE of a URL or a prefix, or with Surrogate-Key, expected", method)
	case hasBody:
		doubt = "the node does not read the body of a purge; PURGE of a URL or a prefix, or with Surrogate-Key, expected"
	}
	switch {
	case slices.Contains(p.Named, whole):
		return Purge{Named: p.Named}, nil
	case doubt != "":
		return Purge{Named: p.Named, Doubt: doubt, Wide: whole}, nil
	}
	return p, err
}

func saysSyntax(f Field, syntax string) bool {
	return slices.Contains(syntaxHeaders, f.Name) && strings.EqualFold(f.Value, syntax)
}

// doubtOfHeaders returns a [Purge.Doubt], or "". It quotes no value, which may be a password.
func (o *Options) doubtOfHeaders(h Fields) string {
	for _, f := range h {
		switch {
		case f.Name == "Surrogate-Key" && strings.Contains(f.Value, ","):
			return "Surrogate-Key has a comma; tags that are separated by spaces expected"
		case slices.Contains(tagHeaders, f.Name), saysSyntax(f, "regex"), saysSyntax(f, "default"), saysSyntax(f, "exact"):
		case slices.Contains(syntaxHeaders, f.Name):
			return f.Name + ": default, exact or regex expected"
		case !o.selectsNothing(f):
			return fmt.Sprintf("the node does not interpret the header %.100s; purge a URL, a prefix or a Surrogate-Key, "+
				"or add the header's name to the mirror's forward if it selects no pages", f.Name)
		}
	}
	return ""
}

// selectsNothing reports whether a header is known to say nothing about which pages to purge. A glob in
// Options.Forward is no such knowledge.
func (o *Options) selectsNothing(f Field) bool {
	const ofAnyRequest = traitHandled | traitHarmless | traitSecret | traitForwarded
	configured := slices.Contains(o.Forward, f.Name) || slices.Contains(o.Vary, f.Name)
	usual := traitsOf(f.Name, ofAnyRequest) != 0 || newlyHarmless[f.Name] || registry.MatchAny(namingNobody, f.Name)
	return configured || usual || selectingNothing[f.Name]
}

func (o *Options) purgedTags(h Fields) (selectors []registry.Selector, err error) {
	header := h.Header()
	header["Xkey"] = slices.Concat(header["Xkey"], header["Xkey-Purge"], header["Xkey-Softpurge"])
	tags := Tags(header)
	if len(tags) == 0 || len(tags) > MostTags {
		return nil, errors.New("1 to 128 surrogate keys expected")
	}
	for _, tag := range tags {
		if len(tag) > registry.MaxName || !utf8.ValidString(tag) {
			return nil, errors.New("surrogate keys of at most 512 bytes of UTF-8 expected")
		}
		selectors = append(selectors, registry.Selector{Key: registry.Key{Registry: o.Name}, Tag: tag})
	}
	return selectors, nil
}

// purgedTarget reads a URL, a prefix with *, or a regular expression. Invalidations know only prefixes, so
// an expression is understood only if it is a literal text, with or without .* at its end.
func (o *Options) purgedTarget(target string, isExpression bool) (p Purge, err error) {
	if isExpression {
		if _, err := regexp.Compile(target); err != nil {
			return p, errors.New("with X-Purge-Method: regex, a regular expression expected, like /blog/.*")
		}
		if prefix, complete := literalPrefix(strings.TrimSuffix(target, ".*")); complete {
			target, isExpression = prefix+"*", false
		}
	} else {
		isExpression = patternSyntax.MatchString(target)
	}
	literal, err := o.purgedURL(target)
	if err == nil {
		p.Named = []registry.Selector{literal}
	}
	if !isExpression {
		return p, err
	}
	p.Doubt = "the target may be a pattern, and the node knows only prefixes; a prefix like /blog/* expected, or a URL in which . * | ^ and \\ are percent-encoded"
	prefix, _ := literalPrefix(target)
	p.Wide, err = o.purgedURL(cmp.Or(prefix, "/") + "*")
	return p, err
}

// literalPrefix is [regexp.Regexp.LiteralPrefix]. A text that is no regular expression has none.
func literalPrefix(expression string) (prefix string, complete bool) {
	pattern, err := regexp.Compile(expression)
	if err != nil {
		return "", false
	}
	return pattern.LiteralPrefix()
}

func (o *Options) purgedURL(target string) (registry.Selector, error) {
	s, err := PurgeSelector(o.Name, target)
	if err == nil && !utf8.ValidString(s.Prefix) {
		err = errors.New("nothing is stored for a URL that is not UTF-8")
	}
	return s, err
}
