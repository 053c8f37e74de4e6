package bodies

import (
	"math"
	"time"

	"github.com/edgecache/edgecache/mirror/eviction"
)

// The index remembers the tier of each file, but the facts change without a word. So a file is judged
// again before it is evicted, and each call of [Store.Trim] judges some others. Judging does not read the disk.

// reviewFiles is how many files one call of [Store.Trim] judges.
const reviewFiles = 16 * stepFiles

// A Label is what the cache knows of the record of a file. A zero field leaves that fact as it is.
type Label struct {
	Tag        uint32 // see [Options.Judge]
	Used, Ends time.Time
}

// Label notes facts of a whole file, and judges it again.
func (s *Store) Label(id string, l Label) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.files.find(id)
	if at == 0 {
		return
	}
	file := &s.files.slots[at]
	if l.Tag != 0 {
		file.tag = l.Tag
	}
	if !l.Ends.IsZero() {
		file.ends = uint32(min(max(l.Ends.Unix()+1, 1), math.MaxUint32))
		file.orphaned = false
	}
	if !l.Used.IsZero() {
		s.files.move(at, file.tier, l.Used)
	}
	s.judgeLocked(at, now)
}

// Orphan says that a file has probably lost its entry. It counts as free room from now on, and is evicted
// first, unless [Options.Needed] then finds an entry, or a [Label] with an end tells of one.
func (s *Store) Orphan(id string) { s.setOrphaned(id, true) }

func (s *Store) setOrphaned(id string, is bool) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.files.find(id); at != 0 {
		s.files.slots[at].orphaned = is
		s.judgeLocked(at, now)
	}
}

// judgeLocked gives a file its place by the present facts, and reports whether that is another one.
func (s *Store) judgeLocked(at int32, now time.Time) bool {
	file := &s.files.slots[at]
	facts := eviction.Facts{Used: time.Unix(0, file.used), Orphaned: file.orphaned}
	if file.ends != 0 {
		facts.Ends = time.Unix(int64(file.ends), 0)
	}
	if file.tag != 0 && s.Judge != nil {
		facts = s.Judge(file.tag, facts)
	}
	return s.files.move(at, facts.Tier(now), facts.Used)
}

// useLocked notes that a file is being read.
func (s *Store) useLocked(at int32, now time.Time) {
	file := &s.files.slots[at]
	if s.files.move(at, file.tier, now); file.tier == eviction.Dead { // the origin has confirmed its record
		file.ends = 0
	}
	if file.tier <= eviction.Forgotten {
		s.judgeLocked(at, now)
	}
}

// RoomFor returns how many more bytes the files can have, if only those go that have a lower priority than a new copy.
func (s *Store) RoomFor(tier eviction.Tier, used time.Time) int64 {
	room := s.Room()
	s.mu.Lock()
	defer s.mu.Unlock()
	shelves := s.files.shelves()
	return room - (s.files.bytes - eviction.Yielding(&shelves, tier, used)) - max(s.reserved, s.promised) - s.overhead()
}

// BytesOf returns the bytes of the files in a tier.
func (s *Store) BytesOf(tier eviction.Tier) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.files.tiers[tier].bytes
}

// Trim evicts the files with the lowest priority until the others have room, and reports whether they have.
// It spares those that are being read, because deleting them frees nothing.
func (s *Store) Trim() bool {
	s.mu.Lock()
	s.closeIdleLocked(s.open.Len() - s.MostOpen) // a crowd of readers may have kept more open
	s.mu.Unlock()
	s.review(reviewFiles)
	s.freeInodes(0)
	s.reclaim()
	defer s.moveSegment() // afterwards, so that it copies nothing that is to be evicted
	return s.trimTo(s.Keep())
}

// ReviewAll judges all files again, for a caller that knows of news for [Options.Judge].
func (s *Store) ReviewAll() { s.review(math.MaxInt32) }

