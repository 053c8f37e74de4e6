package mirror

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// A Command asks another node, or this node's cache, for something else than a plain fetch. Between nodes it travels
// with the headers of a request, as a line of ttlField, which is no part of a name.
type Command struct {
	Task Task
	// Size is that of the view which has caused the command, see [MarkSizes]. 0 means none.
	Size int
	// Sum is a checksum of that view's page, see [MarkSums]. 0 means that it is unknown.
	Sum int
	// Version is the [Version] of that view. 0 means none.
	Version int
	// Cookie says that its visitor has a cookie that counts.
	Cookie bool
	// Via is the target of the public copy that has published the URL. The stranger's copy notes it for its renewal on any node.
	Via string
	// Redirected says that the refusal of TaskRefused was a redirect.
	Redirected bool
	// Claim belongs to TaskClaim.
	Claim Claim
	// Range and IfRange are the client's headers for TaskRange.
	Range, IfRange string
	// Addresses names the further headers in which proxies send a visitor's address.
	Addresses []string
}

// A Task is the kind of a [Command].
type Task string

// These are the tasks. With the last two, the cache goes on as if a fetch had brought that answer.
const (
	TaskFetch   Task = ""
	TaskCopy    Task = "copy"    // only a stored response is wanted, since the URL may work only once
	TaskClaim   Task = "claim"   // only a [Grant] is wanted
	TaskRange   Task = "range"   // the origin is to cut a range for a leaf's client, and nothing is stored
	TaskGone    Task = "gone"    // a request that passed has got 404 or 410
	TaskRefused Task = "refused" // it was refused or redirected, which may only concern its client
)

// Reports says whether a lookup brings news from the origin, instead of asking it.
func (t Task) Reports() bool { return t == TaskGone || t == TaskRefused }

const commandPrefix = "errand?"

// Field returns the field that carries the command.
func (e Command) Field() Field {
	said := url.Values{"task": {string(e.Task)}, "address": e.Addresses}
	for name, text := range e.texts() {
		if *text != "" {
			said.Set(name, *text)
		}
	}
	for name, n := range e.numbers() {
		if *n != 0 {
			said.Set(name, strconv.Itoa(*n))
		}
	}
	for name, flag := range e.flags() {
		if *flag {
			said.Set(name, "1")
		}
	}
	return Field{Name: ttlField, Value: commandPrefix + said.Encode()}
}

func (e *Command) texts() map[string]*string {
	return map[string]*string{"via": &e.Via, "range": &e.Range, "if-range": &e.IfRange}
}

func (e *Command) numbers() map[string]*int {
	c := &e.Claim
	return map[string]*int{"size": &e.Size, "sum": &e.Sum, "version": &e.Version, "cause": (*int)(&c.Cause), "earned": &c.Earned}
}

func (e *Command) flags() map[string]*bool {
	return map[string]*bool{"cookie": &e.Cookie, "redirected": &e.Redirected}
}

// Command is the reverse of [Command.Field]. It does not allocate for a request that has none.
func (h Fields) Command() Command {
	at := slices.IndexFunc(h, isCommand)
	if at < 0 {
		return Command{}
	}
	said, _ := url.ParseQuery(h[at].Value[len(commandPrefix):]) // what cannot be read is left out
	e := Command{Task: Task(said.Get("task")), Addresses: said["address"]}
	for name, text := range e.texts() {
		*text = said.Get(name)
	}
	for name, n := range e.numbers() {
		*n, _ = strconv.Atoi(said.Get(name))
	}
	for name, flag := range e.flags() {
		*flag = said.Has(name)
	}
	return e
}

func isCommand(f Field) bool {
	return f.Name == ttlField && strings.HasPrefix(f.Value, commandPrefix)
}

// AsksForRange reports whether [Relayed] headers have a [TaskRange].
func AsksForRange(relayed string) bool {
	return strings.Contains(relayed, commandPrefix) && RelayedCommand(relayed).Task == TaskRange
}
