//go:build linux

package jobs_test

import "fmt"

const cargoScript = `mkdir src .cargo; touch src/lib.rs
printf '[package]\nname = "app"\nversion = "1.0.0"\n[dependencies]\ndemo = "1"\n' >Cargo.toml
printf 'registries.edge.index = "sparse+%s/"\nsource.crates-io.replace-with = "edge"\nnet.retry = 0\n' $URL >.cargo/config.toml
RUSTUP_AUTO_INSTALL=0 cargo fetch; cp .cargo/registry/src/*/demo-*/payload got`

func cargoJobs() []job {
	j := job{name: "cargo", profile: "cargo", clients: []client{{program: "cargo", script: cargoScript}},
		nginx: nginxSetup{immutable: `/download$`, links: true}, stored: formerReleases,
		publish: func(o *origin, e edition) {
			publishCrate(o, e, o.url+"/crates", o.url+"/crates/demo/"+e.version+"/download")
		}}
	return []job{j, j.variant("cargo-second-host", func(j *job) {
		j.size = large
		j.publish = func(o *origin, e edition) {
			publishCrate(o, e, o.files+"/{crate}-{version}.crate", o.files+"/demo-"+e.version+".crate")
		}
	})}
}

// publishCrate takes the template of the index for downloads, and the URL that it gives.
func publishCrate(o *origin, e edition, template, url string) {
	root := "demo-" + e.version + "/"
	crate := tarball(root+"Cargo.toml", fmt.Sprintf("[package]\nname = \"demo\"\nversion = %q\n", e.version), root+"src/lib.rs", "", root+payloadFile, e.payload)
	o.put(url, "", crate)
	o.put(o.url+"/config.json", "", fmt.Sprintf(`{"dl": %q}`, template))
	o.put(o.url+"/de/mo/demo", "text/plain", fmt.Sprintf(`{"name": "demo", "vers": %q, "deps": [], "features": {}, "cksum": %q}`, e.version, digest(crate)))
}
