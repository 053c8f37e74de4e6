//go:build linux

package jobs_test

import "fmt"

const cargoScript = `mkdir src .cargo; touch src/lib.rs
printf '[package]\nname = "app"\nversion = "1.0.0"\n[dependencies]\ndemo = "1"\n' >Cargo.toml
printf 'registries.edge.index = "sparse+%s/"\nsource.crates-io.replace-with = "edge"\nnet.retry = 0\n' $URL >.cargo/config.toml
RUSTUP_AUTO_INSTALL=0 cargo fetch; cp .cargo/registry/src/*/demo-*/payload got`

func cargoJobs() []job {
	return []job{{name: "cargo", profile: "cargo", size: large, publish: publishCrate, clients: []client{{program: "cargo", script: cargoScript}},
		nginx: nginxSetup{links: true}, stored: formerReleases}}
}

// publishCrate follows "Registry Index" in the Cargo Book. The crates are on a second host, as those of the public registry are.
func publishCrate(o *origin, e edition) {
	template, url := o.files+"/{crate}-{version}.crate", o.files+"/demo-"+e.version+".crate"
	root := "demo-" + e.version + "/"
	crate := tarball(root+"Cargo.toml", fmt.Sprintf("[package]\nname = \"demo\"\nversion = %q\n", e.version), root+"src/lib.rs", "", root+payloadFile, e.payload)
	o.put(url, "", crate)
	o.put(o.url+"/config.json", "", fmt.Sprintf(`{"dl": %q}`, template))
	o.put(o.url+"/de/mo/demo", "text/plain", fmt.Sprintf(`{"name": "demo", "vers": %q, "deps": [], "features": {}, "cksum": %q}`, e.version, digest(crate)))
}
