name: {{name}}
version: 0.1.0
kind: handler
abi: "1.5"
# The handler sees all headers that the client has sent. So each response has Vary: *, and browsers do not reuse it.
# A list of the headers that the handler reads ends that, but any other header then reads as absent.
# The client's address and the name of its token are there only if listed: edgecache-client, edgecache-token.
# needs: {headers: [user-agent]}
