package config

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

// Login returns the value of cache.Registry.Login. It adds to account what the adapter reads again while it runs. The digest is
// stored, so it leaves out passwords and private keys, which do not say who the node is. A mirror marks each response with its login instead.
func (r *Registry) Login(account string) (string, error) {
	if r.Type == "http" {
		return "", nil
	}
	texts := []string{account, authOf(r).SigV4.Principal()}
	var errs []error
	add := func(text string, err error) {
		texts = append(texts, text)
		errs = append(errs, err)
	}
	options := optionsOf(r.fields())
	slices.SortFunc(options, func(a, b option) int { return strings.Compare(a.path, b.path) })
	for _, o := range options {
		text, _ := o.value.(string)
		headers, _ := o.value.(map[string]string)
		if ofAgent, ok := o.value.(*map[string]string); ok {
			headers = *ofAgent
		}
		switch {
		case o.key == "token":
			add(outbound.FillHeader("Authorization", text))
		case o.namesToken():
			add(textfile.ReadSecret(text))
		case strings.HasSuffix(o.key, "tls.cert"):
			add(DigestOfFiles([]string{text}), nil)
		case strings.HasSuffix(o.key, "headers"):
			for _, name := range slices.Sorted(maps.Keys(headers)) {
				add(outbound.FillHeader(name, headers[name]))
			}
		}
	}
	return mirror.LoginDigest(texts...), errors.Join(errs...)
}
