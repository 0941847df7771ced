/** Kills a sole node, and restarts it with edited code. */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"
import { SeededRandom } from "../../../../../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../../../../../test/fixtures/Seeds.ts"
import {
  Billing,
  definition,
  indexIn,
  minified,
  on,
  original,
  settle,
  taxed,
  Total,
  withFee
} from "../../../../fixtures/EditedCluster.ts"
import { killAfter, receiptsOn, refusalOf, serves } from "./Unsaved.ts"

const test = on({ nodes: 1 })
const withConstant = withFee(() => 5)

describe("a killed sole node", () => {
  test("starts without an alarm after an edit that keeps the changes", function*(n1) {
    const otherReply = Billing.toLayer(0, { Charge: (sum, { amount }) => [sum + amount, 0], Total })
    yield* Effect.all([killAfter(n1, n1.charge), n1.start(minified), serves(n1, 200)])
    yield* Effect.all([killAfter(n1, n1.charge), n1.start(otherReply), serves(n1, 300)])
  })

  for (const [edit, release] of Object.entries({ handler: taxed, helper: withConstant })) {
    test(`stops for an edited ${edit}, and the remedy works`, function*(n1) {
      yield* Effect.all([killAfter(n1, n1.charge), n1.start(release)])
      const advice = edit === "handler" ? "Start the version that ran before" : "Its source is unchanged. If code"
      assert.match(
        yield* refusalOf(n1),
        new RegExp(`entry 4 gives another result than before the restart. ${advice} .* RAFT_ACCEPT_REPLAY=4 `)
      )
      yield* Effect.all([n1.deploy(original), serves(n1, 200), n1.deploy(release), serves(n1, 200)])
    })
  }

  test("stops for an edit that only a hash and the receipts cover, and names the command", function*(n1) {
    n1.host.canSave = false
    yield* Effect.all([n1.charge, settle, n1.kill, n1.start(withConstant), refusalOf(n1)])
  })

  test("stops for an edited helper if its checkpoint is lost", function*(n1) {
    yield* n1.stop
    n1.host.disk.files = new Map()
    yield* n1.start(withConstant)
    assert.match(yield* refusalOf(n1), /The checkpoint is unusable/)
  })

  test("keeps an accepted replay, even if it is killed as soon as it serves", function*(n1) {
    yield* Effect.all([killAfter(n1, n1.charge), n1.start(taxed)])
    yield* n1.deploy(taxed, indexIn(yield* refusalOf(n1)))
    n1.host.canSnapshot = false
    yield* Effect.all([serves(n1, 220), n1.kill, n1.start(original), serves(n1, 220)])
    assert.include(n1.host.log, "RAFT_ACCEPT_REPLAY accepts that")
    assert.isTrue(receiptsOn(n1).every((byte) => byte === 0))
  })

  test("accepts no difference after acceptReplay", function*(n1) {
    yield* Effect.all([killAfter(n1, Effect.all([n1.charge, n1.charge])), n1.start(taxed, 4)])
    assert.include(yield* refusalOf(n1), "in entry 5")
  })

  test("leaves nothing that stops the previous version, even if commands arrive during the replay", function*(n1) {
    yield* killAfter(n1, Effect.replicateEffect(n1.charge, 3))
    const before = receiptsOn(n1).slice()
    n1.host.readDelay = 100
    yield* n1.start(withConstant)
    yield* Effect.all([n1.charge, settle, refusalOf(n1)])
    assert.deepStrictEqual(receiptsOn(n1), before)
    // The leader takes commands from the end of the replay, so this one may have entered the log before the stop.
    const { last, runs } = n1.host.disk.recovered.log
    yield* Effect.all([n1.deploy(original), serves(n1, last > runs.at(-1)!.start ? 500 : 400)])
  })

  test("ignores a difference that its checkpoint has made up for", function*(n1) {
    const doubled = Billing.toLayer(0, { Charge: (sum) => [sum === 0 ? 7 : sum < 100 ? 200 : sum + 100, 100], Total })
    yield* Effect.all([n1.charge, settle, killAfter(n1, n1.charge), n1.start(doubled), serves(n1, 300)])
  })
})

describe("a command without a valid receipt", () => {
  const unchecked = /app\/Billing.Charge has changed, and no earlier hash/

  test("is unchecked if a later command has a receipt", function*(n1) {
    yield* killAfter(n1, Effect.all([n1.charge, n1.charge]))
    receiptsOn(n1)[4 * 16 + 5]! ^= 1
    yield* Effect.all([n1.start(minified), serves(n1, 300, unchecked)])
  })

  test("counts as unacknowledged after the last receipt", function*(n1) {
    yield* killAfter(n1, Effect.all([n1.charge, n1.charge]))
    receiptsOn(n1).fill(0, 5 * 16)
    yield* Effect.all([n1.start(minified), serves(n1, 300)])
  })

  test("is unchecked if its whole run has written no receipts", function*(n1) {
    n1.host.failsTo = "open"
    yield* Effect.all([n1.deploy(original), settle, killAfter(n1, n1.charge)])
    assert.match(n1.host.warnings, /could not open the receipts: .*the disk is full/)
    n1.host.failsTo = ""
    yield* Effect.all([n1.start(minified), serves(n1, 200, unchecked)])
  })

  test("succeeds, and the node warns once, if the write has failed", function*(n1) {
    n1.host.failsTo = "write"
    assert.deepStrictEqual(yield* Effect.all([n1.charge, n1.charge, n1.total]), [100, 100, 300])
    assert.lengthOf(n1.host.warnings.match(/could not write a receipt: .*the disk is full/g) ?? [], 1)
  })

  test("is unchecked if the file belongs to another disk with the same log positions", function*(n1) {
    yield* killAfter(n1, n1.charge)
    const { disk } = n1.host
    Object.assign(disk, { identity: { ...disk.identity, incarnation: 1 } })
    yield* Effect.all([n1.start(withConstant), n1.total])
    assert.notInclude(n1.host.log, "gives another result")
  })
})

