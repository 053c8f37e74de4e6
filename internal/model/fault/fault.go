// Package fault defines what can be wrong with a node. Each part reports its faults as values,
// and the status, /readyz, doctor, the log, the metrics and the dashboard render them.
//
// [CauseOf] classifies an error while it is still typed, and [Source.Health] derives the state
// and the faults of a registry. Only text.go reads sentences, for those who send nothing else.
// The package has no state, and does no I/O.
package fault

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// These types are part of the public status.
type (
	Fault = registry.Fault
	Kind  = registry.FaultKind
	Cause = registry.FaultCause
)

// These are the kinds of faults. Alerts select them by their values, which must not change.
const (
	Draining Kind = "draining"
	Loading  Kind = "loading"
	Unsynced Kind = "unsynced"

	RegistryDown     Kind = "registry_down"
	RegistryRefuses  Kind = "registry_refuses"
	RegistryDegraded Kind = "registry_degraded"
	RegistryPolled   Kind = "registry_polled"
	OriginFailing    Kind = "origin_failing"
	AddressDown      Kind = "address_down"
	LeftOut          Kind = "left_out"
	NotAllWarm       Kind = "not_all_warm"
	MirrorUnusable   Kind = "mirror_unusable"

	RegistryCollapsed Kind = "registry_collapsed"
	Frozen            Kind = "frozen"
	FreezeEnds        Kind = "freeze_ends"

	FeedDown     Kind = "feed_down"
	FeedRefuses  Kind = "feed_refuses"
	FeedDegraded Kind = "feed_degraded"

	ForwarderDown Kind = "forwarder_down"

	FilterFailing  Kind = "filter_failing"
	FilterMissing  Kind = "filter_missing"
	HandlerFailing Kind = "handler_failing"
	PluginLagging  Kind = "plugin_lagging"
	PluginOutdated Kind = "plugin_outdated"
	PluginLoses    Kind = "plugin_loses"

	StoreDown    Kind = "store_down"
	StoreSlow    Kind = "store_slow"
	StoreFull    Kind = "store_full"
	StoreWasFull Kind = "store_was_full"

	NoParent       Kind = "no_parent"
	ParentDegraded Kind = "parent_degraded"
	NotPassedOn    Kind = "not_passed_on"

	Expelled        Kind = "expelled"
	Alone           Kind = "alone"
	MemberDown      Kind = "member_down"
	MemberDegraded  Kind = "member_degraded"
	KeysOutdated    Kind = "keys_outdated"
	ClusterDegraded Kind = "cluster_degraded"

	ReloadRefused      Kind = "reload_refused"
	SecretOutdated     Kind = "secret_outdated"
	CertificateEnds    Kind = "certificate_ends"
	CertificateMissing Kind = "certificate_missing"
	OIDCFailing        Kind = "oidc_failing"
	AuditFailing       Kind = "audit_failing"

	Other Kind = "other"
)

// summaries has what anybody may know of each kind.
var summaries = map[Kind]string{
	Draining:           "draining",
	Loading:            "loading",
	Unsynced:           "unsynced",
	RegistryDown:       "registry down",
	RegistryRefuses:    "registry degraded",
	RegistryDegraded:   "registry degraded",
	RegistryPolled:     "registry degraded",
	OriginFailing:      "registry degraded",
	AddressDown:        "registry degraded",
	LeftOut:            "registry degraded",
	NotAllWarm:         "registry degraded",
	MirrorUnusable:     "registry degraded",
	RegistryCollapsed:  "registry degraded",
	Frozen:             "frozen",
	FreezeEnds:         "frozen",
	FeedDown:           "feed down",
	FeedRefuses:        "feed degraded",
	FeedDegraded:       "feed degraded",
	ForwarderDown:      "dns degraded",
	FilterFailing:      "filter degraded",
	FilterMissing:      "filter degraded",
	HandlerFailing:     "plugin degraded",
	PluginLagging:      "plugin degraded",
	PluginOutdated:     "plugin degraded",
	PluginLoses:        "plugin degraded",
	StoreDown:          "store down",
	StoreSlow:          "store slow",
	StoreFull:          "store full",
	StoreWasFull:       "store full",
	NoParent:           "no parent",
	ParentDegraded:     "parent degraded",
	NotPassedOn:        "parent degraded",
	Expelled:           "expelled",
	Alone:              "cluster degraded",
	MemberDown:         "cluster degraded",
	MemberDegraded:     "cluster degraded",
	KeysOutdated:       "cluster degraded",
	ClusterDegraded:    "cluster degraded",
	ReloadRefused:      "reload refused",
	SecretOutdated:     "reload due",
	CertificateEnds:    "certificate ends",
	CertificateMissing: "certificate missing",
	OIDCFailing:        "oidc degraded",
	AuditFailing:       "audit log degraded",
	Other:              "other",
}

// These are the kinds that [Source.Health] and [OfFeed] report.
var (
	RegistryKinds = []Kind{RegistryDown, RegistryRefuses, RegistryDegraded, RegistryPolled, OriginFailing, LeftOut, NotAllWarm}
	FeedKinds     = []Kind{FeedDown, FeedRefuses, FeedDegraded}
)

// Kinds returns all kinds, sorted.
func Kinds() []Kind { return slices.Sorted(maps.Keys(summaries)) }

// New returns a fault without a cause and a remedy.
func New(kind Kind, subject, format string, args ...any) Fault {
	return Fault{Kind: kind, Subject: subject, Text: fmt.Sprintf(format, args...)}
}

// WithRemedy returns a fault whose text ends with its remedy.
func WithRemedy(kind Kind, subject, what, remedy string) Fault {
	return Fault{Kind: kind, Subject: subject, Text: what + "; " + remedy, Remedy: remedy}
}

// OfOutdatedPlugin returns the fault of a plugin that does not run what the configuration names. It does not
// quote the reason, which may have settings or the paths of requests.
func OfOutdatedPlugin(name string) Fault {
	return WithRemedy(PluginOutdated, name, "plugin "+name+": the node runs an older version than that of its file",
		"run `edgecache reload`, which loads the file or says why not")
}

// What returns the text of a fault for a view that shows the remedy beside it.
func What(f Fault) string { return strings.TrimSuffix(f.Text, "; "+f.Remedy) }

// Texts returns the lines of `degraded`.
func Texts(faults []Fault) (texts []string) {
	for _, f := range faults {
		texts = append(texts, f.Text)
	}
	return texts
}

// Summaries describes faults to a reader who may not read the status. Each summary comes once.
// They are constants, so they reveal no name, address or path.
func Summaries(faults []Fault) (list []string) {
	for _, f := range faults {
		summary := cmp.Or(summaries[f.Kind], summaries[Other])
		if !slices.Contains(list, summary) {
			list = append(list, summary)
		}
	}
	return list
}

// Select returns the faults that have one of the kinds, and the subject. "" selects all subjects.
func Select(faults []Fault, subject string, kinds ...Kind) (found []Fault) {
	for _, f := range faults {
		if slices.Contains(kinds, f.Kind) && (subject == "" || f.Subject == subject) {
			found = append(found, f)
		}
	}
	return found
}
