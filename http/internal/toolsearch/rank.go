package toolsearch

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"
)

// The score of an entry is a weighted sum of the BM25 of its fields, which has its usual
// parameters.
const (
	saturation      = 1.2  // k1
	lengthBias      = 0.75 // b
	querySaturation = 8    // k3
	// wholeName raises the score of an entry if the query has all words of its name, and
	// in proportion for some. So read_file comes before read_file_permissions.
	wholeName = 0.5
	// mostTimes is how often a term counts in one field.
	mostTimes = 7
)

var (
	fieldWeights = [fields]float32{fieldName: 2, fieldDescription: 1, fieldDetails: 0.5, fieldOwner: 1}
	roleWeights  = [...]float32{roleWord: 1, roleStopWord: 0.1, roleCharacter: 0.5, roleCompound: 1, rolePrefix: 0.5}
)

// A Selection is the documents that one caller may read. All statistics of the ranking
// are of these alone, so scores tell nothing of others. It never changes.
type Selection struct {
	Unknown int // documents that withhold their entries, or for which there was no memory

	postings *postings
	members  []member // by document
	places   []uint32 // by part: its document plus 1, or 0
	parts    int
	entries  int
	// shares has the weighted term frequency of BM25, by the length of a field and by how
	// often a term is in it. Most of a search's time would go into these divisions.
	shares [fields][math.MaxUint8 + 1][mostTimes + 1]float32
}

// A member is a part with the number that its first entry has in the selection's postings.
type member struct {
	part  *part
	first uint32
}

func newSelection(ps *postings, members []member) *Selection {
	s := &Selection{postings: ps, members: members, places: make([]uint32, ps.parts)}
	var words, filled [fields]int
	for i := range members {
		p := members[i].part
		if p == nil || p.withheld {
			s.Unknown++
			continue
		}
		members[i].first, s.places[p.number] = p.first, uint32(i+1)
		s.parts++
		s.entries += len(p.entries)
		for field := range fields {
			words[field] += p.words[field]
			filled[field] += p.filled[field]
		}
	}
	for field := range fields {
		mean := float32(max(words[field], 1)) / float32(max(filled[field], 1))
		for length := range s.shares[field] {
			norm := saturation * (1 - lengthBias + lengthBias*float32(length)/mean)
			for times := range mostTimes + 1 {
				s.shares[field][length][times] = fieldWeights[field] * float32(times) / (float32(times) + norm)
			}
		}
	}
	return s
}

// place returns the document of a part plus 1, or 0 if the part is not selected.
func (s *Selection) place(part uint32) uint32 {
	if int(part) >= len(s.places) {
		return 0
	}
	return s.places[part]
}

// A Hit is an entry that matches a query. Nobody may change the entry.
type Hit struct {
	*Entry
	Document int // its place among the documents of the selection
	Score    float64
}

// A tally is the memory for one search.
type tally struct {
	scores  []float32 // by entry
	named   []uint8   // by entry: how many words of its name the query has
	matches []match   // of one term
}

type match struct {
	entry uint32
	score float32
}

var tallies = sync.Pool{New: func() any { return new(tally) }}

// Search returns the best entries for a query, the best first. Of equally good ones,
// that of the earlier document comes first. limit must be above 0.
func (s *Selection) Search(query string, limit int) []Hit {
	terms := queryTerms(query)
	t := tallies.Get().(*tally)
	defer tallies.Put(t)
	s.postings.mu.RLock()
	defer s.postings.mu.RUnlock()
	shapes := s.postings.shapes
	t.scores = append(t.scores[:0], make([]float32, len(shapes))...)
	t.named = append(t.named[:0], make([]uint8, len(shapes))...)
	for _, q := range terms {
		s.score(t, q)
	}
	for entry, words := range t.named {
		if words > 0 {
			t.scores[entry] *= 1 + wholeName*float32(words)/float32(max(words, shapes[entry].length[fieldName]))
		}
	}
	s.raiseNamed(t.scores, strings.TrimSpace(query))
	return s.best(t.scores, limit)
}

