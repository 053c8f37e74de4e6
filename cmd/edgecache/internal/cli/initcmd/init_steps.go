package initcmd

import (
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
)

// printNextSteps says what init has written, and what to do with it.
func printNextSteps(w io.Writer, f *initFlags, r *setup.Result) {
	in := func(names ...string) string { return cli.ForShell(filepath.Join(f.dir, filepath.Join(names...))) }
	first, local := r.Folders[0], true
	for _, node := range r.Folders {
		fmt.Fprintln(w, "wrote", in(node.Name))
		local = local && cli.IsThisMachine(node.URL)
	}
	if r.Founded {
		fmt.Fprintln(w, "wrote", in(setup.OperatorFolder)+", with the CA's key: keep it private and back it up, and copy it to no host")
	}
	if !r.Founded && f.plan.Role == setup.Member && f.file == "" {
		fmt.Fprintf(w, "The registries and their secrets are those in %s. If the members' have changed since, make the same changes in the new folders.\n", in(setup.OperatorFolder, setup.SharedFolder))
	}
	if !r.Founded && f.plan.Role == setup.Member && f.like != "" {
		fmt.Fprintln(w, "No member was asked. If the cluster's key has changed, the folder needs the new one as cluster.key.")
	}
	if r.OwnAddresses {
		fmt.Fprintln(w, "The nodes share this machine, so each `listen` of your configuration has the address of its node.")
	}
	if f.plan.Role != setup.Leaf && local {
		fmt.Fprintln(w, "\nStart the nodes:")
		for _, node := range r.Folders {
			fmt.Fprintf(w, "  edgecache serve --config %s &\n", in(node.Name, setup.ConfigFile))
		}
	} else {
		printCopySteps(w, f.plan.Role, first.Name)
	}
	if f.plan.Role == setup.Leaf {
		fmt.Fprintln(w, "\nThen, on a leaf:\n  edgecache status")
	} else {
		fmt.Fprintf(w, "\nThen, from here:\n  edgecache members --config %s\n", in(first.Name, setup.ConfigFile))
		token := "$TOKEN"
		if r.ClientToken {
			token = "$(cat " + in(setup.OperatorFolder, setup.ClientToken) + ")"
		}
		fmt.Fprintf(w, "  curl --cacert %s -H \"Authorization: Bearer %s\" %s\n", in(setup.OperatorFolder, setup.CAFile), token, cli.ForShell(first.URL+"/v1/services"))
		printScrapeSteps(w, r, in(setup.OperatorFolder, setup.PrometheusFolder))
		fmt.Fprintf(w, "\nThe certificates expire on %s. Before that, run: edgecache init --renew --dir %s\n", r.End.Format(time.DateOnly), in())
	}
	if f.plan.Role != setup.Member {
		fmt.Fprintln(w, "\nThe leaves' token reads, and invalidates only the mirrors of the first members, if they have any.\nFor more, change its entry in http.tokens above the leaves.")
		fmt.Fprintln(w, "If a leaf's mirror has a member's mirror as its address, list the leaves in http.trusted_proxies of that member.")
	}
	if f.filtersNote != "" {
		fmt.Fprintln(w, "\n"+f.filtersNote)
	}
}

func printScrapeSteps(w io.Writer, r *setup.Result, folder string) {
	switch {
	case r.Founded:
		fmt.Fprintf(w, `
For Prometheus, copy its token, scrape job and alerts to its host:
  sudo cp -rT %s /etc/prometheus/edgecache && sudo chown -R prometheus /etc/prometheus/edgecache
and add this to prometheus.yml:
  scrape_config_files: [edgecache/%s]
  rule_files: [edgecache/%s]
`, folder, setup.ScrapeFile, setup.AlertsFile)
	case r.NewTargets:
		fmt.Fprintf(w, "\nCopy %s in %s to Prometheus again. It has the new members.\n", setup.TargetsFile, folder)
	}
}

func printCopySteps(w io.Writer, role setup.Role, folder string) {
	to, key := "its host", ""
	switch role {
	case setup.Leaf:
		to = "any number of machines"
	case setup.Member: // the service may write only there, and rewrites the key when that changes
		key = "  sudo install -d -o edgecache /etc/edgecache/keys && sudo install -o edgecache -m 600 " + folder + "/cluster.key /etc/edgecache/keys\n" +
			"  sudo ln -sf keys/cluster.key /etc/edgecache/cluster.key\n"
	}
	fmt.Fprintf(w, `
Copy each folder to %s, and start the node there:
  edgecache serve --config %[2]s/edgecache.yaml
or, with the package:
  sudo cp -rb %[2]s/. /etc/edgecache
  sudo chgrp -R edgecache /etc/edgecache && sudo chmod -R g+rX /etc/edgecache
%[3]s  sudo systemctl restart edgecache
`, to, folder, key)
}
