config: {url: "http://aws.test", data_url: data.test, namespace: shop}
init: "data_url: a URL that begins with"
