package cache

import (
	"encoding/json"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// The questions that wait for a member are on disk too, so that they outlast a restart. They lose the
// client's headers there, because any of those may be a secret.

// unansweredKey is the key under which the store keeps the questions, see listKey.
const unansweredKey = "/withdrawals"

// unansweredBytesPerSecond bounds the writes, each of which has all questions.
const unansweredBytesPerSecond = 16 << 10

// A keptQuestion is a withdrawing as the disk has it.
type keptQuestion struct {
	Member     uint64 `json:"member"`
	Registry   string `json:"registry"`
	Provenance string `json:"provenance"`
	Name       string `json:"name"`
	Asked      int64  `json:"asked"` // Unix ms
	IsNews     bool   `json:"news,omitempty"`
	mirror.Withdrawal
}

// keepUnanswered asks the questions from before the restart again. Then it writes those that wait
// until the disk closes, and once more then, when no question is under way.
func (ms *mirrors) keepUnanswered() {
	d := ms.disk
	kept, _ := d.store.Identity(unansweredKey) // a store that fails has no questions
	if kept != "" && !ms.restoreUnanswered(kept) {
		return
	}
	pause := keepListsEvery
	for closing := false; !closing; {
		select {
		case <-time.After(pause):
		case <-d.quit:
			closing = true
		}
		pause = keepListsEvery
		text, changed := ms.unanswered.encode(d.moment())
		if !changed || text == kept {
			continue
		}
		kept, pause = text, max(pause, time.Duration(len(text)/unansweredBytesPerSecond)*time.Second)
		err := d.store.SetIdentity(unansweredKey, text)
		if err != nil {
			d.warn("withdrawals for absent members not written to disk", err)
		}
	}
}

// encode returns the questions if they have changed since the last call.
func (all *unanswered) encode(m moment) (text string, changed bool) {
	var list []keptQuestion
	all.mu.Lock()
	changed, all.changed = all.changed, false
	if !changed {
		all.mu.Unlock()
		return "", false
	}
	for member, b := range all.byMember {
		for _, w := range b.waiting {
			if hasSecret := w.up.shown(w.key.Name) != w.key.Name; !hasSecret {
				list = append(list, keptQuestion{member, w.key.Registry, w.up.naming().Provenance, w.key.Name, m.ms(w.asked), w.isNews, w.says})
			}
		}
	}
	all.mu.Unlock()
	if len(list) == 0 {
		return "", true
	}
	data, _ := json.Marshal(list) // it has only texts and numbers
	return string(data), true
}

// restoreUnanswered waits until the node knows its members. It reports false if the cache closes first.
func (ms *mirrors) restoreUnanswered(text string) bool {
	for len(ms.members().Others()) == 0 && !ms.synced() {
		if retry.Sleep(ms.ctx, unansweredPause) != nil {
			return false
		}
	}
	var list []keptQuestion
	err := json.Unmarshal([]byte(text), &list)
	if err != nil {
		ms.disk.warn("withdrawals for absent members not read from disk", err)
	}
	m := ms.disk.moment()
	for _, q := range list {
		if w := ms.withdrawingOf(q, m); w != nil {
			w.askLater(q.Member)
		}
	}
	ms.unanswered.mu.Lock()
	defer ms.unanswered.mu.Unlock()
	ms.unanswered.changed = true
	return true
}

// withdrawingOf returns nil if the node no longer asks the origin that has withdrawn the response.
func (ms *mirrors) withdrawingOf(q keptQuestion, m moment) *withdrawing {
	u := ms.ups.Load().byName[q.Registry]
	if !u.mayHold(q.Name) {
		return nil
	}
	names := u.naming()
	if names == nil || names.Provenance != q.Provenance {
		return nil
	}
	ctx, whole := names.WithTicketOfName(u.ctx, q.Name)
	w := ms.newWithdrawing(ctx, u, registry.Key{Registry: u.Name, Name: q.Name}, m.at(q.Asked), q.Withdrawal)
	w.isNews = q.IsNews
	description := ""
	if whole {
		w.doubt(ctx)
		description = names.Describe(ctx, q.Name)
	}
	w.setQuestion(description)
	return w
}
