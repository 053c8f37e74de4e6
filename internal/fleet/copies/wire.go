package copies

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/internal/fleet/link"
	"github.com/edgecache/edgecache/registry"
)

// These are the kinds of frames. A parent sends a long message as pieces and a last frame
// with the kind of the message.
const (
	kindQuestions = link.FirstCopies + iota // the leaf's time, then questions
	kindPiece
	kindHeritage // what [ParentOptions.Heritage] returns
	kindAnswers  // a stamp, then answers and news
)

// Window is how many questions of a leaf may be unanswered.
const Window = 512

// A question is one with its number, which is never 0.
type question struct {
	id uint64
	ask.Question
}

// An item is the answer to a question, an answer that is pushed, or news.
type item struct {
	id     uint64 // of the question; 0: there was none
	answer ask.Answer
	news   *ask.News
}

// These are the flags of a question.
const (
	flagHolds = 1 << iota
	flagRenews
	flagSince
)

// These are the flags of an item.
const (
	flagNews = 1 << iota
	flagList
	flagFailure
	flagSame
	flagRecord
	flagStale
	flagPartial
	flagUnsynced
)

func flag(f byte, set bool) byte {
	if set {
		return f
	}
	return 0
}

func appendText(b []byte, s string) []byte { return append(appendCount(b, len(s)), s...) }

