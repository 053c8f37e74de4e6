package adapter

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// What a registry has answered often explains a plugin's mistake, so the plugin's log shows the start of an
// answer with an error status, and of the last one before a failure or a new notice. That stays out of
// errors, which reach clients.

const (
	keptOfData  = 1 << 10  // bytes of the start of a body
	keptOfError = 32 << 10 // more than the longest secret, which could not be recognized if it were cut
	keptOfEnd   = 256
	shownOfBody = 300

	manyRepeats = 10 // of one request in a row
)

// An excerpt has the start and the end of a body, as far as it has been received.
type excerpt struct{ start, end []byte }

func (x *excerpt) add(b []byte, status int) {
	most := keptOfData
	if isError(status) {
		most = keptOfError
	}
	n := min(len(b), most-len(x.start))
	x.start, b = append(x.start, b[:n]...), b[n:]
	x.end = append(x.end, b[max(0, len(b)-keptOfEnd):]...)
	x.end = slices.Delete(x.end, 0, max(0, len(x.end)-keptOfEnd))
}

// An answer is what remains of a transfer that the guest has closed.
type answer struct {
	excerpt
	request *http.Request
	sent    []byte // the request's body
	status  int
	header  http.Header
	service string
	shown   bool
}

// answers follows the requests of one call.
type answers struct {
	last    *answer // nil: a request has begun since, or there was none
	head    string  // of the last request
	body    []byte
	repeats int
	page    int // the highest that a request has named
}

// noteAsked notes a request that the call is about to send. A stream may repeat one for ever.
func (i *instance) noteAsked(t *transfer) {
	a := &i.answers
	if a.repeats++; t.head != a.head || !bytes.Equal(t.body, a.body) {
		a.repeats = 1
	}
	if a.last, a.head, a.body = nil, t.head, t.body; a.repeats >= manyRepeats && i.call.commit == nil {
		i.gen.Notice(i.call.name, "one call sends the same request again and again; if it reads pages, pass on the number or the cursor of the next page")
	}
	if line, _, _ := strings.Cut(t.head, "\n"); strings.Contains(line, "page=") {
		if u, err := url.Parse(line[strings.IndexByte(line, ' ')+1:]); err == nil {
			page, _ := strconv.Atoi(u.Query().Get("page")) // 0 names none
			a.page = max(a.page, page)
		}
	}
	if strings.Count(t.head, "${") > strings.Count(t.head, "${secret.") {
		i.gen.Notice(i.call.name, "a request has a ${…} that the node sends as it is; it fills in only ${secret.NAME}")
	}
}

// noteAnswered keeps the answer of a transfer whose body nobody reads any more, and shows it if it gives the reason for an error.
func (i *instance) noteAnswered(t *transfer) {
	a := &answer{excerpt: t.excerpt, request: t.request, sent: t.body, status: t.answer.StatusCode, header: t.answer.Header, service: i.call.name}
	if t.shared != nil {
		a.excerpt = excerpt{}
		a.add(t.shared, a.status)
	}
	if i.answers.last = a; isFailure(a.status) {
		i.gen.showAnswer(a)
	}
	if a.status == http.StatusUnauthorized && !strings.Contains(t.head, "${secret.") && i.out.hidesSecrets() {
		i.gen.Notice(a.service, "a request that the registry refuses has no ${secret.NAME} in a header, although the configuration has secrets")
	}
}

// hidesSecrets reports whether some secret can reach the registry only through a placeholder.
func (o *sender) hidesSecrets() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(o.secrets)), func(s secret) bool { return !s.reveal })
}

// reviewAnswers is called after a call has returned a code, or has failed with err.
func (i *instance) reviewAnswers(c *call, code int32, err error) {
	a := i.answers.last
	switch failed := err != nil || c.fault != nil || code < guest.CodeNotFound; {
	case a == nil || c.ctx.Err() != nil || code == guest.CodeUnsupported:
	case failed:
		i.gen.showAnswer(a)
	case c.name != "" && !i.gen.hasServices(): // one document has no pages, whatever its fields are called
	case code >= guest.CodeOK && (c.next == nil || c.polls): // the next call of a list reads on
		if sign := cmp.Or(a.nextPage(c.next), a.nextInHeader(c.next, i.answers.page)); sign != "" {
			i.gen.Notice(c.name, "the call has ended at an answer with "+sign+"; if that leads to a further page, read all pages")
		}
	}
}

// nextField matches the usual ways in which JSON says that a page follows.
var nextField = regexp.MustCompile(`"([nN]ext\w{0,16}|has_?[mM]ore|[cC]ontinu\w{1,16})"\s*:\s*("[^"]+|[1-9]\d*|true)`)

