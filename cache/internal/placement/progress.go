package placement

import (
	"encoding/json"
	"slices"
	"time"
)

// Progress is what a member need not do again when a roster comes back, as it does after each restart. A clean stop writes it to the disk.
// Times are Unix ms of the member's own store.
type Progress struct {
	Seed    uint64 `json:"seed"` // is another whenever the disk may lack responses that it has confirmed or declined
	Crowded bool   `json:"crowded,omitempty"`
	Stopped int64  `json:"stopped"`
	Marks   []Mark `json:"marks,omitempty"` // the newest first
}

// A Mark says that each response which was last used and confirmed before some time was offered under a roster.
type Mark struct {
	Roster uint64 `json:"roster"`
	Before int64  `json:"before"`
}

const (
	mostMarks = 8
	// resumeWithin is how long after a stop its progress holds. An older one may be from a backup, which lacks what the members have sent since.
	resumeWithin = time.Hour
)

// Resume returns the progress in the result of [Progress.Stop], if that still holds.
func Resume(text string, now int64) (p Progress, ok bool) {
	if json.Unmarshal([]byte(text), &p) != nil || now-p.Stopped > resumeWithin.Milliseconds() {
		return Progress{}, false
	}
	return p, true
}

// Stop returns the text for the disk.
func (p *Progress) Stop(now int64) string {
	p.Stopped = now
	text, _ := json.Marshal(p) // it has only numbers
	return string(text)
}

// Before returns the time of a roster's mark, or 0.
func (p *Progress) Before(roster uint64) int64 {
	for _, m := range p.Marks {
		if m.Roster == roster {
			return m.Before
		}
	}
	return 0
}

// Mark sets the mark of a roster.
func (p *Progress) Mark(roster uint64, before int64) {
	others := slices.DeleteFunc(p.Marks, func(m Mark) bool { return m.Roster == roster })
	p.Marks = slices.Insert(others[:min(len(others), mostMarks-1)], 0, Mark{roster, before})
}

// Reopen notes that a response of some time has to be offered, under whichever roster.
func (p *Progress) Reopen(since int64) {
	for i := range p.Marks {
		p.Marks[i].Before = min(p.Marks[i].Before, since)
	}
}
