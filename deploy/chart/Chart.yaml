apiVersion: v2
name: edgecache
description: Answers where a service is, and what it is, from local memory, also while its registry is down
type: application
version: 0.1.0
appVersion: "0.10-dev"
kubeVersion: ">=1.27.0-0"
