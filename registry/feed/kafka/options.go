package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/fetch"
)

const (
	defaultAddress = "127.0.0.1:9092"
	defaultPort    = "9092"
	secure         = "tls://" // before an address: connect with TLS

	// Kafka's own limit of a message is 1 MiB. Topics with a higher limit are
	// rare, and only their large messages need this much memory.
	defaultMaxBytes = 64 << 20
	leastMaxBytes   = 1 << 20
	mostMaxBytes    = 1 << 30
)

// The values of Options.Begin.
const (
	beginNewest = "newest"
	beginOldest = "oldest"
)

// Options configure a [Feed]. The tagged fields are keys of the feed's
// configuration. The program sets the others.
type Options struct {
	Address registry.Strings `yaml:"address,omitempty"` // brokers that tell of the others; the port 9092 is added where it is missing
	Topic   registry.Strings `yaml:"topic,omitempty"`
	Group   string           `yaml:"group,omitempty"` // whose committed offsets are the place; "": edgecache-NAME
	Begin   string           `yaml:"begin,omitempty"` // where to begin if the group has committed nothing: newest or oldest

	SASL         string    `yaml:"sasl,omitempty"` // "": none; see mechanisms
	Username     string    `yaml:"username,omitempty"`
	Password     string    `yaml:"password,omitempty"`
	PasswordFile string    `yaml:"password_file,omitempty"` // read at each login, so that the password can be changed
	Token        string    `yaml:"token,omitempty"`
	TokenFile    string    `yaml:"token_file,omitempty"`
	TLS          fetch.TLS `yaml:"tls,omitempty"` // given, or an address begins with tls://: connect with TLS

	// MaxBytes bounds a batch of messages, both as it is sent and after
	// decompression. Larger ones are skipped.
	MaxBytes registry.Size `yaml:"max_bytes,omitempty"`

	feed.Writing `yaml:",inline"` // [feed.Writing.Check] validates these

	Name  string     `yaml:"-"` // of the feed
	Store feed.Store `yaml:"-"` // where a feed with Write applies its messages
}

// Defaults returns the options that a configuration starts from.
func Defaults() Options {
	return Options{Begin: beginNewest, MaxBytes: defaultMaxBytes, Writing: feed.WritingDefaults()}
}

func (o Options) withDefaults() Options {
	if len(o.Address) == 0 {
		o.Address = registry.Strings{defaultAddress}
	}
	o.Name = cmp.Or(o.Name, "kafka")
	o.Group = cmp.Or(o.Group, "edgecache-"+o.Name)
	o.Begin = cmp.Or(o.Begin, beginNewest)
	o.MaxBytes = cmp.Or(o.MaxBytes, defaultMaxBytes)
	return o
}

// Validate returns all mistakes at once. Each begins with its key. It reads the
// files that the options name.
func (o Options) Validate() error {
	o = o.withDefaults()
	_, _, err := o.brokers()
	errs := []error{err, o.validateTopics(), o.validateLogin()}
	if _, err := o.TLS.Load(nil); err != nil {
		errs = append(errs, err)
	}
	if o.Begin != beginNewest && o.Begin != beginOldest {
		errs = append(errs, fmt.Errorf("begin: %q: newest or oldest expected", o.Begin))
	}
	if o.MaxBytes < leastMaxBytes || o.MaxBytes > mostMaxBytes {
		errs = append(errs, fmt.Errorf("max_bytes: %s: 1MiB to 1GiB expected", o.MaxBytes))
	}
	return errors.Join(errs...)
}

func (o *Options) validateTopics() error {
	if len(o.Topic) == 0 {
		return errors.New("topic: missing; a topic or a list of topics expected")
	}
	var errs []error
	for i, topic := range o.Topic {
		switch {
		case !isTopic(topic):
			errs = append(errs, fmt.Errorf("topic: %q: letters, digits, dots, _ and - expected, at most 249", topic))
		case slices.Contains(o.Topic[:i], topic):
			errs = append(errs, fmt.Errorf("topic: %q is there twice", topic))
		}
	}
	if topic := o.Results.Topic; topic != "" && (!isTopic(topic) || slices.Contains(o.Topic, topic)) {
		errs = append(errs, fmt.Errorf("results.topic: %q: the name of a topic that the feed does not read expected", topic))
	}
	return errors.Join(errs...)
}

// isTopic reports whether Kafka allows a topic of this name.
func isTopic(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	return name != "" && len(name) <= 249 && name != "." && name != ".." && strings.Trim(name, allowed) == "" &&
		!strings.ContainsFunc(name, func(r rune) bool { return !strings.ContainsRune(allowed, r) })
}

// brokers returns the addresses as host:port, and whether to connect with TLS.
func (o *Options) brokers() (list []string, encrypted bool, err error) {
	encrypted = o.TLS != fetch.TLS{}
	var errs []error
	for _, address := range o.Address {
		if strings.Contains(address, "@") { // before it may be a password
			errs = append(errs, errors.New("address: no user expected here, but in username and password"))
			continue
		}
		rest, marked := strings.CutPrefix(address, secure)
		encrypted = encrypted || marked
		broker, ok := withPort(rest)
		if !ok {
			errs = append(errs, fmt.Errorf("address: %q: a broker like 10.0.0.1:9092 or tls://kafka.example.com:9093 expected", address))
		}
		list = append(list, broker)
	}
	return list, encrypted, errors.Join(errs...)
}

// withPort returns an address as host:port. It reports false if it is no address.
func withPort(address string) (string, bool) {
	if strings.ContainsAny(address, "/ ,\t") {
		return "", false
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), defaultPort
		if strings.Contains(host, ":") && net.ParseIP(host) == nil {
			return "", false
		}
	}
	_, err = strconv.ParseUint(port, 10, 16)
	return net.JoinHostPort(host, port), err == nil && host != ""
}
