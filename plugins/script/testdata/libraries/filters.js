/*! edgecache {name: filters, kind: filter, abi: "1.7", needs: {query: [library]}} */
import Ajv from "ajv";
import dayjs from "dayjs";
import ipaddr from "ipaddr.js";
import { SignJWT, jwtVerify } from "jose";
import _ from "lodash";
import { minimatch } from "minimatch";
import picomatch from "picomatch";
import semver from "semver";
import { v4, validate } from "uuid";
import { z } from "zod";

const key = new TextEncoder().encode("secret");
// Compiling a schema for each instance can take more than a call's second on a busy machine.
const isCanary = new Ajv().compile({ type: "object", required: ["canary"] });

// Each library chooses the instance a.
const libraries = {
  ajv: (all) => all.filter((one) => isCanary(one.metadata)),
  dayjs: (all) => all.filter((one) => dayjs(one.registered).year() === 2026),
  ipaddr: (all) => all.filter((one) => ipaddr.parse(one.address).match(ipaddr.parseCIDR("10.0.0.0/31"))),
  async jose(all) {
    const { payload } = await jwtVerify(await new SignJWT({ id: "a" }).setProtectedHeader({ alg: "HS256" }).sign(key), key);
    return all.filter((one) => one.id === payload.id);
  },
  lodash: (all) => _.groupBy(_.cloneDeep(all), "zone").z,
  minimatch: (all) => all.filter((one) => minimatch(one.id, "{a,x}*")),
  picomatch: (all) => all.filter((one) => picomatch.isMatch(one.id, "{a,x}*")),
  semver: (all) => all.filter((one) => semver.satisfies(one.version, "^1.2")),
  uuid: (all) => all.slice(0, validate(v4()) ? 1 : 0),
  zod: (all) => all.filter((one) => z.object({ port: z.int().positive() }).safeParse(one).success),
};

export const filter = (instances, request) => libraries[request.query.library](instances);
