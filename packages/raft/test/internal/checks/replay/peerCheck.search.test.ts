/** A member with edited handlers waits for its peers however long a hash takes, and a healthy cluster always starts. */
import { assert, describe } from "@effect/vitest"
import { Effect, Random } from "effect"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import {
  Billing,
  boxed,
  minified,
  type Node,
  on,
  original,
  settle,
  taxed,
  Total,
  withFee
} from "../../../fixtures/EditedCluster.ts"

const witness = { members: { n3: { isWitness: true } } }

/** Changes only a charge on a total of 200. */
const rare = Billing.toLayer(0, { Charge: (sum, { amount }) => [sum + amount + (sum === 200 ? 1 : 0), amount], Total })

const slowDown = (nodes: ReadonlyArray<Node>, millis: number) => {
  for (const { host } of nodes) host.hashMillis = millis
}

/** Reads until the node raises its alarm. No read may return a total. */
const assertStops = Effect.fnUntraced(function*(node: Node) {
  for (let count = 0; count < 100 && !/ACCEPT_REPLAY/.test(yield* node.alarm); count++) {
    assert.isString(yield* Effect.delay(node.total, 200))
  }
  assert.match(yield* node.alarm, /ACCEPT_REPLAY/)
})

const readyWithin = (node: Node, millis: number) => Effect.orDie(Effect.timeout(node.ready, millis))

describe.each([["three members", {}], ["two members and a witness", witness]])("among %s, a member", (_, options) => {
  const test = on(options)

  test("waits for peers whose hash takes a minute, and names them", function*(n1, n2, n3) {
    slowDown([n1, n2, n3], 60_000)
    yield* Effect.all([n1.snapshot, n1.charge, n1.kill, settle])
    slowDown([n1], 0)
    yield* Effect.all([n1.start(taxed), settle])
    assert.match(yield* n1.reasons, /app\/Billing.Charge has changed.*compared its state with n2/)
    yield* assertStops(n1)
  })

  test("waits for peers whose replay takes a minute", function*(n1, n2, n3) {
    yield* Effect.all([n1.snapshot, settle])
    const { alarms } = n1.host.disk
    yield* Effect.all([n1.charge, settle, n1.kill, n2.stop, n3.stop])
    n1.host.disk.alarms = alarms
    n2.host.readDelay = n3.host.readDelay = 15_000
    yield* Effect.all([n2.start(original), n3.start(original), n1.start(taxed), assertStops(n1)])
  })

  test("checks the commands that it has missed", function*(n1, n2) {
    yield* Effect.all([n1.stop, settle, n2.charge, n2.charge, settle, n1.start(rare), assertStops(n1)])
  })

  test("serves nothing while the same edit has stopped its peers", function*(...nodes) {
    const [n1, n2, n3] = nodes
    yield* Effect.all([n1.stop, settle, n2.charge, n2.charge, settle, n2.stop, n3.stop])
    yield* Effect.forEach(nodes, ({ start }) => start(rare))
    assert.notInclude(yield* Effect.replicateEffect(Effect.delay(n1.total, 200), 5), 301)
    assert.match(yield* n1.reasons, /n2 is blocked, so start it with the version that it ran before/)
    yield* Effect.andThen(Effect.forEach([n2, n3, n1], ({ deploy }) => deploy(original)), settle)
    assert.strictEqual(yield* n1.total, 300)
  })

  test("stores its own hash if no peer confirms it during the shutdown", function*(...nodes) {
    const [n1, n2] = nodes
    slowDown(nodes, 60_000)
    yield* Effect.all([n1.snapshot, n2.snapshot, n1.charge, n2.total, Effect.forEach(nodes, ({ stop }) => stop)])
    yield* Effect.all([Effect.forEach(nodes, ({ start }) => start(taxed)), assertStops(n1), assertStops(n2)])
  })

  test("asks its peers at each start if an edited constant contradicts its own hash", function*(n1, n2, n3) {
    slowDown([n1, n2, n3], 10_000)
    yield* Effect.all([n1.snapshot, n1.charge, n1.deploy(withFee(() => 5)), assertStops(n1)])
    yield* n1.deploy(withFee(() => 5))
    assert.isString(yield* n1.total)
    yield* Effect.all([n1.deploy(original), readyWithin(n1, 60_000)])
    assert.strictEqual(yield* n1.total, 200)
  })

  test("warns and serves if its peers die while it waits", function*(n1, n2, n3) {
    slowDown([n1, n2, n3], 60_000)
    yield* Effect.all([n1.snapshot, n3.snapshot, n1.charge, Effect.sleep(500), n1.kill, n3.kill])
    slowDown([n1, n3], 0)
    yield* Effect.all([n1.start(minified), n3.start(minified), settle, n2.kill, readyWithin(n1, 5000), settle])
    assert.match(n1.host.warnings + n3.host.warnings, /no earlier hash covers/)
  })

  for (const seed of Seeds.several(3, 40)) {
    on({ ...options, seed })(
      `starts although hashes are slow and messages are lost: seed ${seed}`,
      function*(...nodes) {
        for (const { host } of nodes) host.hashMillis = 10 ** (yield* Random.nextIntBetween(0, 4))
        const [n1, n2] = nodes
        yield* Effect.all([n1.charge, n1.kill, settle, n2.charge, n1.network.change({ loss: 0.2 })])
        yield* Effect.forkChild(Effect.forever(Effect.delay(n2.charge, 700)))
        yield* Effect.all([n1.start(minified), readyWithin(n1, 120_000)])
        assert.notMatch(n1.host.warnings, /no earlier hash covers|diverged/)
      }
    )
  }
})

