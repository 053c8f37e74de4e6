package headers

import (
	"math/bits"
	"net/http"
)

// A Field is one line of a header. Its name is canonical, so that == finds it. Some servers compare names by case,
// so a field also knows how its sender has spelled that. The zero Spelling is the canonical one.
type Field struct {
	_           [0]func() // == would tell two spellings apart; see [Field.Equal]
	Name, Value string
	Spelling    Spelling
}

// A Spelling has a bit for each of the first 64 bytes of a name, which is set if that letter has the other case.
type Spelling uint64

// otherCase is the bit in which the two cases of a letter differ.
const otherCase = 'a' - 'A'

// With returns the spelling that also has a byte as it was sent, given the canonical one.
func (s Spelling) With(at int, sent, canonical byte) Spelling {
	return s | Spelling((sent^canonical)/otherCase)<<uint(at)
}

// NewField returns the field for a name in any spelling.
func NewField(name, value string) Field {
	f := Field{Name: http.CanonicalHeaderKey(name), Value: value}
	for at := range len(name) {
		f.Spelling = f.Spelling.With(at, name[at], f.Name[at])
	}
	return f
}

// Equal reports whether two fields mean the same.
func (f Field) Equal(other Field) bool { return f.Name == other.Name && f.Value == other.Value }

// AppendName appends the name as its sender has spelled it.
func (f Field) AppendName(dst []byte) []byte {
	dst = append(dst, f.Name...)
	name := dst[len(dst)-len(f.Name):]
	for rest := uint64(f.Spelling); rest != 0; rest &= rest - 1 {
		if at := bits.TrailingZeros64(rest); at < len(name) && isLetter(name[at]) { // the field may have got another name
			name[at] ^= otherCase
		}
	}
	return dst
}

func isLetter(c byte) bool { return 'a' <= c|otherCase && c|otherCase <= 'z' }

// SpellingIn returns the spelling of the first field with a name.
func SpellingIn(fields []Field, name string) Spelling {
	for i := range fields {
		if fields[i].Name == name {
			return fields[i].Spelling
		}
	}
	return 0
}
