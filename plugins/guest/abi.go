package guest

import (
	"time"

	"github.com/edgecache/edgecache/plugins/fuel"
)

// These names and numbers belong to the ABI of all plugins, version 1.9, which
// docs/extend/plugin-abi.md specifies.
const (
	abiMajor = 1
	abiMinor = 9

	moduleHost = "edgecache_v1"
	moduleWASI = "wasi_snapshot_preview1"

	exportMarker  = "edgecache_abi_v1"
	exportABI     = "ec_abi"
	exportInit    = "ec_init"
	ExportArena   = "ec_arena"
	ExportFilter  = "ec_filter"
	ExportRoom    = "ec_room"
	ExportRewrite = "ec_rewrite"
	ExportIdle    = "ec_idle"
	ExportOffers  = "ec_offers"
	ExportLookup  = "ec_lookup"
	ExportList    = "ec_list"
	ExportPoll    = "ec_poll"
	ExportWatch   = "ec_watch"
	ExportHandle  = "ec_handle"
	ExportResume  = "ec_resume"
	exportMemory  = "memory"
)

// Guests and host functions return these codes.
const (
	CodeOK          = 0
	CodeNotModified = 1
	CodeNotFound    = -1
	CodeUnavailable = -2
	CodeTimeout     = -3
	CodeDenied      = -4
	CodeInvalid     = -5
	CodeTooLarge    = -6
	CodeInternal    = -7
	CodeUnsupported = -8
	CodeRateLimited = -9
	CodeClosed      = -10
	CodeWaiting     = -11
)

// These limits are fixed. No operator can change them.
const (
	MaxSlots     = 32 // slots of a filter's calls, and metadata keys of an instance
	maxErrorText = 4 << 10
	maxLogLine   = 1 << 10
	logRate      = 100 // lines a second, for each plugin
)

// These are amounts of fuel, in the units of package fuel.
const (
	sliceFuel = 200_000 // a call gets its fuel in slices of this size, so that the host can pause or end it in between
	logFuel   = 8       // for each line of the log, and one unit for each byte
)

// These amounts of fuel bound only the modules whose manifest sets a limit of fuel.
const (
	initFuel     = 200_000_000 // for the start function, _initialize and ec_init together
	callFuel     = 150_000     // for a call of a filter, unless its manifest says otherwise,
	InstanceFuel = 500         // and for each instance in the frame; a loop of a kit that looks at some tags needs 400
	MostFuel     = 2_000_000   // the most that a manifest may ask for, besides InstanceFuel for each instance
	RewriteFuel  = 100         // for each byte of a document that a filter may rewrite, besides MostFuel
	RoomFuel     = idleFuel    // for a call of ec_room

	mostAdapterFuel = 2_000_000_000 // the most that the manifest of an adapter or a handler may ask for
)

// These times of work bound all other modules. A call of an adapter has a deadline instead.
const (
	callWork  = time.Second
	startWork = 5 * time.Second // for the start function, _initialize and ec_init together
)

// importFuel is the function that a guest calls when it needs the next slice of
// its fuel.
var importFuel = fuel.Import{Module: moduleHost, Name: "fuel_left"}
