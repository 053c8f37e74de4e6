package registry

import "strings"

// nearest returns the word that is closest to s, or "" if each word needs more
// than two changes or changes of half of its letters.
func nearest(s string, words []string) string {
	best, found := 3, ""
	for _, w := range words {
		if len(s) > len(w)+2 || len(w) > len(s)+2 {
			continue
		}
		if d := EditDistance(s, w); d < best && 2*d < len(w) {
			best, found = d, w
		}
	}
	return found
}

// completed returns the only word that s abbreviates, as meta does metadata, or "".
func completed(s string, words []string) (found string) {
	for _, w := range words {
		if !strings.HasPrefix(w, strings.ToLower(s)) {
			continue
		}
		if found != "" {
			return ""
		}
		found = w
	}
	return found
}

// EditDistance returns how many bytes must be inserted, deleted or replaced to
// turn one word into another. Messages use it to suggest the word that was
// meant. Its time grows with the product of the lengths, so use it for short
// words only.
func EditDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replace := diagonal
			if a[i] != b[j] {
				replace++
			}
			diagonal = row[j+1]
			row[j+1] = min(replace, row[j]+1, diagonal+1)
		}
	}
	return row[len(b)]
}
