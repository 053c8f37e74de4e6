package copies

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/netio/wire"
	"github.com/edgecache/edgecache/registry"
)

// These are the kinds of frames. Bodies travel in frames of [link.KindBodies].
const (
	kindQuestions = link.FirstCopies + iota // the leaf's time, then questions
	_                                       // releases before 0.8 have used this number
	kindHeritage                            // what [ParentOptions.Heritage] returns
	kindAnswers                             // a stamp, then answers and news
	kindRequest                             // the headers of a question, and then the same as kindQuestions for that one
	// kindOwnHead has a question's number, and the status, the length plus one, and the headers of a
	// response for one client, see own.go. Only a question with headers gets one.
	kindOwnHead
	kindLacks // the key of a difference whose base the leaf lacks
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
	id         uint64 // of the question; 0: there was none
	answer     ask.Answer
	news       *ask.News
	difference []byte // is sent in place of the record, see difference.go
}

// These are the flags of a question.
const (
	flagHolds = 1 << iota
	flagRenews
	flagSince // without it, the question's time is Batch
	_         // releases up to 0.9 set this bit
	_         // and this one
	flagWarms
	flagProof
	flagThrough

	flagSpare = flagProof // in a question with a name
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

// flagUnreadable is of a failure. No bit is free, and a failure has no other use for this one.
const flagUnreadable = flagPartial

// modeSettled, beside the mode of an answer, says that Settled follows.
const modeSettled = 1 << 7

func flag(f byte, set bool) byte {
	if set {
		return f
	}
	return 0
}

func appendCount(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

func appendTimes(b []byte, times ...time.Duration) []byte {
	for _, t := range times {
		b = binary.AppendVarint(b, int64(t))
	}
	return b
}

func appendQuestion(b []byte, q *question) []byte {
	b = binary.AppendUvarint(b, q.id)
	b = append(b, flag(flagHolds, q.Holds)|flag(flagRenews, q.Renews)|flag(flagSince, q.Since != 0)|flag(flagWarms, q.Warms)|
		flag(flagProof, q.Proof)|flag(flagSpare, q.Spare)|flag(flagThrough, q.Through != ""))
	b = wire.AppendText(wire.AppendText(wire.AppendText(b, q.Registry), q.Name), q.Shape)
	if q.Through != "" {
		b = wire.AppendText(b, q.Through)
	}
	return appendTimes(binary.AppendUvarint(b, q.Have), cmp.Or(q.Since, q.Batch), q.Timeout)
}

// longestLabel bounds the name of a registry and a shape.
const longestLabel = 256

func parseQuestions(body []byte) (sent time.Duration, list []question, err error) {
	r := wire.Read(body)
	for sent = readTime(&r); r.Left() > 0 && r.Err == nil; {
		if len(list) == Window {
			return 0, nil, errTooMany
		}
		q := question{id: r.Uvarint()}
		flags := r.Byte()
		q.Holds, q.Renews, q.Warms = flags&flagHolds != 0, flags&flagRenews != 0, flags&flagWarms != 0
		q.Registry, q.Name, q.Shape = r.Text(longestLabel), r.Text(registry.MaxKeyName), r.Text(longestLabel)
		q.Proof, q.Spare = flags&flagProof != 0 && q.Name == "", flags&flagSpare != 0 && q.Name != ""
		if flags&flagThrough != 0 {
			q.Through = r.Text(registry.MaxKeyName)
		}
		q.Have, q.Since, q.Timeout = r.Uvarint(), readTime(&r), readTime(&r)
		if flags&flagSince == 0 {
			q.Since, q.Batch = 0, q.Since
		}
		if q.id == 0 || flags&flagSince != 0 != (q.Since != 0) {
			r.Fail("a question without a number, or with wrong flags")
		}
		list = append(list, q)
	}
	return sent, list, garbled(&r)
}

func parseRequest(body []byte) (sent time.Duration, list []question, err error) {
	r := wire.Read(body)
	headers := r.Text(link.MaxFrameUp)
	if sent, list, err = parseQuestions(r.Next(r.Left())); r.Err != nil || len(list) != 1 {
		return 0, nil, errGarbled
	}
	list[0].Headers = headers
	return sent, list, err
}

func appendKey(b []byte, key registry.Key) []byte {
	return wire.AppendText(wire.AppendText(b, key.Registry), key.Name)
}

func readKey(r *wire.Reader) registry.Key {
	return registry.Key{Registry: r.Text(longestLabel), Name: r.Text(registry.MaxKeyName)}
}

func appendItem(b []byte, it *item) []byte {
	b = binary.AppendUvarint(b, it.id)
	if n := it.news; n != nil {
		return appendKey(append(b, flagNews|flag(flagList, n.List)), n.Key)
	}
	a := &it.answer
	b = append(b, flag(flagFailure, a.Failure != nil)|flag(flagSame, a.Same)|flag(flagRecord, a.Record != nil || it.difference != nil)|
		flag(flagStale, a.Stale)|flag(flagPartial, a.Partial)|flag(flagUnsynced, a.Unsynced)|
		flag(flagUnreadable, a.Failure != nil && a.Failure.Unreadable))
	b = appendKey(b, a.Key)
	if f := a.Failure; f != nil {
		return appendTimes(appendCount(append(b, byte(f.Cause)), f.Status), f.RetryIn)
	}
	b = append(wire.AppendText(b, a.Shape), byte(a.Mode)|flag(modeSettled, a.Settled != 0))
	if a.Settled != 0 {
		b = appendTimes(b, a.Settled)
	}
	ends := a.Ends
	if a.Name == "" { // an item has no room for new fields, and no release reads Ends of a list
		ends = time.Duration(a.Revision)
	}
	b = appendTimes(b, a.Confirmed, a.Carried, a.Fresh, a.Revalidate, a.Serve, a.OnError, ends, a.RetryIn)
	if it.difference != nil {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(it.difference))), it.difference...)
	} else if a.Record != nil {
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
		b = appendCount(wire.AppendText(b, name), len(tags)+int(flag(1, tagged)))
		for _, tag := range tags {
			b = wire.AppendText(b, tag)
		}
	}
	return b
}

