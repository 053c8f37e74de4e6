//go:build linux

package scorecard_test

import (
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A job is one install or visit, in which a client reads each resource.
const (
	fillJobs  = 20
	stageJobs = 4 // in each later stage; also the number of tenants, tokens and browsers
)

// users describes the traffic of a row, and how its operator sets up the mirror.
type users struct {
	resources []resource // the first changes, and the second is withdrawn
	owner     string     // the request header by which the origin selects a response
	client    client
	other     client // makes half of the jobs in the outage; nil: there is only one kind
	stranger  bool   // other asks for responses that nobody has read, which no forecast can know

	setting string // a further key of edgecache's mirror

	unused   time.Duration // is skipped before the cache idles
	diskFull uint64        // the percentage to which the disk is filled before the cache idles
}

func (u users) play(t testing.TB, p program) (s score) {
	o := newOrigin(u.resources, u.owner)
	link := relay.Start(t, testkit.Address(t), testkit.NewServer(t, o).Listener.Addr().String())
	dir, listen := t.TempDir(), testkit.Address(t)
	if u.diskFull > 0 {
		mountDisk(t, dir)
	}
	cache := newMirror(t, p, u, dir, listen, link.Address)
	r := replay{users: u, checker: newChecker("http://"+listen, o)}
	defer p.judgeAnswers(t, &r.wrong)
	changing, leaving := u.resources[0], u.resources[1]
	remaining := slices.Concat(u.resources[:1], u.resources[2:])

	cache.start()
	s.fill = r.inTurn(fillJobs, u.resources...)
	<-time.After(grace)
	s.start = o.takeCost()

	o.change(changing)
	r.inTurn(stageJobs, changing)
	s.change = o.takeCost()

	o.withdraw(leaving)
	r.inTurn(stageJobs, leaving)
	<-time.After(grace) // the node checks the copies of other addresses
	o.change(changing)  // the cache does not see this version before the outage
	o.takeCost()

	if u.unused > 0 {
		o.skipTime(u.unused)
		cache.skipTime(u.unused)
	}
	if u.diskFull > 0 {
		fillDisk(t, dir, u.diskFull)
	}
	idle()
	s.idle = o.takeCost()

	s.ofReads.said, _ = askForecast(cache)
	link.Set(relay.Hung)
	s.slow = r.inOutage(remaining...)
	link.Set(relay.Dead)
	s.dead = r.inOutage(remaining...)
	switch {
	case u.unused > time.Hour: // there are no reads to forecast
	case u.stranger:
		s.ofReads.got = r.inTurn(stageJobs, remaining...)
	default:
		s.ofReads.got = s.dead
	}
	r.inOutage(leaving)
	cache.stop(syscall.SIGKILL)
	cache.start()
	s.restarted = r.inOutage(remaining...)
	r.inOutage(leaving)

	link.Set(relay.Open)
	testkit.Until(t, "the cache has noticed that the origin is back", func() bool {
		return r.check(read{resource: resource{path: "/unknown"}}, testkit.Patience) == notFound
	})
	s.recovered = r.inTurn(stageJobs, remaining...)
	s.recovery = o.takeCost()

	cache.stop(syscall.SIGKILL)
	s.wrong, s.usage = r.wrong, cache.usage
	return s
}

// A replay numbers the jobs of a row, so that each has IDs and an address of its own.
type replay struct {
	users
	*checker
	job int
}

func (r *replay) reads(c client, jobs int, resources []resource) (all []read) {
	for range jobs {
		for _, res := range resources {
			all = append(all, c(r.job, res)...)
		}
		r.job++
	}
	return all
}

// inTurn sends one read after the other, so that the origin's counts do not depend on timing.
func (r *replay) inTurn(jobs int, resources ...resource) tally {
	var verdicts []verdict
	for _, next := range r.reads(r.client, jobs, resources) {
		verdicts = append(verdicts, r.check(next, testkit.Patience))
	}
	return tallyOf(verdicts)
}

// inOutage sends all reads at once, so that each is among the first to meet the failure.
func (r *replay) inOutage(resources ...resource) tally {
	other := r.other
	if other == nil {
		other = r.client
	}
	reads := append(r.reads(r.client, stageJobs/2, resources), r.reads(other, stageJobs/2, resources)...)
	verdicts := make([]verdict, len(reads))
	var all sync.WaitGroup
	for i, next := range reads {
		all.Go(func() { verdicts[i] = r.check(next, 15*time.Second) })
	}
	all.Wait()
	return tallyOf(verdicts)
}

func tallyOf(verdicts []verdict) tally {
	count := map[verdict]int{}
	for _, v := range verdicts {
		count[v]++
	}
	return tally{len(verdicts), count[current] + count[outdated], count[outdated]}
}