describe("before the seal, a killed sole node", () => {
  const test = on({ nodes: 1 }, { featureLevel: 4 })

  test("stops for an edited source", function*(n1) {
    yield* Effect.all([killAfter(n1, n1.charge), n1.start(taxed), refusalOf(n1)])
  })

  test("raises an alarm for an unchanged source, and keeps what it then serves", function*(n1) {
    n1.host.version = "2"
    n1.host.canSnapshot = false
    yield* Effect.all([killAfter(n1, n1.charge), n1.start(withConstant)])
    yield* serves(n1, 205, /Charge in entry \d+ gives another result .* may read the clock/)
    yield* Effect.all([n1.kill, n1.start(withFee(() => 9))])
    assert.strictEqual(yield* n1.total, 205)
  })

  test("does not stop for the sealed commands that such a difference changes", function*(n1) {
    const finalize = Effect.all([Effect.sync(() => n1.host.featureLevel = 5), n1.deploy(original), settle])
    yield* Effect.all([n1.snapshot, settle, killAfter(n1, Effect.all([n1.charge, finalize, n1.charge]))])
    yield* n1.start(withConstant)
    yield* serves(n1, 310, /may read the clock/)
  })
})

describe("onDue on a killed sole node", () => {
  const State = Schema.Struct({ sum: Schema.Int, at: Schema.Finite })
  class Timed extends Replicated.Service<Billing>()("app/Billing", { ...definition, state: State }) {}
  /** Adds a fee once, `delay` after each charge. */
  const late = (fee: number, delay = 1000) =>
    Timed.toLayer(
      { sum: 0, at: 0 },
      { Charge: ({ sum }, { amount }, _, now) => [{ sum: sum + amount, at: now }, amount], Total: ({ sum }) => sum },
      { due: ({ at }) => at === 0 ? Infinity : at + delay, onDue: ({ sum }) => ({ sum: sum + fee, at: 0 }) }
    )
  const test = on({ nodes: 1 }, { release: late(1) })

  test("stops the node if it changes the state differently", function*(n1) {
    yield* killAfter(n1, Effect.all([n1.charge, settle]))
    yield* Effect.all([n1.start(late(2)), refusalOf(n1, "app/Billing.onDue")])
    yield* Effect.all([n1.deploy(late(1, 60_000)), refusalOf(n1, "app/Billing.onDue")])
    yield* Effect.all([n1.deploy(late(1)), serves(n1, 202)])
  })

  test("stops the node if it runs in an entry in which it had not run", function*(n1) {
    yield* Effect.all([n1.deploy(late(1, 600_000)), settle, n1.snapshot])
    yield* killAfter(n1, Effect.all([n1.charge, Effect.sleep(70_000)]))
    yield* Effect.all([n1.start(late(1)), refusalOf(n1, "app/Billing.onDue")])
  })
})

describe("a node that becomes the only member", () => {
  on({ nodes: 2 })("starts to write receipts", function*(n1, n2) {
    assert.isUndefined(n1.host.disk.scratch)
    for (const { attempt } of [n1, n2]) yield* attempt(Raft.Raft.use((raft) => raft.remove("n2")))
    yield* Effect.all([settle, n2.stop, killAfter(n1, n1.charge), n1.start(withConstant), refusalOf(n1)])
  })
})

describe.each(Seeds.several(10, 200))("under load, with seed %i,", (seed) => {
  /** The edits concern every fourth charge. */
  const everyFourth = (fee: number) =>
    Billing.toLayer(0, { Charge: (sum, { amount }) => [sum + amount + (sum % 400 === 0 ? fee : 0), sum], Total })
  const equal = everyFourth(0)
  const harmless = Billing.toLayer(0, { Charge: (a, b) => [b.amount + a, a], Total })
  const edited = Billing.toLayer(0, { Charge: (a, b) => [a + b.amount + (a % 400 === 0 ? 400 : 0), a], Total })

  on({ nodes: 1, seed }, { release: equal })("a killed sole node stops only for a real edit", function*(n1) {
    const random = new SeededRandom(seed)
    let acknowledged = 100
    const caller = Effect.forever(Effect.gen(function*() {
      const before = yield* Effect.delay(n1.charge, random.between(0, 8))
      if (typeof before === "number") acknowledged = Math.max(acknowledged, before + 100)
    }))
    for (let round = 0; round < 6; round++) {
      const callers = yield* Effect.forkChild(
        Effect.all(Array(4).fill(caller) as Array<typeof caller>, { concurrency: 4 })
      )
      yield* Effect.sleep(random.between(0, 300))
      if (random.between(0, 4) === 0) yield* n1.snapshot
      // No checkpoint may cover the last commands, or it would overrule the edit.
      n1.host.canSave = false
      yield* Effect.sleep(random.between(20, 120))
      yield* Effect.all([n1.kill, Fiber.interrupt(callers)])
      n1.host.canSave = true
      yield* Effect.all([n1.start(random.pick([edited, everyFourth(400)])), refusalOf(n1)])
      yield* n1.deploy(random.pick([equal, harmless]))
      const total = Number(yield* n1.total)
      assert.isTrue(total >= acknowledged && total <= acknowledged + 400, `${total} after ${acknowledged}`)
      assert.notMatch(yield* n1.alarm, /gives another result/)
      acknowledged = total
    }
  })
})
