exchanges:
  - {request: "GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22com.docker.compose.service%3Dweb%22%5D%7D", status: 404, answer: '{"message": "page not found"}'}
  - {request: "GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22com.docker.compose.service%3Dweb%22%5D%7D", answer: '{}'}
  - {request: "GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22com.docker.compose.service%3Dweb%22%5D%7D", answer: '[{"Id": "a"}]'}
cases:
  - {name: status 404 is no absence, lookup: web, error: "status 404: page not found"}
  - {name: no list, lookup: web, error: "a JSON array expected"}
  - {name: no container, lookup: web, error: "an Id and a State"}