func appendCount(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

func appendTimes(b []byte, times ...time.Duration) []byte {
	for _, t := range times {
		b = binary.AppendVarint(b, int64(t))
	}
	return b
}

func appendQuestion(b []byte, q *question) []byte {
	b = binary.AppendUvarint(b, q.id)
	b = append(b, flag(flagHolds, q.Holds)|flag(flagRenews, q.Renews)|flag(flagSince, q.Since != 0))
	b = appendText(appendText(appendText(b, q.Registry), q.Name), q.Shape)
	return appendTimes(binary.AppendUvarint(b, q.Have), q.Since, q.Patience)
}

// longestLabel bounds the name of a registry and a shape.
const longestLabel = 256

func parseQuestions(body []byte) (sent time.Duration, list []question, err error) {
	r := reader{rest: body}
	for sent = r.time(); len(r.rest) > 0 && r.err == nil; {
		if len(list) == Window {
			return 0, nil, errTooMany
		}
		q := question{id: r.number()}
		flags := r.byte()
		q.Holds, q.Renews = flags&flagHolds != 0, flags&flagRenews != 0
		q.Registry, q.Name, q.Shape = r.text(longestLabel), r.text(registry.MaxName), r.text(longestLabel)
		q.Have, q.Since, q.Patience = r.number(), r.time(), r.time()
		if q.id == 0 || flags&flagSince != 0 != (q.Since != 0) {
			r.fail()
		}
		list = append(list, q)
	}
	return sent, list, r.err
}

func appendItem(b []byte, it *item) []byte {
	b = binary.AppendUvarint(b, it.id)
	if n := it.news; n != nil {
		return appendText(appendText(append(b, flagNews|flag(flagList, n.List)), n.Registry), n.Name)
	}
	a := &it.answer
	b = append(b, flag(flagFailure, a.Failure != nil)|flag(flagSame, a.Same)|flag(flagRecord, a.Record != nil)|
		flag(flagStale, a.Stale)|flag(flagPartial, a.Partial)|flag(flagUnsynced, a.Unsynced))
	b = appendText(appendText(b, a.Registry), a.Name)
	if f := a.Failure; f != nil {
		return appendTimes(appendCount(append(b, byte(f.Cause)), f.Status), f.RetryIn)
	}
	b = append(appendText(b, a.Shape), byte(a.Mode))
	b = appendTimes(b, a.Confirmed, a.Carried, a.Fresh, a.Revalidate, a.Serve, a.OnError, a.Ends, a.RetryIn)
	if a.Record != nil {
		at := len(b)
		b = registry.AppendEntry(append(b, 0, 0, 0, 0), &registry.Entry{Key: a.Key, Record: a.Record})
		binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	}
	if a.Name != "" {
		return b
	}
	b = appendCount(b, len(a.Names))
	for _, name := range a.Names {
		tags, tagged := a.Tags[name]
		b = appendCount(appendText(b, name), len(tags)+int(flag(1, tagged)))
		for _, tag := range tags {
			b = appendText(b, tag)
		}
	}
	return b
}

func parseItems(body []byte) (stamp uint64, list []item, err error) {
	r := reader{rest: body}
	for stamp = r.number(); len(r.rest) > 0 && r.err == nil; {
		list = append(list, r.item())
	}
	return stamp, list, r.err
}

func (r *reader) item() item {
	it := item{id: r.number()}
	flags, a := r.byte(), &it.answer
	a.Registry, a.Name = r.text(longestLabel), r.text(registry.MaxName)
	switch {
	case flags&flagNews != 0:
		it.news = &ask.News{Key: a.Key, List: flags&flagList != 0}
		return it
	case flags&flagFailure != 0: // a cause of a later version counts as a failure of the registry
		a.Failure = &ask.Failure{Cause: ask.Cause(r.byte()), Status: int(r.number() % 1000), RetryIn: r.time()}
		return it
	}
	a.Same, a.Stale, a.Partial, a.Unsynced = flags&flagSame != 0, flags&flagStale != 0, flags&flagPartial != 0, flags&flagUnsynced != 0
	if a.Shape, a.Mode = r.text(longestLabel), registry.Mode(r.byte()); a.Mode > registry.ModeHard {
		r.fail()
	}
	for _, t := range []*time.Duration{&a.Confirmed, &a.Carried, &a.Fresh, &a.Revalidate, &a.Serve, &a.OnError, &a.Ends, &a.RetryIn} {
		*t = r.time()
	}
	if flags&flagRecord != 0 {
		a.Record = r.record(a.Key)
	}
	if a.Name == "" {
		r.names(a)
	}
	return it
}

func (r *reader) record(key registry.Key) *registry.Record {
	length := r.bytes(4)
	if r.err != nil {
		return nil
	}
	e, err := registry.ParseEntry(r.bytes(uint64(binary.BigEndian.Uint32(length))))
	switch {
	case err != nil:
		r.err = fmt.Errorf("%w: %w", errGarbled, err)
		return nil
	case e.Record == nil || e.Key != key:
		r.fail()
	}
	return e.Record
}

func (r *reader) names(a *ask.Answer) {
	for n := r.number(); n > 0 && r.err == nil; n-- {
		name := r.text(registry.MaxName)
		if registry.CheckName(name) != nil {
			r.fail()
		}
		a.Names = append(a.Names, name)
		count := r.number()
		if count == 0 {
			continue
		}
		tags := []string{}
		for ; count > 1 && r.err == nil; count-- {
			tags = append(tags, r.text(len(r.rest)))
		}
		if a.Tags == nil {
			a.Tags = map[string][]string{}
		}
		a.Tags[name] = tags
	}
}

var (
	errGarbled = errors.New("a frame with questions or answers cannot be read")
	errTooMany = fmt.Errorf("more than %d questions are unanswered", Window)
)

// A reader returns zeros after its first error.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) fail() {
	if r.rest = nil; r.err == nil {
		r.err = errGarbled
	}
}

func (r *reader) bytes(n uint64) (b []byte) {
	if n > uint64(len(r.rest)) {
		r.fail()
		return nil
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *reader) byte() byte {
	if b := r.bytes(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

// longestTime is so short that no sum of a few times overflows. It is 36 years.
const longestTime = 1 << 60

func (r *reader) time() time.Duration {
	n := r.number()
	return time.Duration(min(max(int64(n>>1)^-int64(n&1), -longestTime), longestTime))
}

func (r *reader) text(longest int) string {
	n := r.number()
	if n > uint64(longest) {
		r.fail()
		return ""
	}
	return string(r.bytes(n))
}
