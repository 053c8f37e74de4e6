package mirror

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A Claim asks whether the stranger may fetch a URL. One member answers all claims of a mirror, so that the
// cluster has one allowance. A claim travels there as a [Command].
type Claim struct {
	Cause  Cause
	Earned int // what the node adds to the allowance since its last claim, in calls of visitors; it may be negative
}

// A Cause says why the stranger is to fetch a URL.
type Cause int

// These are the causes. They are sent as numbers.
const (
	CauseView       Cause = 1
	CauseChange     Cause = 2 // the copy is invalidated, or a visitor has got a page of another size
	CauseDifference Cause = 4 // a visitor has got other bytes, as a token in a form causes too
)

// A Grant answers a [Claim], and 0 means that nobody has. Members send it as the status of a fetch without a copy.
type Grant int

// These are the grants.
const (
	Granted        Grant = http.StatusAccepted
	NeedsAllowance Grant = http.StatusTooManyRequests
)

const claimKey = ":claim"

// ClaimName returns the name under which a claim for a name travels. [Options.ParseName] refuses it, so
// that a node which knows no claims cannot fetch the URL instead.
func ClaimName(name string) string {
	spelling := Spelling(name)
	_, digest, _ := strings.Cut(name[len(spelling):], headersKey)
	return string(appendSeparator([]byte(spelling))) + claimKey + digest
}

// ClaimedName is the reverse of [ClaimName] for the name of a stranger. ok is false if the name is of no claim.
func ClaimedName(name string) (_ string, ok bool) {
	path, variant, _ := strings.Cut(name, "#")
	shown, digest, ok := strings.Cut(variant, claimKey)
	if !ok {
		return "", false
	}
	return path + "#" + shown + headersKey + digest, true
}

// Record returns the form in which a parent sends a grant to a leaf.
func (g Grant) Record(name string) *registry.Record {
	marker := KeepStored(name)
	marker.Metadata = registry.MetadataOf(map[string]string{whyKey: string(ReasonKeepStored), claimKey: strconv.Itoa(int(g))})
	return marker
}

// GrantIn is the reverse of [Grant.Record].
func GrantIn(rec *registry.Record) Grant {
	text, _ := rec.Metadata.Get(claimKey)
	g, _ := strconv.Atoi(text) // 0 for any other record
	return Grant(g)
}

// Relayed is like the function [Relayed], for a request that has nothing but the command.
func (e Command) Relayed() string { return string(appendLine(nil, e.Field())) }

// RelayedCommand is the reverse of [Command.Relayed].
func RelayedCommand(text string) Command { return parseRelayed("", text).Fields().Command() }
