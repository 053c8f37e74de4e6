package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
)

const (
	// patience is how long a member waits for others that do not answer.
	patience = 15 * time.Second
	// hearingPause lies between two calls for a witness, while the member is not ready for lack of an answer.
	hearingPause = 100 * time.Millisecond
	// canaryTime is how long the first member with another adapter is compared before it is ready. It
	// has the second poll of a watch, which goes on from a cursor and so runs other code than the first.
	canaryTime = 12 * time.Second
	// doubtTime is how long a loss may show before it is reported, and readyDoubtTime before a ready member
	// gives that up. After an outage, one member may reach the registry half a minute before another.
	doubtTime, readyDoubtTime = 3 * time.Second, 45 * time.Second
)

// storeKey is among the identities of the store, where no registry can have a name with a slash.
const storeKey = "/plugins"

// StartOptions are what a [Start] needs of its node.
type StartOptions struct {
	Store   cache.Store // nil: the node has no disk
	Members Members
	// Hashes returns the keyed hashes of a digest, at least one. The first is stored and sent, and any may match.
	Hashes  func(digest string) []string
	IsReady func() bool
}

// A Start is the trial of a member that has started with other plugins than it had before. The member
// has neither the former settings nor the right to run them. So its own answers are compared with those of
// a witness, and it is not ready while it loses what the witness gets.
type Start struct {
	StartOptions
	trials  *Trials
	began   time.Time
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	saving sync.Mutex // held while the disk is written, so that no older note overtakes a newer one; taken before mu

	mu       sync.Mutex // protects the fields below
	versions []versions // nil: the disk is new
	onTrial  bool
	standing standing
}

// versions are the keyed hashes of one plugin's module and settings, since the settings may hold secrets.
type versions struct {
	entry
	Runs string `json:"runs"`          // the last one that was not on trial
	Ran  string `json:"ran,omitempty"` // the one before
}

// A note is what the disk has.
type note struct {
	Versions []versions `json:"versions"`
}

// A standing is what a trial means for the member's readiness.
type standing struct {
	unready bool
	plugin  string
	loses   string // "": the member is still comparing
	witness string
}

// NewStart decides whether a member is on trial. The caller closes it.
func NewStart(t *Trials, o StartOptions) *Start {
	s := &Start{StartOptions: o, trials: t, began: time.Now()}
	s.ctx, s.stop = context.WithCancel(context.Background())
	var text string
	if o.Store != nil {
		text, _ = o.Store.Identity(storeKey) // a disk that fails counts as new
	}
	var stored note
	isReadable := text == "" || json.Unmarshal([]byte(text), &stored) == nil // otherwise it says nothing of a change
	s.versions = stored.Versions
	if list := s.changesSince(s.versions, t.Running()); isReadable && len(list) > 0 {
		s.onTrial, s.standing = true, standing{unready: true, plugin: list[0].Name}
	}
	t.start = s
	s.Follow()
	return s
}

// unproven returns the plugins of a setup that still await the verdict of a witness. s may be nil.
func (s *Start) unproven(of *Setup) changes {
	if s == nil {
		return nil
	}
	former, now, _ := s.state()
	if !now.unready && now.witness == "" { // a ready member that has found no witness may never get a verdict
		return nil
	}
	return s.changesSince(former, of)
}

// hashes returns those of the adapters and filters of a setup. Handlers are never on trial, since to refuse
// requests is a guard's job.
func (s *Start) hashes(of *Setup) map[entry][]string {
	all := map[entry][]string{}
	for e, digest := range of.digests() {
		if e.Kind != guest.KindHandler {
			all[e] = s.Hashes(digest)
		}
	}
	return all
}

// changesSince returns those between some versions and a setup.
func (s *Start) changesSince(former []versions, to *Setup) changes {
	hashes := s.hashes(to)
	return changesTo(to, entriesOf(former), func(e entry) bool {
		return hashes[e] != nil && !slices.Contains(hashes[e], versionsOf(former, e).Runs)
	})
}

