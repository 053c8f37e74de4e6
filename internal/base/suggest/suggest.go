// Package suggest finds the word that somebody meant, for error messages.
package suggest

import "github.com/edgecache/edgecache/registry"

// maxCompared is how many letters of a word Nearest compares.
const maxCompared = 64

// Nearest returns the known word that is most similar to word. It returns "" if
// the words differ in more than a third of their letters, or in more than half for
// short words.
func Nearest(word string, known []string) string {
	best, distance := "", 0
	for _, k := range known {
		d := registry.EditDistance(word[:min(len(word), maxCompared)], k)
		if d <= max(min(2, len(k)/2), len(k)/3) && (best == "" || d < distance) {
			best, distance = k, d
		}
	}
	return best
}
