package mirror

import (
	"reflect"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A ContentKind is a value of a rule's key `content`. It says what a path holds, which the headers of
// many origins do not: they put private, no-store or a cookie on what anybody may download.
//
// The first rule that has the key counts, apart from all other keys. So a TTL for some paths does not
// change what they hold, and the key is no part of a mirror's identity.
type ContentKind string

// These are the kinds.
const (
	ContentNone    ContentKind = "none"    // it may be a secret that is made for each caller
	ContentFile    ContentKind = "file"    // its bytes must stay as they are
	ContentIndex   ContentKind = "index"   // a list with links, which must lead to the mirror
	ContentHistory ContentKind = "history" // a write there only adds, so the copies that it outdates were true once
)

var contentKinds = []ContentKind{ContentFile, ContentIndex, ContentHistory, ContentNone}

// A ContentRule is the part of a [Rule] that says what its paths hold.
type ContentRule struct {
	Path string
	Kind ContentKind
}

// SaysOnlyContent reports whether a rule has no other key, and so hides no later rule.
func (r Rule) SaysOnlyContent() bool {
	return r.Content != "" && reflect.DeepEqual(r, Rule{Path: r.Path, Content: r.Content})
}

// SplitRules takes the key `content` out of rules.
func SplitRules(rules []Rule) (others []Rule, contents []ContentRule) {
	for _, r := range rules {
		if r.Content != "" {
			contents = append(contents, ContentRule{r.Path, r.Content})
		}
		if !r.SaysOnlyContent() {
			r.Content = ""
			others = append(others, r)
		}
	}
	if contents == nil { // an empty list has another identity than none
		return rules, nil
	}
	return others, contents
}

// ContentOf returns what a target holds. It does not allocate.
func (o *Options) ContentOf(target string) ContentKind {
	return o.ContentOfName(strings.TrimPrefix(target, "/"))
}

// ContentOfName is [Options.ContentOf] for a name.
func (o *Options) ContentOfName(name string) ContentKind { return o.contentRule(name).Kind }

func (o *Options) contentRule(name string) ContentRule {
	if len(o.Contents) > 0 && !o.Strict && !o.RuleOfName(name).Pass {
		path := pathOfName(name)
		for _, r := range o.Contents {
			if matchesPath(r.Path, path) {
				return r
			}
		}
	}
	return ContentRule{Kind: ContentNone}
}

// IsKnownContent reports whether a rule says what this very path holds. One that calls all paths
// files follows no protocol, so it says nothing about the logins and tickets that the server may also have.
func (o *Options) IsKnownContent(name string) bool {
	r := o.contentRule(name)
	return r.Kind == ContentIndex || r.Kind != ContentNone && strings.Trim(r.Path, "/") != "*"
}

// MayBeList reports whether a name holds content that may lead to further files.
func (o *Options) MayBeList(name string) bool {
	return o.ContentOfName(name) != ContentNone && !IsPackage(name)
}

// ReplacesLinks reports whether the links in the body for a target must lead to the mirror.
func (o *Options) ReplacesLinks(target string) bool {
	return o.Rule(target).ReplaceLinks || o.ContentOf(target) == ContentIndex
}

var ofPackages = strings.Fields("*.tgz *.gz *.bz2 *.xz *.zst *.tar *.zip *.7z *.whl *.whl.metadata *.egg *.conda *.crate *crates/*/download *.gem " +
	"*.jar *.war *.aar *.pom *.module *.sha1 *.nupkg *.nuspec *.deb *.rpm *.apk */@v/*.mod *.safetensors *.gguf *.onnx *.exe *.msi *.dmg *.iso")

// IsPackage reports whether a name or a target ends like a file that is never empty, and never a page of HTML.
func IsPackage(name string) bool { return registry.MatchAny(ofPackages, pathOfName(name)) }