func entriesOf(list []versions) (entries []entry) {
	for _, v := range list {
		entries = append(entries, v.entry)
	}
	return entries
}

// versionsOf returns the zero value if the list lacks a plugin.
func versionsOf(list []versions, e entry) versions {
	if v := find(list, func(v *versions) bool { return v.entry == e }); v != nil {
		return *v
	}
	return versions{}
}

// Follow notes the running setup and its modules for the next start, unless the member is on trial.
// The node calls it after each change.
func (s *Start) Follow() {
	s.saving.Lock()
	defer s.saving.Unlock()
	former, _, onTrial := s.state()
	if onTrial {
		return
	}
	s.trials.Plugins.Approve()
	list := []versions{}
	hashes := s.hashes(s.trials.Running())
	for _, e := range slices.SortedFunc(maps.Keys(hashes), compareEntries) {
		v := versionsOf(former, e)
		if !slices.Contains(hashes[e], v.Runs) {
			v.Ran = v.Runs
		}
		v.entry, v.Runs = e, hashes[e][0]
		list = append(list, v)
	}
	if s.Store != nil && (former == nil || !slices.Equal(list, former)) {
		text, _ := json.Marshal(note{list})             // its types cannot fail
		_ = s.Store.SetIdentity(storeKey, string(text)) // the store reports its faults, and a trial too many does no harm
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.versions = list
}

func compareEntries(a, b entry) int {
	return slices.Compare([]string{a.Kind, a.Name}, []string{b.Kind, b.Name})
}

// Open begins the trial. The cache must be open, and the node must have begun to join its cluster.
func (s *Start) Open() { s.running.Go(s.run) }

// Close must be called while the cache and the plugins still run.
func (s *Start) Close() {
	s.stop()
	s.running.Wait()
	s.Follow() // the cluster may have another key by now
}

// end ends the trial, if there is one.
func (s *Start) end(why string) {
	s.mu.Lock()
	wasOnTrial := s.onTrial
	s.onTrial, s.standing = false, standing{}
	s.mu.Unlock()
	if wasOnTrial && why != "" {
		s.trials.Logger.Info("plugins: the trial of the changed plugins is over", "reason", why)
	}
	s.Follow()
}

func (s *Start) stand(now standing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.onTrial {
		s.standing = now
	}
}

func (s *Start) state() (former []versions, now standing, onTrial bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.versions, s.standing, s.onTrial
}

// run looks for a witness and compares with it, until the trial is over or the node closes.
func (s *Start) run() {
	if _, _, onTrial := s.state(); onTrial {
		s.trials.Cache.AwaitFirstSync(s.ctx)
	}
	var running *attempt
	defer func() { running.close() }()
	heard := time.Now() // or when a witness has last answered
	for pause := time.Duration(0); retry.Sleep(s.ctx, pause) == nil; {
		former, now, onTrial := s.state()
		if !onTrial {
			return
		}
		setup := s.trials.Running()
		if len(s.changesSince(former, setup)) == 0 {
			s.end("the former ones are back")
			return
		}
		h := s.hear(setup, former)
		pause = roundPause
		switch {
		case s.ctx.Err() != nil:
		case h.isAccepted:
			s.end("another member runs them already")
		case len(h.witnesses) > 0:
			if running == nil || running.setup != setup || !running.isWitnessedBy(h.witnesses) {
				running.close()
				running = s.newAttempt(setup, h)
			}
			s.judge(running, now)
			heard = time.Now()
		case h.isComplete, time.Since(heard) > patience:
			s.end("")
		case running == nil:
			// The founder of a new cluster must not wait for members that start only once it is ready.
			now.unready = former != nil || h.isSynced
			s.stand(now)
			pause = hearingPause
		}
	}
}

// An attempt is the comparison of one setup with one witness.
type attempt struct {
	*comparison
	setup   *Setup
	own     *local
	witness *witness
	began   time.Time
}

// newAttempt returns nil if it has ended the trial.
func (s *Start) newAttempt(setup *Setup, h hearing) *attempt {
	a := &attempt{setup: setup, witness: h.witnesses[0], began: time.Now()}
	var err error
	a.own, err = s.trials.newLocal(setup, live{s.trials.Cache, s.began})
	if err != nil {
		s.end("the filters do not start for it: " + err.Error())
		return nil
	}
	a.comparison = newComparison(a.witness, a.own, a.witness.changes)
	for _, w := range h.witnesses { // each has other clients
		a.add(w.questions(s.ctx, a.changes, setup.reads()))
	}
	return a
}

// close does nothing if a is nil.
func (a *attempt) close() {
	if a != nil {
		a.own.close()
	}
}

func (a *attempt) isWitnessedBy(list []*witness) bool {
	return slices.ContainsFunc(list, func(w *witness) bool { return w.peer.ID == a.witness.peer.ID })
}

// judge makes one round, and draws its consequences. a may be nil.
func (s *Start) judge(a *attempt, before standing) {
	if a == nil {
		return
	}
	a.screen(s.ctx)
	a.round(s.ctx)
	if s.ctx.Err() != nil || a.witness.isSilent || a.setup != s.trials.Running() { // the round says nothing about a reload's plugins
		return
	}
	now := standing{plugin: a.changes[0].Name, witness: a.witness.peer.Name}
	plugin, possible := a.objection(true)
	_, certain := a.objection(false)
	patient := doubtTime
	if !before.unready {
		patient = readyDoubtTime
	}
	isCompared := slices.ContainsFunc(a.verdicts(true), func(j judged) bool { return a.changes.blame(j) != nil })
	isUnanswered := slices.ContainsFunc(a.trials, func(t *trial) bool { return !t.last.compared })
	isOutage := !slices.ContainsFunc(a.trials, func(t *trial) bool { return t.last.was.Outcome == found && !t.last.was.Stale })
	switch {
	case possible != "" && (certain != "" || a.doubted() > patient):
		now.unready = true
		now.plugin = plugin
		now.loses = possible
	case possible != "":
		now.unready = before.unready
	case !isCompared && isUnanswered: // in an outage, the member serves what it has, and compares later
		now.unready = before.unready && !isOutage && time.Since(a.began) < patience
	case a.changes[0].isAdapter() && time.Since(a.began) < canaryTime:
		now.unready = before.unready
	default:
		s.end("they answer like those of " + now.witness)
	}
	s.stand(now)
}

// objection returns a plugin that fails or loses more than the default limit, and says how.
func (c *comparison) objection(withDoubts bool) (plugin, how string) {
	verdicts := c.verdicts(withDoubts)
	for i := range c.changes {
		var out guest.Comparison
		c.changes.sumUp(&out, &c.changes[i], verdicts)
		if how = cmp.Or(out.Failures(), loss.Limit{}.Exceeded(out.Losses())); how != "" {
			return c.changes[i].Name, strings.Replace(how, "the running one answers", "the former ones answer", 1)
		}
	}
	return "", ""
}

// Ready reports whether the trial lets the node be ready, and returns its fault. s may be nil.
func (s *Start) Ready() (ready bool, faults []fault.Fault) {
	if s == nil {
		return true, nil
	}
	switch _, now, _ := s.state(); {
	case !now.unready:
		return true, nil
	case now.loses == "":
		return false, []fault.Fault{fault.New(fault.Loading, now.plugin,
			"loading: the node compares the answers of plugin %s with those of the other members, and is ready after that", now.plugin)}
	default:
		what := "plugin " + now.plugin + " runs with another module or other settings, and " + now.loses + "; it is not ready while " + now.witness + " still gets these answers"
		remedy := "put the former module and settings back, or accept the loss for all members: run `edgecache plugin reload " + now.plugin + " --force`"
		return false, []fault.Fault{fault.WithRemedy(fault.PluginLoses, now.plugin, what, remedy)}
	}
}