// nextPage returns what suggests that a page follows this answer, or "". cursor is that of the next poll, or nil.
func (a *answer) nextPage(cursor *string) string {
	if slices.ContainsFunc(a.header["Link"], func(link string) bool { return strings.Contains(link, `rel="next"`) }) {
		return "a header Link to the next page"
	}
	text := string(a.start) + string(a.end)
	if !strings.Contains(text, "ext") && !strings.Contains(text, `"has`) && !strings.Contains(text, "ontinu") { // far cheaper
		return ""
	}
	for _, found := range nextField.FindAllStringSubmatch(text, -1) {
		if cursor == nil || !strings.Contains(*cursor, strings.TrimPrefix(found[2], `"`)) {
			return "the field " + found[1]
		}
	}
	return ""
}

// nextInHeader is [answer.nextPage] for headers such as X-Next-Page. After the last page, such a header
// is empty, or leads back to a page that the call has read.
func (a *answer) nextInHeader(cursor *string, read int) string {
	for _, name := range []string{"X-Next-Page", "Next-Page", "X-Next-Cursor", "X-Next-Page-Token", "X-Next-Token"} {
		next := a.header.Get(name)
		page, err := strconv.Atoi(next)
		switch {
		case next == "", err == nil && page <= max(read, 1):
		case cursor != nil && err != nil && strings.Contains(*cursor, next):
		case cursor != nil && slices.Contains(strings.FieldsFunc(*cursor, func(r rune) bool { return r < '0' || r > '9' }), next):
		default:
			return "the header " + name
		}
	}
	return ""
}

// showAnswer adds the start of an answer, which may be nil, to the plugin's lines.
func (g *generation) showAnswer(a *answer) {
	if a == nil || a.shown || len(a.start) == 0 || !g.answerRate.Allow() {
		return
	}
	a.shown = true
	text := string(a.start)
	if !isError(a.status) {
		if text = outline(text); text == "" {
			text = "no JSON, but " + cmp.Or(a.header.Get("Content-Type"), "a body without a Content-Type")
		}
	}
	text = outbound.Redact(outbound.WithoutEcho(text, g.secretsAround(a)))
	if g.out.known != nil {
		text = g.out.known.Redact(text)
	}
	if text = strings.Join(strings.Fields(text), " "); len(text) > shownOfBody || len(a.end) > 0 {
		text = strings.ToValidUTF8(text[:min(len(text), shownOfBody)], "") + "…"
	}
	g.Tell(registry.PluginLine{Kind: "answer", Service: a.service, Text: fmt.Sprintf("%d %s", a.status, text)})
}

// secretsAround returns all that an answer must not repeat, also plain words, which a redactor does not remember.
func (g *generation) secretsAround(a *answer) []string {
	all := slices.Concat(secretsOf(a.request, string(a.sent)), secretsIn(string(a.start)), outbound.SecretsOfHeader(a.header), outbound.SecretsOfConfig(g.options.Config))
	for _, s := range g.out.secrets {
		text, _ := outbound.ReadSecret(s.file) // a file that cannot be read was not sent either
		all = append(all, text)
	}
	for _, values := range a.request.URL.Query() { // as in maskQuery
		all = append(all, slices.DeleteFunc(values, plainValue.MatchString)...)
	}
	return all
}

var (
	// jsonToken also matches a string that is cut off.
	jsonToken = regexp.MustCompile(`^(?:"(?:[^"\\]|\\.)*(?:"\s*:|"|\\?$)|[-+.\deE]+|true|false|null|[\s{}\[\],])`)
	// reasonField matches the fields in which registries report an error with the status 200, or an instance's health.
	reasonField = regexp.MustCompile(`(?i)^"(errors?|message|msg|reason|status|state|health)"`)
)

// outline returns the start of an object or a list in JSON without its data, or "" for other texts. Any value
// of a registry may be a secret, whatever its name. The names of fields and the types show the form.
func outline(text string) string {
	if text = strings.TrimLeft(text, "\ufeff \t\r\n"); !strings.HasPrefix(text, "{") && !strings.HasPrefix(text, "[") {
		return ""
	}
	var out strings.Builder
	for key := ""; ; {
		token := jsonToken.FindString(text)
		if token == "" {
			return out.String()
		}
		text = text[len(token):]
		switch isWhole := text != ""; {
		case token[0] == '"' && isWhole && strings.HasSuffix(token, ":"):
			key = token
		case isWhole && reasonField.MatchString(key):
		case token[0] == '"':
			token = `"…"`
		case strings.ContainsAny(token[:1], "-0123456789"):
			token = "…"
		}
		out.WriteString(token)
	}
}