type queryTerm struct {
	token
	times float32
}

// queryTerms returns each term once, so that repetitions add no work.
func queryTerms(query string) []queryTerm {
	var terms []queryTerm
	places := map[term]int{}
	for t := range (analyzer{}).terms(query) {
		at, seen := places[t.term]
		if !seen {
			at, places[t.term] = len(terms), len(terms)
			terms = append(terms, queryTerm{token: t})
		}
		terms[at].times++
	}
	return terms
}

// score adds what one term contributes.
func (s *Selection) score(t *tally, q queryTerm) {
	matches, shapes := t.matches[:0], s.postings.shapes
	parts, last := 0, uint32(math.MaxUint32)
	list := s.postings.byTerm[q.term]
	for i := range list {
		p := &list[i]
		sh := &shapes[p.entry]
		if s.place(sh.part) == 0 {
			continue
		}
		if sh.part != last {
			parts, last = parts+1, sh.part
		}
		if q.role == roleWord && p.times[fieldName] > 0 && t.named[p.entry] < math.MaxUint8 {
			t.named[p.entry]++
		}
		share := func(field int) float32 { return s.shares[field][sh.length[field]][min(p.times[field], mostTimes)] }
		matches = append(matches, match{p.entry, share(fieldName) + share(fieldDescription) + share(fieldDetails) + share(fieldOwner)})
	}
	// The subject of one large server is in many entries, and yet says much.
	weight := (rarity(len(matches), s.entries) + rarity(parts, s.parts)) / 2
	weight *= roleWeights[q.role] * q.times * (querySaturation + 1) / (q.times + querySaturation)
	for _, m := range matches {
		t.scores[m.entry] += weight * m.score
	}
	t.matches = matches
}

// rarity is the inverse document frequency.
func rarity(some, all int) float32 {
	return float32(math.Log(1 + (float64(all-some)+0.5)/(float64(some)+0.5)))
}

// raiseNamed puts the entries whose name is the query first, and then those whose name
// differs in case, or whose title it is.
func (s *Selection) raiseNamed(scores []float32, query string) {
	named := s.postings.byTerm[nameTerm(query)]
	if len(named) == 0 {
		return
	}
	step := slices.Max(scores) + 1
	for _, p := range named {
		if s.place(s.postings.shapes[p.entry].part) == 0 {
			continue
		}
		if scores[p.entry] += step; s.hit(p.entry).Name == query {
			scores[p.entry] += step
		}
	}
}

// best keeps up to twice the limit, and then drops the worse half.
func (s *Selection) best(scores []float32, limit int) []Hit {
	var best []match
	trim := func() {
		slices.SortFunc(best, s.compare)
		best = best[:min(len(best), limit)]
	}
	least := float32(math.SmallestNonzeroFloat32)
	for entry, score := range scores {
		if score < least {
			continue
		}
		m := match{uint32(entry), score}
		if score == least && len(best) >= limit && s.compare(m, best[limit-1]) > 0 {
			continue
		}
		if best = append(best, m); len(best) == 2*limit {
			trim()
			least = best[limit-1].score
		}
	}
	trim()
	hits := make([]Hit, len(best))
	for i, m := range best {
		hits[i] = s.hit(m.entry)
		hits[i].Score = math.Round(float64(m.score)*1e4) / 1e4
	}
	return hits
}

// compare does not depend on the order in which documents were indexed, so all nodes
// answer alike.
func (s *Selection) compare(a, b match) int {
	if a.score != b.score {
		return cmp.Compare(b.score, a.score)
	}
	shapes := s.postings.shapes
	return cmp.Or(cmp.Compare(s.place(shapes[a.entry].part), s.place(shapes[b.entry].part)), cmp.Compare(a.entry, b.entry))
}

func (s *Selection) hit(entry uint32) Hit {
	document := int(s.place(s.postings.shapes[entry].part)) - 1
	m := &s.members[document]
	return Hit{Entry: &m.part.entries[entry-m.first], Document: document}
}
