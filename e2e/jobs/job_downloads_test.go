//go:build linux

package jobs_test

const boto3Script = `AWS_EC2_METADATA_DISABLED=true $PROGRAM -c 'import boto3, botocore.config, sys
config = botocore.config.Config(signature_version=botocore.UNSIGNED, retries={"max_attempts": 0})
boto3.client("s3", "us-east-1", endpoint_url=sys.argv[1], config=config).download_file("bucket", "payload", "got/payload")' $URL`

func downloadJobs() []job {
	curl := []client{{program: "curl", script: `curl -fsSLO $URL/releases/v$VERSION/payload; mv payload got`}}
	aria2 := []client{{program: "aria2/usr/bin/aria2c",
		script: `$PROGRAM --no-conf --max-tries 1 --max-connection-per-server 4 --min-split-size 1M $URL/releases/v$VERSION/payload; mv payload got`}}
	j := job{name: "curl", profile: "downloads", size: large, clients: curl, late: aria2, nginx: nginxSetup{immutable: "^/releases/v"}, stored: since05,
		// The profile calls no file immutable, so the node gets a rule for that, as nginx does.
		flags: []string{"--set", `registries.origin.rules=[{path: "/releases/v*/payload", ttl: 8760h}]`},
		publish: func(o *origin, e edition) {
			o.putSigned("/releases/v"+e.version+"/payload", "/"+digest(e.payload), e.payload)
		}}
	return []job{j,
		j.variant("aria2", func(j *job) { j.size, j.clients, j.late = huge, aria2, curl }),
		// No rule makes the path of an object immutable.
		j.variant("boto3", func(j *job) {
			j.size, j.clients, j.late, j.flags = huge, []client{{program: "moto/bin/python", script: boto3Script}}, nil, nil
			// A stale part during an update would not match the ETag that the client demands.
			j.nginx.server = "proxy_cache_use_stale error timeout invalid_header http_429 http_500 http_502 http_503 http_504;"
			j.publish = func(o *origin, e edition) { o.put(o.url+"/bucket/payload", "", e.payload) }
		}),
	}
}
