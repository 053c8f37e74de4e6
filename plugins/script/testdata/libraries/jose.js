/*! edgecache {name: jose, kind: handler} */
import { createRemoteJWKSet, jwtVerify } from "jose";

export const cacheable = true;

const keys = createRemoteJWKSet(new URL("http://idp/keys"));

export default {
  async fetch(request) {
    const { payload } = await jwtVerify(request.headers.get("token"), keys);
    return fetch(`/users/${payload.sub}`);
  },
};
