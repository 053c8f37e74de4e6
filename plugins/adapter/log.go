package adapter

import (
	"fmt"
	"hash/maphash"
	"io"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Stats returns the counts, lines and failures of an adapter, or nil if there is none with
// this name.
func (s *Set) Stats(name string) *guest.Stats {
	if a := s.running()[name]; a != nil {
		return &a.stats
	}
	return nil
}

// tell adds a request to the plugin's lines. An error counts instead of the outcome.
func (i *instance) tell(kind, asked string, began time.Time, outcome string, err error) {
	if err != nil {
		outcome = besides(asked, err)
	}
	took := float64(time.Since(began).Microseconds()) / 1000
	i.Program.Tell(registry.PluginLine{Kind: kind, Service: i.call.name, Text: asked, Outcome: outcome, TookMS: took})
}

// tellHTTP adds a request with this head, which may be invalid. It leaves out the user of the URL.
func (i *instance) tellHTTP(head string, began time.Time, e *exchange, err error) {
	line, _, _ := strings.Cut(head, "\n")
	asked, target, _ := strings.Cut(line, " ")
	if u, err := url.Parse(target); err == nil && u.Host != "" {
		asked += " " + allowlist.Of(u) + u.EscapedPath() + i.out.maskQuery(u.RawQuery)
	}
	status := ""
	if e != nil {
		status = strconv.Itoa(e.answer.StatusCode)
	}
	i.tell("http", asked, began, status, err)
}

var (
	plainKey = regexp.MustCompile(`^[A-Za-z_$][\w.$\[\]-]{0,23}$`)
	// plainValue is a page number, an index, a duration or a switch.
	plainValue = regexp.MustCompile(`^(\d{1,10}(ms|s|m)?|true|false|\*)$`)
)

// maskQuery returns the parameters of a query. Secrets may have any name there, so all but plain
// values become a short hash, which tells pages apart. Its seed is random, so it confirms no guess.
func (o *sender) maskQuery(query string) string {
	if query == "" {
		return ""
	}
	mask := func(text string) string { return fmt.Sprintf("***%04x", uint16(maphash.String(o.seed, text))) }
	pairs := strings.Split(query, "&")
	for n, pair := range pairs {
		switch key, value, found := strings.Cut(pair, "="); {
		case !found || !plainKey.MatchString(key) || strings.Trim(value, "=") == "": // base64 may end in equals signs
			pairs[n] = mask(pair)
		case !plainValue.MatchString(value) || outbound.IsSecretSetting(key):
			pairs[n] = key + "=" + mask(value)
		}
	}
	return " (" + strings.Join(pairs, ", ") + ")" // as a part of the URL, each value would be redacted
}

// noteSocket adds an attempt to open a socket to the plugin's lines and to the tape.
func (i *instance) noteSocket(u *url.URL, began time.Time, fd int32, err error) {
	i.tell("socket", u.String(), began, "open", err)
	i.tape.opened(u.String(), i.Descriptors.Get(fd), err)
}

// endOf returns the line for a connection that the guest has found ended.
func endOf(socket, service string, end error) registry.PluginLine {
	why := end.Error()
	if end == io.EOF { //nolint:errorlint // an end that is wrapped has cut something off
		why = "the server has closed it"
	}
	return registry.PluginLine{Kind: "socket", Service: service, Text: socket + ": " + why}
}

// noteQuery adds a query to the plugin's lines and to the tape. After an error, answer is nil.
func (i *instance) noteQuery(kind uint16, name string, began time.Time, answer *dns.Msg, records string, err error) {
	outcome := ""
	if answer != nil {
		outcome = fmt.Sprintf("%s, records: %d", dns.RcodeToString[answer.Rcode], strings.Count(records, "\n"))
	}
	i.tell("dns", questionOf(kind, name), began, outcome, err)
	i.tape.queried(questionOf(kind, name), records, answer != nil && answer.Rcode == dns.RcodeNameError, err)
}