// review goes on where it has ended, with up to so many slots, and each at most once.
func (s *Store) review(most int32) {
	now := time.Now()
	for seen := int32(0); seen < most; {
		s.mu.Lock()
		end := min(s.reviewed+stepFiles, int32(len(s.files.slots)))
		for at := s.reviewed; at < end; at++ {
			if s.files.isUsed(at) {
				s.judgeLocked(at, now)
			}
		}
		seen, most = seen+end-s.reviewed, min(most, int32(len(s.files.slots)))
		s.reviewed = end % int32(len(s.files.slots))
		s.mu.Unlock()
	}
}

// One hole for many items costs far less than one for each. So an eviction among items frees one part in aheadPart
// of the room more than is needed, but at most mostAhead.
const aheadPart, mostAhead = 512, 1 << 20

// trimTo reports whether all fits into the room. Dropped items give back their space before any other is evicted.
// Only so much is evicted for those that cannot, or a failing disk would cost all files.
func (s *Store) trimTo(room int64) bool {
	for !s.fitsInto(room) {
		if s.reclaim(); s.fitsInto(room) {
			break
		}
		table, garbage := s.segments.Overhead()
		madeUp := min(garbage, 2*segmentSizeFor(room))
		most := room - table - madeUp
		if table > 0 {
			most -= min(room/aheadPart, mostAhead)
		}
		if !s.evictWhile(func() bool { return s.files.bytes+s.reserved > most }) || madeUp < garbage {
			s.reclaim()
			return s.fitsInto(room)
		}
	}
	return true
}

func (s *Store) fitsInto(room int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.files.bytes+s.reserved+s.overhead() <= room
}

// freeInodes evicts files until so many can be added, and reports whether they can. If other programs have
// taken more inodes than that would free, it evicts none.
func (s *Store) freeInodes(wanted int64) bool {
	spare := s.Inodes()
	if spare >= wanted {
		return true
	}
	defer s.reclaim()
	s.mu.Lock()
	most := s.inodesLocked() - int(wanted-spare)
	s.mu.Unlock()
	return most >= 0 && s.evictWhile(func() bool { return s.inodesLocked() > most })
}

func (s *Store) inodesLocked() int { return len(s.files.at) - s.files.items + s.segments.Segments() }

// evictWhile deletes files as long as there is a lack of room, and reports whether that has ended.
func (s *Store) evictWhile(lacksLocked func() bool) bool {
	began := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for looked := 0; lacksLocked(); {
		at := s.nextLocked()
		switch file := s.files.slots[at]; {
		case at == 0:
			return false
		case file.orphaned:
			s.mu.Unlock()
			s.sweepFile(at, file, s.Needed)
			s.setOrphaned(file.name(), false)
			s.mu.Lock()
		case (looked < leastSearched || time.Since(began) < searchTimeout) && s.searchLocked():
			looked++
		default:
			if yielded := s.dismissLocked(); yielded != nil {
				s.mu.Unlock()
				awaitYield(yielded)
				s.mu.Lock()
				continue
			}
			if file.tier > eviction.Extra {
				s.crowded.Store(true)
			}
			victim := s.takeOutLocked(at)
			s.mu.Unlock()
			s.delete(victim)
			s.evicted.Add(1)
			s.mu.Lock()
		}
	}
	return true
}

// nextLocked returns the slot of the first file in the order that nobody reads, or 0.
func (s *Store) nextLocked() int32 {
	now := time.Now()
	for at := s.files.next(); at != 0; at = s.files.next() {
		if s.judgeLocked(at, now) {
			continue
		}
		if b := s.byID[s.files.slots[at].name()]; b == nil || !b.reading.Load() {
			return at
		}
		s.files.unshelve(at)
		defer s.files.shelve(at)
	}
	return 0
}

// WasCrowded reports whether a file that the cluster needs has been evicted since its last call.
func (s *Store) WasCrowded() bool { return s.crowded.Swap(false) }