func parseItems(body []byte) (stamp uint64, list []item, err error) {
	r := wire.Read(body)
	for stamp = r.Uvarint(); r.Left() > 0 && r.Err == nil; {
		list = append(list, readItem(&r))
	}
	return stamp, list, garbled(&r)
}

func readItem(r *wire.Reader) item {
	it := item{id: r.Uvarint()}
	flags, a := r.Byte(), &it.answer
	a.Key = readKey(r)
	switch {
	case flags&flagNews != 0:
		it.news = &ask.News{Key: a.Key, List: flags&flagList != 0}
		return it
	case flags&flagFailure != 0: // a cause of a later version counts as a failure of the registry
		a.Failure = &ask.Failure{Cause: ask.Cause(r.Byte()), Status: int(r.Uvarint() % 1000), RetryIn: readTime(r),
			Unreadable: flags&flagUnreadable != 0}
		return it
	}
	a.Same, a.Stale, a.Partial, a.Unsynced = flags&flagSame != 0, flags&flagStale != 0, flags&flagPartial != 0, flags&flagUnsynced != 0
	a.Shape = r.Text(longestLabel)
	mode := r.Byte()
	if a.Mode = registry.Mode(mode &^ modeSettled); a.Mode > registry.ModeHard {
		r.Fail("mode %d", a.Mode)
	}
	if mode&modeSettled != 0 {
		a.Settled = readTime(r)
	}
	for _, t := range []*time.Duration{&a.Confirmed, &a.Carried, &a.Fresh, &a.Revalidate, &a.Serve, &a.OnError, &a.Ends, &a.RetryIn} {
		*t = readTime(r)
	}
	if flags&flagRecord != 0 {
		a.Record, it.difference = readRecord(r, a.Key)
	}
	if a.Name == "" {
		a.Revision, a.Ends = uint32(a.Ends), 0
		readNames(r, a)
	}
	return it
}

func readRecord(r *wire.Reader, key registry.Key) (rec *registry.Record, difference []byte) {
	length := r.Next(4)
	if r.Err != nil {
		return nil, nil
	}
	size := binary.BigEndian.Uint32(length)
	if uint64(size) > uint64(r.Left()) { // before it becomes an int, which may have 32 bits
		r.Fail("an entry of %d bytes, %d are left", size, r.Left())
		return nil, nil
	}
	entry := r.Next(int(size))
	if isDifference(entry) {
		if entrySize(entry) > mostBase {
			r.Fail("a difference that unpacks to %d bytes: at most %d expected", entrySize(entry), mostBase)
		}
		return nil, entry
	}
	e, err := registry.ParseEntry(entry)
	switch {
	case err != nil:
		r.Fail("%w", err)
		return nil, nil
	case e.Record == nil || e.Key != key:
		r.Fail("an entry without the record that was announced")
	}
	return e.Record, nil
}

func readNames(r *wire.Reader, a *ask.Answer) {
	for n := r.Uvarint(); n > 0 && r.Err == nil; n-- {
		name := r.Text(registry.MaxKeyName)
		if registry.CheckKeyName(name) != nil {
			r.Fail("an invalid name in a list")
		}
		a.Names = append(a.Names, name)
		count := r.Uvarint()
		if count == 0 {
			continue
		}
		tags := []string{}
		for ; count > 1 && r.Err == nil; count-- {
			tags = append(tags, r.Text(r.Left()))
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

// garbled returns why a frame cannot be read, or nil.
func garbled(r *wire.Reader) error {
	if r.Err == nil {
		return nil
	}
	return r.Failed(errGarbled.Error())
}

// longestTime is so short that no sum of a few times overflows. It is 36 years.
const longestTime = 1 << 60

// readTime reads what appendTimes writes, which is in the zigzag encoding.
func readTime(r *wire.Reader) time.Duration {
	n := r.Uvarint()
	return time.Duration(min(max(int64(n>>1)^-int64(n&1), -longestTime), longestTime))
}
