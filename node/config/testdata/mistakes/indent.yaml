http:
 listen: "127.0.0.1:7400"
  timeout: 5s
