//go:build linux

package jobs_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/suite"
)

// A row is one job on one cache.
type row struct {
	suite.Row
	job   job
	shape shape
	peer  *row          // the same job on nginx; nil in the rows of nginx and Varnish
	tried chan struct{} // is closed after the first attempt
	score *score        // nil: the job has not come to its end
}

func newRow(j job, s shape, peer *row) *row {
	r := &row{job: j, shape: s, peer: peer, tried: make(chan struct{})}
	r.Name, r.Play = j.name+"/"+s.name, r.test
	return r
}

func (r *row) test(t testing.TB) {
	trial := newTrial(t, r.job)
	defer func() { // also after a fatal error, whose repeat would otherwise excuse what came before it
		suite.Wrong(t, trial.score.wrong...)
		r.explain(t, trial)
	}()
	r.shape.play(trial)
	r.score = &trial.score
	faults := r.score.faults()
	if r.peer != nil {
		<-r.peer.tried
		faults = append(faults, r.score.shortfalls(r.peer.score, r.job.partial)...)
	}
	for _, fault := range faults {
		t.Error(fault)
	}
}

func (r *row) explain(t testing.TB, trial *trial) {
	if t.Failed() || r.peer == nil && !r.job.partial {
		for _, note := range trial.notes {
			t.Log(note)
		}
	}
	if !t.Failed() || r.score == nil || r.peer == nil {
		return
	}
	t.Logf("the origin's most frequent calls:\n%s", trial.score.spentOn)
	if r.peer.Verdict == fromStore {
		t.Log("nginx's row is stored; -afresh runs it, and shows its calls")
	} else if r.peer.score != nil {
		t.Logf("and from nginx:\n%s", r.peer.score.spentOn)
	}
}
