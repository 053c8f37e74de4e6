package copies

import (
	"slices"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

// Each lane of the link has its own sender, which reads an answer only when its former message has
// left. So a slow leaf costs one message for each lane, and a record that changes faster than it
// crosses is sent as it is by then.
//
// Lanes overtake each other, but what is said about one key must arrive in the order in which it was
// read, see [ask.Arrival]. So a job claims its key from before it is read until its message has left,
// and the other jobs of that key wait for that.

// These are the greatest sizes of what goes into [link.Small] or [link.Later], and into [link.Medium].
const mostSmall, mostMedium = 16 << 10, 256 << 10

// A job is an answer that can be read, or news.
type job struct {
	id     uint64 // of the question; 0: there was none
	key    registry.Key
	anchor core.Anchor
	read   func() ask.Answer
	list   bool // see ask.News
	renews bool
	based  bool // the leaf should have the record that it was last sent
	claims bool // it has the claim on its key already
}

func (j *job) isNews() bool { return j.id == 0 }

func (j *job) news() ask.News { return ask.News{Key: j.key, List: j.list} }

func (j *job) isAwaited() bool { return !j.isNews() && !j.renews }

// isWide reports whether news is about many keys.
func isWide(n ask.News) bool { return n.Name == "" && !n.List }

// A lane has what waits for one sender.
type lane struct {
	running bool
	news    newsSet
	jobs    []job
}

// laneFor returns the lane of a job that has so many bytes.
func (c *child) laneFor(j *job, size int) link.Lane {
	switch {
	case size <= mostSmall && !j.renews:
		return link.Small
	case size <= mostSmall:
		return link.Later
	case !j.isAwaited():
		return link.Bulk
	case size <= mostMedium:
		return link.Medium
	}
	return link.Large
}

// enqueue adds answers whose size is not known yet.
func (c *child) enqueue(jobs ...job) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, j := range jobs {
		c.addLocked(c.laneFor(&j, 0), j)
	}
}

func (c *child) addLocked(l link.Lane, j job) {
	c.lanes[l].jobs = appendOnce(c.lanes[l].jobs, j)
	c.startLocked(l)
}

// appendOnce appends a job, unless it is news that waits there already.
func appendOnce(jobs []job, j job) []job {
	if j.isNews() && slices.ContainsFunc(jobs, func(o job) bool { return o.isNews() && o.key == j.key }) {
		return jobs
	}
	return append(jobs, j)
}

func (c *child) addNewsLocked(n ask.News) {
	if n = c.lanes[link.Small].news.add(n, mostNewsOfLeaf); isWide(n) {
		for l := range c.lanes { // it claims no key, so it also follows each message that it may overtake
			if c.lanes[l].running {
				c.lanes[l].news.add(n, mostNewsOfLeaf)
			}
		}
	}
	c.startLocked(link.Small)
}

func (c *child) startLocked(l link.Lane) {
	if !c.lanes[l].running {
		c.lanes[l].running = true
		c.parent.running.Go(func() { c.send(l) })
	}
}

// send runs while a lane has something to send.
func (c *child) send(l link.Lane) {
	for c.conn.Context().Err() == nil {
		c.mu.Lock()
		bequeath, waiting := c.bequeath && l == link.Small, &c.lanes[l]
		more := bequeath || len(waiting.news)+len(waiting.jobs) > 0
		c.bequeath, waiting.running = c.bequeath && !bequeath, more
		c.mu.Unlock()
		switch {
		case !more:
			return
		case bequeath:
			c.sendHeritage()
		default:
			c.sendAnswers(l)
		}
	}
}

// claimNext returns the next job of a lane that may be read. It takes news only if that is wanted.
func (c *child) claimNext(l link.Lane, news bool) (j job, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		if j, ok = c.lanes[l].shift(news); !ok {
			return j, false
		}
		if j.isNews() {
			j.anchor = c.anchor
		}
		if j.claims || j.isNews() && isWide(j.news()) {
			return j, true
		}
		if others, claimed := c.claims[j.key]; claimed {
			j.based = true
			c.claims[j.key] = appendOnce(others, j)
			continue
		}
		if c.claims == nil {
			c.claims = map[registry.Key][]job{}
		}
		c.claims[j.key], j.claims = nil, true
		return j, true
	}
}

func (l *lane) shift(news bool) (j job, ok bool) {
	if news {
		for n := range l.news {
			if delete(l.news, n); len(l.news) == 0 {
				l.news = nil
			}
			return job{key: n.Key, list: n.List, based: true}, true
		}
	}
	if len(l.jobs) == 0 {
		return j, false
	}
	j, l.jobs[0] = l.jobs[0], job{}
	if l.jobs = l.jobs[1:]; len(l.jobs) == 0 {
		l.jobs = nil
	}
	return j, true
}

// move puts a job that has a claim into another lane. It reports false for a push that finds no place there.
func (c *child) move(j job, to link.Lane) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if j.isNews() && len(c.lanes[to].jobs) >= Window+mostNewsOfLeaf {
		return false
	}
	if !j.isAwaited() { // no client must wait until its turn has come
		j.claims = false
		c.releaseLocked(j.key)
	}
	c.addLocked(to, j)
	return true
}

// releaseLocked ends a claim. If a client waits for the key, its answer gets the claim at once.
func (c *child) releaseLocked(key registry.Key) {
	waiting := c.claims[key]
	if i := slices.IndexFunc(waiting, func(j job) bool { return j.isAwaited() }); i >= 0 {
		next := waiting[i]
		c.claims[key], next.claims = slices.Delete(waiting, i, i+1), true
		c.addLocked(link.Small, next)
		return
	}
	if delete(c.claims, key); len(c.claims) == 0 {
		c.claims = nil
	}
	for _, j := range waiting {
		c.addLocked(c.laneFor(&j, 0), j)
	}
}