describe("three members", () => {
  const test = on({})

  test("do not let two killed and edited members outvote the third", function*(n1, n2, n3) {
    slowDown([n1, n2, n3], 20_000)
    yield* Effect.all([n1.snapshot, n2.snapshot, n1.charge, n2.total, n1.kill, n2.kill])
    slowDown([n1, n2], 0)
    yield* Effect.all([n1.start(taxed), n2.start(taxed), assertStops(n1), assertStops(n2)])
    slowDown([n3], 0)
    yield* Effect.all([n1.deploy(original), n2.deploy(original), readyWithin(n3, 60_000), settle])
    assert.deepStrictEqual(yield* Effect.all([n1.total, n2.total, n3.total]), [200, 200, 200])
  })

  test("do not let two edited members confirm each other while the third still replays", function*(n1, n2, n3) {
    yield* Effect.all([n1.snapshot, n2.snapshot, settle])
    const records = [n1, n2].map(({ host }) => host.disk.alarms)
    yield* Effect.all([n1.charge, settle, n1.kill, n2.kill, n3.stop])
    for (const [at, { host }] of [n1, n2].entries()) host.disk.alarms = records[at]
    n3.host.readDelay = 3000
    yield* Effect.all([n3.start(original), n1.start(taxed), n2.start(taxed)])
    yield* Effect.all([assertStops(n1), assertStops(n2)], { concurrency: 2 })
  })

  test("all stop if an edited constant contradicts their unconfirmed hashes", function*(...nodes) {
    slowDown(nodes, 5000)
    yield* Effect.all([Effect.forEach(nodes, ({ snapshot }) => snapshot), nodes[0].charge, Effect.sleep(500)])
    yield* Effect.forEach(nodes, ({ stop }) => stop)
    yield* Effect.forEach(nodes, ({ start }) => start(withFee(() => 5)))
    yield* Effect.forEach(nodes, assertStops, { concurrency: 3 })
  })

  test("wait for a slow member before they call a mismatch a tie", function*(n1, n2, n3) {
    yield* Effect.all([n1.snapshot, n1.deploy(withFee(() => 5)), settle])
    slowDown([n3], 20_000)
    yield* Effect.all([n2.charge, Effect.sleep("1 minute")])
    assert.match(n2.host.warnings, /n1 has diverged from n2, n3/)
    assert.notMatch(n2.host.warnings, /no majority agrees/)
  })

  test("do not wait for a follower that is cut off from the leader", function*(n1, n2, n3) {
    yield* Effect.all([n1.stop, settle, n2.charge, settle, n1.start(boxed(0))])
    yield* Effect.all([n3.network.cut("n2", "n3"), n3.network.cut("n3", "n2"), readyWithin(n1, 10_000)])
    assert.strictEqual(yield* n1.total, 200)
  })

  test("name the service in a warning when a migration's first member has missed a command", function*(n1, n2) {
    yield* Effect.all([n1.snapshot, n1.stop, settle, n2.charge, n1.start(boxed(0)), readyWithin(n1, 2000)])
    assert.match(n1.host.warnings, /app\/Billing has changed.*are not compared/)
  })

  for (const how of ["stop", "kill"] as const) {
    test(`fail no request and log no warning in six rebuilds with slow hashes: ${how}`, function*(...nodes) {
      slowDown(nodes, 4000)
      for (let count = 0; count < 6; count++) {
        const [node, other] = [nodes[count % 3]!, nodes[(count + 1) % 3]!]
        node.host.version = `build ${count - count % 3}`
        yield* Effect.all([
          node.charge,
          node[how],
          settle,
          other.charge,
          node.start(original),
          readyWithin(node, 10_000)
        ])
        assert.strictEqual(yield* node.charge, 100)
      }
      for (const { host } of nodes) assert.notMatch(host.warnings, /has changed|diverged/)
    })

    for (const up of [3, 2]) {
      test(`serve after all have restarted with a rebuild: ${how}, ${up} up`, function*(...nodes) {
        yield* Effect.andThen(nodes[0].charge, Effect.forEach(nodes, (node) => node[how]))
        yield* Effect.andThen(Effect.forEach(nodes.slice(0, up), ({ start }) => start(minified)), settle)
        assert.deepStrictEqual([yield* nodes[0].charge, yield* nodes[1].total], [100, 300])
        for (const { host } of how === "stop" ? nodes : []) assert.notMatch(host.warnings, /has changed/)
      })
    }
  }
})
