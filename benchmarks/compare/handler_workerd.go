package main

import (
	"context"
	_ "embed"
	"fmt"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

var (
	//go:embed handler_workerd_setup.js
	workerdSetup string
	//go:embed handler_workerd_main.js
	workerdMain string
)

// workerdConfig sends all fetches to the origin, over connections that stay open. The date is a
// recent one, and there is no inspector and no log of requests.
const workerdConfig = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [
        (name = "main.js", esModule = embed "main.js"),
        (name = "setup.js", esModule = embed "setup.js"),
        (name = "task.js", esModule = embed "task.js"),
        (name = "settings.json", json = embed "settings.json"),
      ],
      compatibilityDate = "2026-12-01",
      globalOutbound = "origin",
    )),
    (name = "origin", external = (address = %q, http = ())),
  ],
  sockets = [(name = "http", address = %q, http = (), service = "main")],
);
`

// A workerdSetting says what the Worker keeps in a global Map. workerd has no cache of its own.
type workerdSetting struct{ name, keeps string }

var (
	workerdPlain   = workerdSetting{"workerd", ""}
	workerdInputs  = workerdSetting{"workerd, inputs in memory", "inputs"}
	workerdResults = workerdSetting{"workerd, results in memory", "results"}
)

func findWorkerd() (string, error) { return testkit.Find("workerd", "workerd") }

// startWorkerd runs workerd, and returns its URL. files returns those that workerdConfig names.
func (b *bench) startWorkerd(ctx context.Context, origin string, files func(base string) map[string]string) (*process, string, error) {
	program, err := findWorkerd()
	if err != nil {
		return nil, "", missing("workerd", "scripts/install/workerd installs it")
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, "", err
	}
	address := "127.0.0.1:" + ports[0]
	base := "http://" + address
	all := files(base)
	all["config.capnp"] = fmt.Sprintf(workerdConfig, origin, address)
	for file, text := range all {
		if _, err := b.write(file, text); err != nil {
			return nil, "", err
		}
	}
	server, err := b.start(ctx, accepts(address), program, "serve", "config.capnp")
	return server, base, err
}

func (t task) workerd(setting workerdSetting) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		o, err := b.newQuickOrigin(`"1"`)
		if err != nil {
			return nil, err
		}
		module, err := t.module(ctx, false)
		if err != nil {
			return nil, err
		}
		server, base, err := b.startWorkerd(ctx, o.address, func(base string) map[string]string {
			return map[string]string{"task.js": module, "main.js": workerdMain, "setup.js": workerdSetup,
				"settings.json": fmt.Sprintf(`{"base": %q, "keeps": %q, "config": %s}`, base, setting.keeps, guardConfig())}
		})
		if err != nil {
			return nil, err
		}
		if setting == workerdPlain {
			o = nil // it asks for each request
		}
		return t.checked(t.load(b, base).entrant(b, setting.name, server), base, "", o)
	}
}
