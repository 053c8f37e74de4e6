package config

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

const (
	longestNodeName = 253 // as in DNS and Kubernetes
	longestLabel    = 63  // nodes cut off a longer name that another node sends
)

// labelOf turns a host name into a name that a node may have.
func labelOf(host string) string {
	label := strings.Map(inLabel, strings.ToLower(host))
	if label = label[:min(len(label), longestLabel)]; label == "" {
		return "local"
	}
	return label
}

// inLabel returns a character that a name may have, or a hyphen in its place.
func inLabel(r rune) rune {
	if strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789.", r) {
		return r
	}
	return '-'
}

// shortened replaces the end of a long name by a hash, so that names stay distinct. It
// leaves an invalid name to Validate.
func shortened(name string) string {
	if len(name) <= longestLabel || len(name) > longestNodeName || strings.Map(inLabel, name) != name {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	hash := fmt.Sprintf("-%x", sum[:6])
	return name[:longestLabel-len(hash)] + hash
}
