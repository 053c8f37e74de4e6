cases:
  - {name: robots.txt, request: GET /robots.txt, contains: "Disallow: /", fetches: [], cacheable: true}
