config: {namespace: shop}
init: "url: missing"
