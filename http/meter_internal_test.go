package http

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/http/internal/expr"
)

func TestHalfAJudgementIsNotRemembered(t *testing.T) {
	x, err := new(expr.Cache).Get(`zone == "eu-1b"`)
	if err != nil {
		t.Fatal(err)
	}
	rec, turns := testRecord(3*stepsPerLook), newTurns()
	within := func(limit time.Duration) *judgement {
		j := &judgement{meter{turns: turns, limit: limit}, x}
		j.begin(t.Context())
		return j
	}
	short, whole := within(0), within(time.Hour)
	if short.Match(rec, 1) || short.err == nil {
		t.Fatalf("a judgement without time ends with %v", short.err)
	}
	for i := range rec.Instances {
		if got, want := whole.Match(rec, i), i%3 == 1; got != want {
			t.Fatalf("instance %d: %t, want %t", i, got, want)
		}
	}
	if again := short.Match(rec, 1); !again || len(turns.places) != 0 {
		t.Errorf("remembered: %t with %d places taken, want the verdict and none", again, len(turns.places))
	}
}

// A batch begins its meter anew for each name.
func TestManyShortEvaluationsEndWithTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, leave := context.WithCancel(t.Context())
		leave()
		m := &meter{turns: newTurns(), limit: time.Hour}
		for name := 1; name <= 4; name++ {
			m.begin(ctx)
			time.Sleep(clientEvery / 2)
			err := m.Spend(stepsPerLook)
			m.Pause()
			if errors.Is(err, context.Canceled) != (name > 1) {
				t.Errorf("name %d: %v", name, err)
			}
		}
	})
}

func TestRepeatedTagsCountOnce(t *testing.T) {
	b, err := (&Server{deps: Deps{Control: IdleCache()}}).parseBatch([]byte(`{"services":[],"tag":["a","b","a","a"]}`), nil)
	if err != nil || len(b.query.Select.Tags) != 2 {
		t.Errorf("%+v, %v, want two tags", b, err)
	}
}
