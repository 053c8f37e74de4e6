package nacos

import (
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/access"
)

// These values of Options.Proxy are not names of registries.
const (
	ProxyOff = "off"
	ProxyOn  = "on"
)

// rpcOffset is what clients add to the port of HTTP to get that of gRPC.
const rpcOffset = 1000

// Options are the section `nacos` of the configuration.
type Options struct {
	Listen    string     `yaml:"listen"` // host:port of HTTP; "": there is no server
	TLS       access.TLS `yaml:"tls"`
	Namespace string     `yaml:"namespace"` // of the registries that are no Nacos
	Group     string     `yaml:"group"`     // of their services
	Proxy     string     `yaml:"proxy"`     // off, on, or the name of a registry

	KeepConfigs bool          `yaml:"keep_configs"` // for an outage
	Handover    time.Duration `yaml:"handover"`     // how long after Drain the instances of clients may stay in Nacos
}

// defaultHandover ends before Kubernetes kills a pod.
const defaultHandover = 27 * time.Second

// Defaults returns the options of a configuration that does not mention them.
func Defaults() Options {
	return Options{Namespace: publicSpace, Group: defaultGroup, Proxy: ProxyOff, Handover: defaultHandover}
}

// Validate returns all mistakes at once. Each begins with its key.
func (o Options) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if _, _, ok := splitListen(o.Listen); o.Listen != "" && !ok {
		bad("listen: %q: host:port expected, as in 127.0.0.1:8848, with a port up to %d, because gRPC is on that port plus %d",
			o.Listen, math.MaxUint16-rpcOffset, rpcOffset)
	}
	if (o.TLS.Cert == "") != (o.TLS.Key == "") {
		bad("tls: cert and key are given together or not at all")
	}
	if o.TLS.ClientCA != "" && o.TLS.Cert == "" {
		bad("tls.client_ca: it needs cert and key")
	}
	if o.Group == "" || o.Group == AllGroups || strings.Contains(o.Group, groupEnd) {
		bad("group: %q: the name of one group expected, as in %s", o.Group, defaultGroup)
	}
	if o.Listen == "" && o.Proxy != ProxyOff {
		bad("proxy: it needs nacos.listen")
	}
	if o.KeepConfigs && o.Proxy == ProxyOff {
		bad("keep_configs: it needs nacos.proxy")
	}
	if o.Handover < 0 {
		bad("handover: %s: 0s or more expected", o.Handover)
	}
	return errors.Join(errs...)
}

// Addresses returns those of both ports, or none if there is no server or the system
// chooses them.
func (o Options) Addresses() []string {
	host, port, ok := splitListen(o.Listen)
	if !ok || port == 0 {
		return nil
	}
	return []string{o.Listen, net.JoinHostPort(host, strconv.Itoa(port+rpcOffset))}
}

func splitListen(listen string) (host string, port int, ok bool) {
	host, text, err := net.SplitHostPort(listen)
	if err == nil {
		port, err = strconv.Atoi(text)
	}
	return host, port, err == nil && port >= 0 && port+rpcOffset <= math.MaxUint16
}
