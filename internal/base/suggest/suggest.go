// Package suggest finds the word that somebody meant, for error messages.
package suggest

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// maxCompared is how many letters of a word Nearest compares.
const maxCompared = 64

// Nearest returns the known word that is most similar to word. It returns "" if
// the words differ in more than a third of their letters, or in more than half for
// short words. Two swapped letters are always similar.
func Nearest(word string, known []string) string {
	word = word[:min(len(word), maxCompared)]
	best, distance := "", 0
	for _, k := range known {
		d := registry.EditDistance(word, k)
		if d == 2 && swapped(word, k) {
			d = 1
		}
		if d <= max(min(2, len(k)/2), len(k)/3) && (best == "" || d < distance) {
			best, distance = k, d
		}
	}
	return best
}

func swapped(a, b string) bool {
	for i := 1; i < len(a); i++ {
		if a[:i-1]+a[i:i+1]+a[i-1:i]+a[i+1:] == b {
			return true
		}
	}
	return false
}

// synonyms has, in each line, the names that other programs give one setting. Ours come first.
var synonyms = []string{
	"origin address brokers url uri upstream upstreams backend endpoint endpoints server servers host addr target proxy_pass",
	"listen port bind",
	"ttl expires expire expiry max_age",
	"for duration",
	"connections concurrency",
	"rate qps rps",
	"username user",
	"path file location",
	"join peers seeds retry_join",
	"registries upstreams backends origins sources",
	"gossip cluster",
}

// Setting is [Nearest] for a key or a flag. It also knows what other programs call it, because
// url is nearer to ttl than to address.
func Setting(word string, known []string) string {
	for _, line := range synonyms {
		names := strings.Fields(line)
		i := slices.IndexFunc(names, func(name string) bool { return slices.Contains(known, name) })
		if i >= 0 && slices.Contains(names, word) {
			return names[i]
		}
	}
	return Nearest(word, known)
}
