config: {url: "http://npm.test/", tags: [latest, next], token_secret: NPM}
exchanges:
  - request: GET http://npm.test/shop-cart
    headers: {accept: application/vnd.npm.install-v1+json, authorization: "Bearer ${secret.NPM}"}
    answer_headers: {etag: '"7c3"', cache-control: "public, max-age=300", content-type: application/json}
    file: shop-cart.json
  - request: GET http://npm.test/@scope%2Fempty
    answer: '{"name": "@scope/empty", "dist-tags": {}, "versions": {}}'
# A document is compared as it stands: shop-cart.json has 3.0.1 as YAML is written as JSON.
cases:
  - name: found
    lookup: shop-cart
    version: '"7c3" 50 latest,next'
    record:
      name: shop-cart
      ttl_ms: 300000
      document: {"dist": {"fileCount": 4, "integrity": "sha512-I+A8yVdGQjlNSeDtSX5di6HPlbY+NlrIqK8ydn993zN5cvcnySLYBIxScwE2kRwyVDta9OMrO8SZ+H1tye4CAw==", "shasum": "6dd1f25f2a4f5c9c73793bed06929318969169c0", "tarball": "http://npm.test/shop-cart/-/shop-cart-3.0.1.tgz"}, "license": "MIT", "name": "shop-cart", "version": "3.0.1"}
      instances:
        - id: latest
          url: http://npm.test/shop-cart/-/shop-cart-3.0.1.tgz
          version: 3.0.1
          metadata:
            integrity: sha512-I+A8yVdGQjlNSeDtSX5di6HPlbY+NlrIqK8ydn993zN5cvcnySLYBIxScwE2kRwyVDta9OMrO8SZ+H1tye4CAw==
            shasum: 6dd1f25f2a4f5c9c73793bed06929318969169c0
        - id: next
          url: http://npm.test/shop-cart/-/shop-cart-4.0.0-beta.1.tgz
          version: 4.0.0-beta.1
          metadata: {integrity: sha512-beta}
      versions:
        - version: 4.0.0-beta.1
          labels: [next]
          updated: "2019-01-02T03:04:05.678Z"
          metadata: {license: MIT, tarball: "http://npm.test/shop-cart/-/shop-cart-4.0.0-beta.1.tgz", integrity: sha512-beta}
        - version: 3.0.1
          labels: [latest]
          updated: "2018-03-04T05:06:07.735Z"
          metadata:
            license: MIT
            tarball: http://npm.test/shop-cart/-/shop-cart-3.0.1.tgz
            integrity: sha512-I+A8yVdGQjlNSeDtSX5di6HPlbY+NlrIqK8ydn993zN5cvcnySLYBIxScwE2kRwyVDta9OMrO8SZ+H1tye4CAw==
            shasum: 6dd1f25f2a4f5c9c73793bed06929318969169c0
        - version: 0.1.2
          status: deprecated
          updated: "2017-02-03T04:05:06.563Z"
          metadata:
            license: MIT
            tarball: http://npm.test/shop-cart/-/shop-cart-0.1.2.tgz
            shasum: 48dc804af4a64a0fb46349beef10e94f4fef6a08
            deprecated: 0.1 is no longer kept, "shop-cart@3" is
  - {name: scope, lookup: "@scope/empty", record: {name: "@scope/empty", instances: []}}
