package cache

import (
	"encoding/json"
	"slices"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// The questions that wait for a member are on disk too, so that they outlast a restart. They lose the
// client's headers there, because any of those may be a secret.

// unansweredKey is the key under which the store keeps the questions, see listKey.
const unansweredKey = "/withdrawals"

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
	for closing := false; !closing; {
		select {
		case <-ms.unanswered.changed:
		case <-d.quit:
			closing = true
		}
		text := ms.unanswered.encode(d.moment())
		if text == kept {
			continue
		}
		kept = text
		err := d.store.SetIdentity(unansweredKey, text)
		if err != nil {
			d.warn("deletions for absent members not written to disk", err)
		}
		_ = retry.Sleep(d.ctx, unansweredPause) // each write has all questions, so a burst shares one
	}
}

// encode returns the questions, or "" if there are none.
func (all *unanswered) encode(m moment) string {
	var list []keptQuestion
	all.mu.Lock()
	for member, b := range all.byMember {
		for _, w := range b.waiting {
			if hasSecret := w.up.shown(w.key.Name) != w.key.Name; !hasSecret {
				list = append(list, keptQuestion{member, w.key.Registry, w.up.naming().Provenance, w.key.Name, m.ms(w.asked), w.isNews, w.says})
			}
		}
	}
	all.mu.Unlock()
	if len(list) == 0 {
		return ""
	}
	data, _ := json.Marshal(list) // it has only texts and numbers
	return string(data)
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
		ms.disk.warn("deletions for absent members not read from disk", err)
	}
	m := ms.disk.moment()
	for _, q := range list {
		if w := ms.withdrawingOf(q, m); w != nil {
			w.askLater(q.Member)
		}
	}
	ms.unanswered.changed.send()
	return true
}

// withdrawingOf returns nil if the node no longer asks the origin that has withdrawn the response.
func (ms *mirrors) withdrawingOf(q keptQuestion, m moment) *withdrawing {
	u := ms.ups.Load().byName[q.Registry]
	if !u.mayHold(q.Name) {
		return nil
	}
	names := u.naming()
	if names == nil || names.Provenance != q.Provenance && !slices.Contains(names.Earlier, q.Provenance) {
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
