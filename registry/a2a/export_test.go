package a2a

import "time"

// ParseCatalogue is parseCatalogue.
var ParseCatalogue = parseCatalogue

// AskForWholeCards does what otherwise happens after wholeEvery.
func (s *Source) AskForWholeCards() { s.wholeEvery = 0 }

// Wait does what otherwise happens as time passes: what was read gets older.
func (s *Source) Wait(d time.Duration) {
	l := *s.directory.newest.Load()
	l.began, l.oldest, l.evidence.Asked = l.began.Add(-d), l.oldest.Add(-d), l.evidence.Asked.Add(-d)
	for _, a := range l.agents {
		a.from.evidence.Asked = a.from.evidence.Asked.Add(-d)
	}
	s.directory.newest.Store(&l)
	for _, doc := range s.directory.documents {
		doc.asked, doc.evidence.Asked = doc.asked.Add(-d), doc.evidence.Asked.Add(-d)
	}
}
