package mirror

import (
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// traits are what the name of a header says under any options. Finding them takes dozens of
// comparisons, so a table has them ready for the names that most requests have.
type traits uint8

const (
	traitHandled traits = 1 << iota
	traitHarmless
	traitSecret
	traitBeyondGlobs
	traitForwarded
	traitAmbiguous
)

var usualTraits = func() map[string]traits {
	table := map[string]traits{}
	for name := range setOf(
		"Accept Accept-Encoding Accept-Language Authorization Cache-Control Connection Content-Type Cookie Host If-Modified-Since If-None-Match",
		"Dnt Origin Pragma Priority Range Referer Te Upgrade-Insecure-Requests User-Agent X-Requested-With",
		"Sec-Ch-Ua Sec-Ch-Ua-Mobile Sec-Ch-Ua-Platform Sec-Fetch-Dest Sec-Fetch-Mode Sec-Fetch-Site Sec-Fetch-Storage-Access Sec-Fetch-User Sec-Gpc",
		"Traceparent Via X-Forwarded-For X-Forwarded-Host X-Forwarded-Port X-Forwarded-Proto X-Real-Ip X-Request-Id",
	) {
		table[name] = findTraits(name, ^traits(0))
	}
	return table
}()

// traitsOf returns those of the wanted traits that a canonical name has.
func traitsOf(name string, wanted traits) traits {
	if all, ok := usualTraits[name]; ok {
		return all & wanted
	}
	return findTraits(name, wanted)
}

func findTraits(name string, wanted traits) (found traits) {
	if wanted&traitHandled != 0 && isHandled(name) {
		found |= traitHandled
	}
	if wanted&traitHarmless != 0 && isHarmlessName(name) {
		found |= traitHarmless
	}
	if wanted&traitSecret != 0 && outbound.IsSecretName(name) {
		found |= traitSecret
	}
	if wanted&traitBeyondGlobs != 0 && registry.MatchAny(beyondGlobs, name) {
		found |= traitBeyondGlobs
	}
	if wanted&traitForwarded != 0 && IsForwarded(name) {
		found |= traitForwarded
	}
	if wanted&traitAmbiguous != 0 && isAmbiguous(name) {
		found |= traitAmbiguous
	}
	return found
}
