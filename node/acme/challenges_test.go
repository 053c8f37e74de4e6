package acme

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"testing/synctest"
	"time"
)

// asks returns a validation that sends the challenge to each of the members.
func asks(members ...*Keeper) func(context.Context, challenge) error {
	return func(ctx context.Context, c challenge) error {
		for i, k := range members {
			if got := k.Response(ctx, c.Token); got != c.Response {
				return fmt.Errorf("member %d answers %q", i, got)
			}
		}
		return nil
	}
}

func TestEachMemberAnswersTheChallengesOfAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, n := newLedger(t), &network{}
		members := []*Keeper{n.join(t, l, 0), n.join(t, l, 1), n.join(t, l, 2)}
		pass(youth) // so that none waits for a challenge
		l.validate = asks(members...)
		for _, k := range members {
			keep(k, shop)
		}
		synctest.Wait()
		for i, k := range members {
			if k.Certificate(shop) == nil || k.Response(t.Context(), "unknown") != "" || k.Response(t.Context(), "") != "" {
				t.Errorf("member %d: %v", i, k.Faults(time.Now()))
			}
		}
		public := regexp.MustCompile(`A\{("Challenge":\{"Token":"token\d","Response":"\w+"\}|"Domain":"shop.example"|"HasCertificate":true)?\}`)
		if rest := public.ReplaceAll(n.carried, nil); len(rest) > 0 || l.placed() != 3 {
			t.Errorf("%d orders; besides challenges, the members have sent %q", l.placed(), rest)
		}
	})
}

func TestAMemberThatRestartsDuringAnOrderAnswersItsChallenge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, n := newLedger(t), &network{}
		l.validate = func(ctx context.Context, c challenge) error {
			s := setupIn(t.TempDir())
			s.Cluster = member{n, 1}
			restarted := l.start(t, s)
			time.AfterFunc(2*time.Second, func() { n.connect(1, restarted.Answer) }) // the request comes before its streams
			return asks(restarted)(ctx, c)
		}
		k := n.join(t, l, 0, shop)
		if pass(time.Minute); k.Certificate(shop) == nil || l.placed() != 1 {
			t.Errorf("%d orders: %v", l.placed(), k.Faults(time.Now()))
		}
	})
}

func TestAMemberThatHasJustStartedMeetsTheOthersBeforeItOrders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, n := newLedger(t), &network{}
		others := []*Keeper{n.join(t, l, 1), n.join(t, l, 2)}
		pass(youth)
		l.validate = asks(others...)
		n.connect(2, nil)
		k := n.join(t, l, 0, shop)
		pass(3 * time.Second)
		n.connect(2, others[1].Answer)
		if pass(time.Second); k.Certificate(shop) == nil || l.placed() != 1 {
			t.Errorf("%d orders: %v", l.placed(), k.Faults(time.Now()))
		}
	})
}

func TestAnOrderOutlastsAMemberThatIsDownForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, n, back := newLedger(t), &network{}, time.Now().Add(joinLimit+time.Minute)
		l.validate = func(context.Context, challenge) error {
			if time.Now().Before(back) {
				return errors.New("connection refused")
			}
			return nil
		}
		n.connect(1, func(uint64, []byte) []byte { return []byte(`{"error":"the request: invalid character 'A'"}`) }) // as 0.5 does
		k := n.join(t, l, 0, shop)
		if pass(2 * time.Minute); k.Certificate(shop) == nil {
			t.Error(k.Faults(time.Now()))
		}
	})
}

func TestOnlyAMemberThatLacksWhatAnotherHasIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, n := newLedger(t), &network{}
		l.validate = neverValid
		first := n.join(t, l, 0, shop)
		if pass(joinLimit + time.Second); first.IsBehind() {
			t.Error("the first member is behind, so no challenge would reach it")
		}
		l.set(func() { l.validate = nil })
		pass(time.Minute)
		l.set(func() { l.validate = neverValid })
		second := n.join(t, l, 1, shop)
		if pass(joinLimit + time.Second); !second.IsBehind() {
			t.Error("a new member without a certificate is not behind")
		}
		l.set(func() { l.validate = nil })
		if pass(time.Minute); second.IsBehind() {
			t.Error("a member with a certificate is behind")
		}
	})
}

func FuzzAnswer(f *testing.F) {
	f.Add(encode(call{Challenge: challenge{"token", "response"}, Domain: shop}))
	f.Add([]byte(`{"step":"offer"}`))
	f.Fuzz(func(t *testing.T, request []byte) {
		k, _ := New(setupIn(""))
		if answer := k.Answer(1, request); answer != nil && (request[0] != 'A' || !decode(answer, &reply{})) {
			t.Errorf("%q is answered with %q", request, answer)
		}
	})
}
