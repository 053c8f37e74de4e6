package toolsearch

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/cespare/xxhash/v2"
	"github.com/kljensen/snowball/english"
	"golang.org/x/text/unicode/norm"
)

// A term is the hash of a word's stem, or of what else texts are found by.
type term uint64

func termOf(text string) term { return term(xxhash.Sum64String(text)) }

// nameTerm returns the term of a whole name. No text has it.
func nameTerm(name string) term { return termOf("\x00" + strings.ToLower(name)) }

// A role says what a term stands for in its text.
type role uint8

const (
	roleWord      role = iota
	roleStopWord       // "the", but also "off" as in turn_off
	roleCharacter      // of a script without spaces, whose words are taken to be the pairs of characters
	roleCompound       // the parts of a name in one word, so that GitHub is github, too
	rolePrefix         // the first letters of a word, so that repo finds repository
)

const (
	mostWord     = 64 // bytes; a longer word is not stemmed
	prefixLength = 4  // letters
)

// An analyzer turns texts into terms. It remembers words, because stemming is slow.
type analyzer map[string]word

// A token is a term in a text.
type token struct {
	term term
	role role
}

type word struct {
	stem   token
	prefix term // 0: it has none
}

// terms returns the terms of a text in their order.
func (a analyzer) terms(text string) iter.Seq[token] {
	return func(yield func(token) bool) {
		for run, spaceless := range runs(norm.NFKC.String(text)) {
			if spaceless && !characters(run, yield) || !spaceless && !a.words(run, yield) {
				return
			}
		}
	}
}

// runs returns the sequences of letters and digits, and whether their script is
// written without spaces. A name such as get_file or get-file is one run.
func runs(text string) iter.Seq2[string, bool] {
	const other, spaced, spaceless = 0, 1, 2
	return func(yield func(string, bool) bool) {
		begin, last := 0, other
		for i, r := range text {
			class := other
			switch {
			case r >= utf8.RuneSelf && isSpaceless(r):
				class = spaceless
			case unicode.IsLetter(r), unicode.IsDigit(r), isJoiner(r), r >= utf8.RuneSelf && unicode.IsMark(r):
				class = spaced
			}
			if class == last {
				continue
			}
			if last != other && !yield(text[begin:i], last == spaceless) {
				return
			}
			begin, last = i, class
		}
		if last != other {
			yield(text[begin:], last == spaceless)
		}
	}
}

func isSpaceless(r rune) bool {
	return r == 'ー' || unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul, unicode.Thai)
}

func isJoiner(r rune) bool { return r == '_' || r == '-' }

// characters yields each character of a run, and each pair of neighbours.
func characters(run string, yield func(token) bool) bool {
	before := -1
	for i, r := range run {
		end := i + utf8.RuneLen(r)
		if !yield(token{termOf(run[i:end]), roleCharacter}) || before >= 0 && !yield(token{termOf(run[before:end]), roleWord}) {
			return false
		}
		before = i
	}
	return true
}

// words yields the parts of a run and, if there are several, the whole of it.
func (a analyzer) words(run string, yield func(token) bool) bool {
	count := 0
	for part := range parts(run) {
		count++
		if w := a.word(part); !yield(w.stem) || w.prefix != 0 && !yield(token{w.prefix, rolePrefix}) {
			return false
		}
	}
	if count < 2 {
		return true
	}
	whole := strings.Map(func(r rune) rune {
		if isJoiner(r) {
			return -1
		}
		return r
	}, run)
	return yield(token{a.word(whole).stem.term, roleCompound})
}

// parts divides get_file, getFile, HTMLFile and mp3, but not URLs.
func parts(run string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for piece := range strings.FieldsFuncSeq(run, isJoiner) {
			begin, last := 0, rune(0)
			for i, r := range piece {
				if i > 0 && beginsPart(last, r, piece[i+utf8.RuneLen(r):]) {
					if !yield(piece[begin:i]) {
						return
					}
					begin = i
				}
				last = r
			}
			if !yield(piece[begin:]) {
				return
			}
		}
	}
}

func beginsPart(last, r rune, rest string) bool {
	switch {
	case unicode.IsDigit(last) != unicode.IsDigit(r):
		return true
	case !unicode.IsUpper(r):
		return false
	case !unicode.IsUpper(last):
		return true
	}
	next, size := utf8.DecodeRuneInString(rest)
	after, _ := utf8.DecodeRuneInString(rest[size:])
	return unicode.IsLower(next) && (next != 's' || unicode.IsLower(after))
}

func (a analyzer) word(text string) word {
	w, ok := a[text]
	if ok {
		return w
	}
	switch lower := strings.ToLower(text); {
	case english.IsStopWord(lower):
		w.stem = token{termOf(lower), roleStopWord}
	case len(lower) > mostWord:
		w.stem = token{termOf(lower), roleWord}
	default:
		w.stem = token{termOf(english.Stem(lower, true)), roleWord}
		if letters := []rune(lower); len(letters) >= prefixLength && unicode.IsLetter(letters[0]) {
			w.prefix = termOf(string(letters[:prefixLength]) + "*")
		}
	}
	a[text] = w
	return w
}
