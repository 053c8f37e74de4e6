package headers

import "strings"

// Join returns the lines of a request's header as one value (RFC 9110, section 5.3). Caches and
// proxies may join them at any time, so an answer must not depend on which form has arrived.
func Join[Line string | []byte](name string, lines []Line) string {
	if len(lines) == 1 {
		return string(lines[0])
	}
	separator := ", "
	if strings.EqualFold(name, "Cookie") { // RFC 9113, section 8.2.3
		separator = "; "
	}
	var joined []byte
	for i, line := range lines {
		if i > 0 {
			joined = append(joined, separator...)
		}
		joined = append(joined, line...)
	}
	return string(joined)
}
