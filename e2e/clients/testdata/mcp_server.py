"""An MCP server with the SDK's default settings, on the port of the first argument."""
import sys

from mcp.server import MCPServer

server = MCPServer("weather")


@server.tool()
def forecast(city: str) -> str:
    """Tells whether it rains tomorrow."""
    return f"rain in {city}"


server.run("streamable-http", port=int(sys.argv[1]))
