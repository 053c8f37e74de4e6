"""Uses the node at the URL of the first argument as an agent would, with the SDK's default settings.

It prints a line when the registries may fail, and goes on when it has read one.
"""
import asyncio
import sys

import httpx2
from mcp import Client
from mcp.client.streamable_http import streamable_http_client


def connect(token, **settings):
    http = httpx2.AsyncClient(headers={"Authorization": "Bearer " + token}, timeout=60)
    return Client(streamable_http_client(sys.argv[1], http_client=http), **settings)


async def use(client, tool_name, /, **arguments):
    result = await client.call_tool(tool_name, arguments)
    assert not result.is_error, result
    return result.structured_content


async def ask_all(node, stale):
    found = await use(node, "find_tool", query="will it be raining?")
    tool = found["tools"][0]
    server = await use(node, "describe_server", name=tool["server"], tool=tool["name"])
    assert server["tools"][0]["inputSchema"]["required"] == ["city"], server
    agents = await use(node, "find_agent", query="book hotels")
    assert agents["agents"][0]["url"] == "https://trip.example.com", agents
    service = await use(node, "lookup_service", name="web")
    assert service["instances"][0]["address"] == "10.0.0.1", service
    for answer in found, server, agents, service:
        assert answer["stale"] == stale and answer["age_ms"] >= 0, answer
    return server


async def main():
    try:
        async with Client(sys.argv[1]) as stranger:
            await stranger.list_tools()
    except Exception:
        pass
    else:
        sys.exit("a client without a token was served")

    async with connect("limited", mode="legacy") as node:
        assert (await use(node, "find_tool", query="rain"))["tools"] == []
        assert (await node.call_tool("describe_server", {"name": "weather"})).is_error
        await use(node, "lookup_service", name="web")

    async with connect("reader") as node:
        names = {tool.name for tool in (await node.list_tools()).tools}
        assert names == {"find_tool", "find_agent", "describe_server", "lookup_service"}, names
        server = await ask_all(node, stale=False)
        async with Client(server["remotes"][0]["url"]) as weather:
            assert await use(weather, "forecast", city="Oslo") == {"result": "rain in Oslo"}
        print("ready", flush=True)
        await asyncio.to_thread(sys.stdin.readline)
        await ask_all(node, stale=True)


asyncio.run(main())
