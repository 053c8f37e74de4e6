config:
  paths: {allow: ["simple/*"], deny: ["simple/evil/*"]}
  tokens: {research: {paths: ["*"]}}
service: {name: simple/evil/, kind: response}
cases:
  - {name: a path that is denied, deny: {status: 404, reason: this path is not on the list}}
  - {name: a token with a list of its own, token: research, keep: []}
