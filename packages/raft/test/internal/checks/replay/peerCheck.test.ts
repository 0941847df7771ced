/** Only evidence, or the operator, ends an edited member's wait for its peers. */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { minified, type Node, on, original, settle, taxed } from "../../../fixtures/EditedCluster.ts"

/** Restarts `node` with a release that replays a charge which no hash covers. The acknowledged total is 200. */
const startWaiting = Effect.fnUntraced(function*(release: typeof taxed, node: Node, peers: ReadonlyArray<Node>) {
  for (const { host } of [node, ...peers]) host.hashMillis = 15_000
  yield* Effect.all([node.snapshot, node.charge, node.kill, settle])
  node.host.hashMillis = 0
  yield* Effect.all([node.start(release), settle])
  assert.match(yield* node.reasons, /Charge has changed/)
  // The hashes in progress stay slow.
  for (const { host } of peers) host.hashMillis = 0
})

const assertStops = Effect.fnUntraced(function*(node: Node) {
  for (let count = 0; count < 20 && !/ACCEPT_REPLAY/.test(yield* node.alarm); count++) {
    assert.isString(yield* Effect.delay(node.total, 200))
  }
  assert.match(yield* node.alarm, /ACCEPT_REPLAY/)
})

const cutOff = ({ network }: Node) => Effect.all([network.isolate("n1"), Effect.sleep(5000), network.heal])

describe("a member that waits for its peers", () => {
  const test = on({})

  test("serves no changed result after it was cut off", function*(n1, ...peers) {
    yield* Effect.all([startWaiting(taxed, n1, peers), cutOff(n1), assertStops(n1)])
  })

  test("serves a harmless edit after it was cut off, once a peer confirms it", function*(n1, ...peers) {
    yield* Effect.all([startWaiting(minified, n1, peers), cutOff(n1), Effect.orDie(Effect.timeout(n1.ready, 30_000))])
    assert.strictEqual(yield* n1.total, 200)
    assert.notMatch(n1.host.warnings, /no earlier hash covers/)
  })

  for (const how of ["stop", "kill"] as const) {
    test(`waits again after a ${how}, and can still be rolled back`, function*(n1, ...peers) {
      yield* Effect.all([startWaiting(taxed, n1, peers), n1[how], n1.start(taxed), assertStops(n1)])
      yield* Effect.all([n1.deploy(original), settle])
      assert.strictEqual(yield* n1.total, 200)
    })
  }

  test("keeps waiting for one peer if the other dies", function*(n1, n2, n3) {
    yield* Effect.all([startWaiting(taxed, n1, [n2, n3]), n2.kill, assertStops(n1)])
  })

  test("serves without them if the operator accepts the replay", function*(n1, ...peers) {
    yield* Effect.all([startWaiting(minified, n1, peers), n1.kill, n1.start(minified, 1000)])
    assert.strictEqual(yield* Effect.orDie(Effect.timeout(n1.total, 3000)), 200)
  })
})
