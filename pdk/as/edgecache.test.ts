import { CACHEABLE, Verdict, call, fail, filter, is, keep, length, setPriority, setWeight, toString } from "./edgecache";
import { document, ec_rewrite, rewriter, utf8 } from "./document";
import { Request, Sample, equal } from "./testing";

const HERE = utf8("here");
const THERE = utf8("there");

filter((): bool => true, decide);
rewriter(rewrite);

function rewrite(): Verdict {
  if (!is(call.attribute(0), "mcp")) return fail(7, "not a server");
  for (let i: u32 = 0; i < length(document.text()); i++) if (document.has(i, HERE)) document.replace(i, i + 4, THERE);
  return document.verdict() | CACHEABLE;
}

export function testADocumentIsRewritten(): void {
  const r = new Request("x", []).attribute("mcp");
  equal("a document", r.rewrite('{"here":"here"}', ec_rewrite)!, '{"there":"there"}');
  equal("another", r.rewrite("{}", ec_rewrite)!, "{}");
  if (new Request("x", []).rewrite("{}", ec_rewrite) !== null) throw new Error("it did not fail");
}

function decide(): Verdict {
  keep.clear();
  for (let i: u32 = 0; i < call.count; i++) {
    const at = call.at(i);
    if (at.registered == 7 && is(at.region, "eu") && is(at.node, "n1") && at.hasTag("stable")) keep.add(i);
    if (at.priority > 0) {
      setWeight(i, at.weight / 2);
      setPriority(i, at.priority + 1);
    }
  }
  return keep.verdict();
}

function sample(region: string, tags: string[]): Sample {
  const s = new Sample("x");
  s.registered = 7;
  s.region = region;
  s.node = "n1";
  s.tags = tags;
  return s;
}

export function testWhatIsKnownOfAnInstance(): void {
  equal("without needs.instance", new Request("web", [new Sample("plain")]).decide(), "");
  const all = [sample("eu", ["v1", "stable"]), sample("eu", ["v1"]), sample("us", ["stable"])];
  equal("with it", new Request("web", all).decide(), "0");
}

export function testWeightsAndPrioritiesAreSet(): void {
  const standby = new Sample("b");
  standby.weight = 100;
  standby.priority = 7;
  const r = new Request("web", [new Sample("a"), standby]);
  for (let round = 0; round < 2; round++) {
    r.decide();
    equal("what it has set", r.changes, "weight 1 50\npriority 1 8\n");
  }
}

export function testAnAttributeOutlivesItsCall(): void {
  new Request("web", []).attribute("token-a");
  const first = call.attribute(0);
  new Request("web", []).attribute("token-b");
  equal("the second", toString(call.attribute(0)), "token-b");
  equal("the first", toString(first), "token-a");
}
