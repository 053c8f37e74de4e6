package loadcmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/load"
)

// absentLoadFlags says what replaces the flags of curl and oha that `load` lacks.
var absentLoadFlags = map[string]string{
	"n":        "--rate and --for set the number of requests, and --once sends each request once",
	"k":        "certificates are always checked, and --ca names the authority to trust",
	"insecure": "certificates are always checked, and --ca names the authority to trust",
}

func loadFlagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if hint := absentLoadFlags[unknown.GetSpecifiedName()]; hint != "" {
			return term.Usage(cmd, fmt.Errorf("%w; %s", err, hint))
		}
	}
	return cli.FlagError(cmd, err)
}

// loadHints name the likely cause if all requests of a test have failed.
func loadHints(r *load.Result, tokenWithheld bool) (hints []string) {
	if r.All.Failed < r.All.Count {
		return nil
	}
	for _, f := range r.All.Failures {
		switch f.Reason {
		case "status 401":
			if tokenWithheld {
				hints = append(hints, "the node's token is never sent to a URL or with --requests; -H @FILE sends a header like 'Authorization: Bearer …'")
			}
		case "status 502", "status 503", "status 504":
			hints = append(hints, f.Reason+": if the server is edgecache, `edgecache status` and the body of one such answer say why")
		case "connection closed before the answer", "status 400":
			if strings.HasPrefix(r.URL, "http://") {
				hints = append(hints, f.Reason+": if the port has TLS, try https://")
			}
		}
	}
	return hints
}

// refusesHost reports whether a failure is how a mirror answers to a Host that it does not know.
func refusesHost(f load.Failure) bool { return f.Reason == "status 403" || f.Reason == "status 421" }
