name: {{name}}
version: 0.1.0
kind: handler
abi: "1.8"
# The handler sees all headers that the client has sent, and its address as edgecache-client. So each response is
# private and has Vary: *, and browsers do not reuse it.
# A list of the headers that the handler reads ends that, but any other header then reads as absent, also the address.
# The name of the client's token is there only if listed, as edgecache-token.
# needs: {headers: [user-agent]}
