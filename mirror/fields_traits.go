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
	traitOfLinks
	traitClaimsAddress
)

type usualName struct {
	name   string
	traits traits
}

// usualNames has a list for each length. A request asks some hundred times, and to hash a name costs more than to search its list.
var usualNames = func() (table [32][]usualName) {
	for name := range setOf(
		"Accept Accept-Encoding Accept-Language Authorization Cache-Control Connection Content-Type Cookie Host If-Modified-Since If-None-Match",
		"Dnt Origin Pragma Priority Range Referer Te Upgrade-Insecure-Requests User-Agent X-Requested-With",
		"Sec-Ch-Ua Sec-Ch-Ua-Mobile Sec-Ch-Ua-Platform Sec-Fetch-Dest Sec-Fetch-Mode Sec-Fetch-Site Sec-Fetch-Storage-Access Sec-Fetch-User Sec-Gpc",
		"Traceparent Via X-Forwarded-For X-Forwarded-Host X-Forwarded-Port X-Forwarded-Proto X-Real-Ip X-Request-Id",
	) {
		table[len(name)] = append(table[len(name)], usualName{name, findTraits(name, ^traits(0))})
	}
	return table
}()

// traitsOf returns those of the wanted traits that a canonical name has.
func traitsOf(name string, wanted traits) traits {
	if len(name) < len(usualNames) {
		for _, usual := range usualNames[len(name)] {
			if last := len(name) - 1; usual.name[last] == name[last] && usual.name == name {
				return usual.traits & wanted
			}
		}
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
	if wanted&traitOfLinks != 0 && ofLinks[name] {
		found |= traitOfLinks
	}
	if wanted&traitClaimsAddress != 0 && claimsAddress(name) {
		found |= traitClaimsAddress
	}
	return found
}
