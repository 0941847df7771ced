/** Restarts nodes with edited handlers, and checks that acknowledged results stay as they were. */
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Logger, Schema } from "effect"
import { type Raft, Replicated } from "effect-raft"
import {
  Billing,
  boxed,
  definition,
  indexIn,
  minified,
  type Node,
  on,
  original,
  Quoted,
  quoted,
  Refund,
  Refunds,
  renamed,
  settle,
  taxed,
  Total,
  withFee,
  withoutBilling,
  withRefund
} from "../../../fixtures/EditedCluster.ts"

const editRecord = ({ host: { disk } }: Node, from: RegExp, to: string) => {
  assert.match(disk.alarms ?? "", from)
  disk.alarms = disk.alarms?.replace(from, to)
}

describe("a sole member", () => {
  const test = on({ nodes: 1 })

  for (const [edit, release] of Object.entries({ handler: taxed, constant: withFee(() => 5), payload: renamed })) {
    test(`keeps its state and takes a snapshot after an edited ${edit}`, function*(n1) {
      yield* Effect.all([n1.charge, n1.deploy(release)])
      assert.deepStrictEqual([yield* n1.total, yield* n1.alarm], [200, ""])
      yield* settle
      const { log, snapshot } = n1.host.disk.recovered
      assert.deepStrictEqual([log.boundary.index, snapshot === undefined], [1, false])
      assert.match(
        n1.host.log,
        /a cluster stops instead. To edit a command, raise its `version` and keep the old handler/
      )
      yield* Effect.all([n1.kill, n1.start(original)])
      assert.strictEqual(yield* n1.total, 200)
    })
  }

  test("keeps its checkpoint through starts without the application's services", function*(n1) {
    yield* Effect.all([n1.deploy(withoutBilling), settle, n1.deploy(withoutBilling), settle, n1.deploy(taxed)])
    assert.strictEqual(yield* n1.total, 100)
  })

  for (const fee of [0, 5]) {
    test(`starts a new field at its migrated value: a fee of ${fee}`, function*(n1) {
      const state = Schema.Struct({ sum: Schema.Int, calls: Schema.Int })
      yield* n1.deploy(
        Replicated.Service<Billing>()("app/Billing", { ...definition, state }).toLayer(
          { sum: 0, calls: 0 },
          {
            Charge: (old, { amount }) => [{ sum: old.sum + amount + fee, calls: old.calls + 1 }, amount],
            Total: (now) => now.sum + now.calls
          },
          { migrations: [Replicated.migrateFrom(Schema.Int, (sum) => ({ sum, calls: 0 }))] }
        )
      )
      assert.strictEqual(yield* n1.total, 100)
    })
  }

  test("keeps its checkpoint until a snapshot replaces the log", function*(n1) {
    n1.host.canSnapshot = false
    yield* Effect.all([n1.deploy(taxed), n1.charge, settle, n1.kill, n1.start(taxed)])
    assert.strictEqual(yield* n1.total, 220)
    yield* n1.deploy(original)
    assert.strictEqual(yield* n1.total, 220)
  })

  test("stops if a new schema cannot read its checkpoint, and keeps its log for an accepted replay", function*(n1) {
    yield* Effect.all([n1.deploy(minified), n1.charge, settle, n1.deploy(quoted)])
    const message = yield* n1.total
    assert.match(String(message), /app\/Billing no longer fits the saved state.*add a migration/)
    yield* n1.deploy(quoted, indexIn(message))
    assert.strictEqual(yield* n1.total, 200)
  })

  for (const [edit, release] of Object.entries({ handler: taxed, constant: withFee(() => 5), payload: renamed })) {
    test(`keeps its state after a kill and an edited ${edit}`, function*(n1) {
      yield* Effect.all([n1.charge, Effect.sleep(100), n1.kill, n1.start(release)])
      assert.deepStrictEqual([yield* n1.total, yield* n1.alarm], [200, ""])
    })
  }

  /** The checkpoint has a total of 100, and only a hash covers the second charge. */
  const killWithTail = (n1: Node) =>
    Effect.gen(function*() {
      n1.host.canSave = false
      yield* Effect.all([n1.charge, settle, n1.kill])
      n1.host.canSave = true
      n1.host.disk.scratch?.clear()
    })

  test("stops if an edit changes the commands after the checkpoint, and the remedy works", function*(n1) {
    yield* Effect.all([killWithTail(n1), n1.start(taxed)])
    assert.match(String(yield* n1.total), /app\/Billing a different state.*stop it cleanly/)
    assert.match(
      String(yield* n1.total),
      /shutdownTimeout.*upgrade the library first.*discards the acknowledged results/
    )
    yield* n1.deploy(taxed)
    assert.isString(yield* n1.total)
    yield* Effect.all([n1.deploy(original), n1.total, n1.deploy(taxed)])
    assert.deepStrictEqual([yield* n1.total, yield* n1.alarm], [200, ""])
  })

  test("accepts a different replay only up to acceptReplay", function*(n1) {
    yield* Effect.all([killWithTail(n1), n1.start(taxed)])
    const index = indexIn(yield* n1.total)
    yield* n1.deploy(taxed, index)
    assert.strictEqual(yield* n1.total, 220)
    yield* Effect.all([settle, killWithTail(n1), n1.start(original, index)])
    assert.isAbove(indexIn(yield* n1.total), index)
  })

  test("raises an alarm and continues if unchanged handlers replay differently", function*(n1) {
    yield* Effect.all([killWithTail(n1), n1.start(withFee(() => 1))])
    assert.strictEqual(yield* n1.total, 201)
    assert.match(yield* n1.alarm, /not deterministic/)
  })

  test("raises an alarm if it was killed before any hash covered the edited command", function*(n1) {
    yield* n1.snapshot
    const { alarms } = n1.host.disk
    yield* Effect.all([n1.charge, n1.kill])
    Object.assign(n1.host.disk, { alarms, scratch: undefined })
    yield* n1.start(minified)
    assert.strictEqual(yield* n1.total, 200)
    assert.match(yield* n1.alarm, /app\/Billing.Charge has changed, and no earlier hash/)
  })

  /** The checkpoint has a total of 100, and only a receipt covers the second charge. */
  const killWithoutHash = (n1: Node) =>
    Effect.gen(function*() {
      const { alarms } = n1.host.disk
      yield* Effect.all([n1.charge, n1.kill])
      n1.host.disk.alarms = alarms
    })

  test("stops at each start if an edit that changes the replay meets an unsaved command", function*(n1) {
    yield* killWithoutHash(n1)
    for (let attempt = 0; attempt < 2; attempt++) {
      yield* Effect.all([n1.deploy(taxed), settle])
      assert.match(String(yield* n1.total), /app\/Billing.Charge in entry 4 gives another result.*stop it cleanly/)
    }
    yield* Effect.all([n1.deploy(original), n1.total, n1.deploy(taxed)])
    assert.deepStrictEqual([yield* n1.total, yield* n1.alarm], [200, ""])
  })

  test("saves no checkpoint during a slow replay, which an edit may yet stop", function*(n1) {
    yield* Effect.all([n1.deploy(withRefund), n1.charge, settle])
    const { alarms, files } = n1.host.disk
    const saved = new Map(files)
    n1.host.canSave = false
    yield* Effect.all([n1.refund, n1.refund, n1.refund, n1.charge, n1.kill])
    Object.assign(n1.host, { canSave: true, readDelay: 100 })
    Object.assign(n1.host.disk, { alarms, files: saved })
    const edited = Refunds.toLayer(0, { Charge: (sum) => [sum + 120, 120], Refund, Total })
    for (let attempt = 0; attempt < 2; attempt++) {
      yield* Effect.all([n1.deploy(edited), settle])
      assert.match(String(yield* n1.total), /app\/Billing.Charge in entry \d+ gives another result/)
    }
  })

  test("stops if an edit with a new schema meets an unsaved command", function*(n1) {
    yield* Effect.all([n1.deploy(minified), n1.charge, settle, killWithoutHash(n1), n1.start(boxed(20))])
    assert.match(String(yield* n1.total), /app\/Billing.Charge in entry \d+ gives another result/)
  })

  test("accepts only the unsaved command, even if acceptReplay stays set", function*(n1) {
    yield* Effect.all([killWithoutHash(n1), n1.start(taxed)])
    const index = indexIn(yield* n1.total)
    n1.host.canSnapshot = false
    for (let attempt = 0; attempt < 2; attempt++) {
      yield* n1.deploy(taxed, index + 100)
      assert.strictEqual(yield* n1.total, 220)
    }
  })

  const discounted = Billing.toLayer(0, { Charge: (sum, { amount }) => [sum + amount - sum / 10, amount], Total })
  for (const [edit, release, total] of [["handler", discounted, 190], ["constant", withFee(() => 5), 205]] as const) {
    test(`raises an alarm if an edited ${edit} meets a command without a receipt`, function*(n1) {
      yield* killWithoutHash(n1)
      n1.host.disk.scratch?.clear()
      yield* n1.start(release)
      assert.strictEqual(yield* n1.total, total)
      assert.match(yield* n1.alarm, /app\/Billing.Charge has changed, and no earlier hash/)
    })
  }

  test("continues past commands that only the checkpoint covers, up to a later hash", function*(n1) {
    yield* Effect.all([n1.deploy(withRefund), n1.refund, settle, killWithTail(n1), n1.start(original)])
    assert.deepStrictEqual([yield* n1.total, yield* n1.alarm], [190, ""])
  })

  test("keeps the previous checkpoint if it is killed before it has recorded the next", function*(n1) {
    const { alarms } = n1.host.disk
    yield* Effect.all([n1.charge, settle, n1.kill])
    Object.assign(n1.host.disk, { alarms, scratch: undefined })
    yield* n1.start(withFee(() => 5))
    assert.strictEqual(yield* n1.total, 205)
  })

  test("drops no unsupported command if its checkpoint is lost, even with acceptReplay", function*(n1) {
    yield* Effect.all([n1.deploy(withRefund), n1.refund, n1.stop])
    n1.host.disk.files = new Map()
    yield* n1.start(original, 1000)
    assert.match(String(yield* n1.total), /The checkpoint is unusable/)
  })

  test("does not load a checkpoint file that was replaced", function*(n1) {
    yield* n1.stop
    n1.host.disk.files = new Map([["checkpoint-a", [new TextEncoder().encode("7")]]])
    yield* n1.start(taxed)
    assert.match(String(yield* n1.total), /checkpoint-a is missing or was replaced/)
    yield* n1.deploy(original)
    assert.strictEqual(yield* n1.total, 100)
  })
})

describe.each([1, 3])("a checkpoint on %i nodes", (nodes) => {
  on({ nodes })("is deleted once a snapshot covers it", function*(n1) {
    yield* Effect.all([n1.deploy(original), settle])
    assert.isAbove(n1.host.disk.files?.size ?? 0, 0)
    yield* Effect.all([n1.charge, settle, n1.snapshot, settle])
    assert.strictEqual(n1.host.disk.files?.size, 0)
    yield* Effect.all([n1.kill, n1.start(original), settle])
    assert.deepStrictEqual([yield* n1.total, yield* n1.alarm], [200, ""])
  })
})

describe.each([1, 3])("a new state schema on %i nodes", (nodes) => {
  const test = on({ nodes })

  test("needs a migration if a handler is edited too", function*(n1) {
    for (let attempt = 0; attempt < 2; attempt++) {
      yield* Effect.all([n1.deploy(boxed(20, [])), settle])
      assert.match(nodes === 1 ? String(yield* n1.total) : yield* n1.alarm, /app\/Billing.*add a migration/)
    }
    yield* n1.deploy(boxed(0))
    assert.strictEqual(yield* n1.total, 100)
  })

  test("deploys and rolls back with a migration", function*(...all) {
    for (const release of [boxed(0), original]) {
      for (const node of all.slice(0, nodes)) {
        yield* Effect.all([node.deploy(release), settle])
        assert.strictEqual(yield* node.charge, 100)
      }
    }
    assert.strictEqual(yield* all[0].total, 100 + 200 * nodes)
  })
})

on({})("a member checks its replay although others have filled its event history", function*(n1, n2) {
  for (let count = 0; count < 28; count++) yield* Effect.all([n2.deploy(original), Effect.sleep(1000)])
  yield* Effect.all([n1.deploy(taxed), settle])
  assert.match(yield* n1.alarm, /a different state/)
})

describe("a member", () => {
  const test = on({})

  test("accepts no replay beyond acceptReplay", function*(n1) {
    yield* Effect.all([n1.deploy(taxed), settle])
    yield* Effect.all([n1.deploy(taxed, indexIn(yield* n1.alarm) - 1), settle])
    assert.match(yield* n1.alarm, /a different state/)
  })

  test("is advised to run the majority's version after it alone accepts a replay", function*(n1, n2) {
    yield* Effect.all([n1.deploy(taxed, 1000), settle, n2.charge, settle])
    assert.match(n2.host.log, /n1 has diverged.*Restart the diverged member with the majority's version/)
    yield* Effect.all([n1.deploy(original), settle])
    assert.strictEqual(yield* n1.total, 200)
  })

  test("acknowledges no result of an edited constant if its `version` attribute has changed", function*(n1) {
    n1.host.version = "2"
    yield* Effect.all([n1.snapshot, n1.deploy(withFee(() => 20)), settle])
    assert.strictEqual(yield* n1.charge, "Unknown")
  })

  test("raises an alarm and continues if only its state schema has changed", function*(n1) {
    yield* Effect.all([n1.deploy(minified), n1.charge, settle, n1.deploy(quoted)])
    assert.strictEqual(yield* n1.total, 200)
    assert.match(yield* n1.alarm, /has changed without a migration/)
  })

  test("needs a migration if its state schema and `onDue` have changed", function*(n1) {
    const handlers = { Charge: (sum: number) => [sum + 100, 100] as const, Total }
    const before = Billing.toLayer(0, handlers, { due: () => Infinity, onDue: (sum) => sum })
    const after = Quoted.toLayer(0, handlers, { due: () => Infinity, onDue: (sum) => sum + 1 })
    yield* Effect.all([n1.deploy(before), n1.charge, settle, n1.deploy(after), settle])
    assert.match(yield* n1.alarm, /add a migration/)
  })

  test("keeps its reference if it is stopped during its replay", function*(n1) {
    n1.host.readDelay = 60_000
    yield* Effect.all([n1.deploy(original), settle, n1.stop])
    n1.host.readDelay = 0
    yield* Effect.all([n1.start(boxed(20)), settle])
    assert.match(yield* n1.alarm, /a different state/)
  })

  test("keeps its reference if it is killed before it has recorded the next", function*(n1) {
    yield* Effect.all([n1.deploy(boxed(0)), settle])
    yield* Effect.all([n1.kill, n1.start(boxed(20)), settle])
    assert.match(yield* n1.alarm, /a different state/)
  })

  test("serves after the leader's snapshot has overtaken its replay", function*(n1, n2, n3) {
    for (const { deploy, host } of [n2, n3]) {
      host.entriesKept = 1
      yield* Effect.all([deploy(original), settle])
    }
    yield* Effect.all([n1.stop, settle, Effect.replicateEffect(n2.charge, 4), settle, n2.snapshot, n3.snapshot, settle])
    n1.host.readDelay = 2000
    yield* Effect.all([n1.start(original), settle])
    assert.strictEqual(yield* n1.total, 500)
  })
})

it.effect("all edited handlers together hold replies for two seconds at most", () => {
  const names = Array.from({ length: 60 }, (_, at) => `Add${at}` as const)
  const each = <A>(value: A): Record<`Add${number}`, A> => Object.fromEntries(names.map((name) => [name, value]))
  class Wide extends Replicated.Service<Wide>()("app/Wide", {
    state: Schema.Int,
    commands: each(Replicated.command({ success: Schema.Int })),
    queries: {}
  }) {}
  let handler = (sum: number) => [sum + 1, sum] as const
  const layer = (node: Raft.Options) => Wide.toLayer(0, each(handler))(node)
  return TestCluster.scenario(layer, (cluster) =>
    Effect.gen(function*() {
      const { run, stop } = cluster.node("n1")
      yield* Effect.all([settle, stop])
      handler = (sum) => [1 + sum, sum]
      yield* Effect.all([cluster.start("n1"), cluster.network.change({ delay: [40, 40] }), settle])
      const callAll = run(Wide.use((wide) => Effect.forEach(names, (name) => wide[name]!())))
      const millis = Effect.map(Effect.timed(callAll), ([time]) => Duration.toMillis(time))
      assert.closeTo((yield* millis) - (yield* millis), 2000, 300)
    })).pipe(Effect.provide(Logger.layer([])))
})

const witness = { members: { n3: { isWitness: true } } }

describe.each([["three members", {}], ["two members and a witness", witness]])("%s", (_, options) => {
  const test = on(options)

  test("stop the first edited node until it is rolled back", function*(n1, n2) {
    yield* Effect.all([n1.kill, n1.start(withFee(() => 20)), settle])
    assert.deepStrictEqual([yield* n1.total, yield* n2.charge], ["Busy", 100])
    assert.match(yield* n1.alarm, /app\/Billing a different state.*before this restart, which loses nothing/)
    assert.include(yield* n1.alarm, "raise its `version` and keep the old handler, unchanged, as `previous`")
    assert.include(yield* n1.alarm, "For `onDue`, use `dueVersion` and `previousDue`")
    assert.match(yield* n1.alarm, /discards the acknowledged results that differ, and accepts the replay$/)
    yield* n1.deploy(original)
    assert.deepStrictEqual([yield* n1.total, yield* n1.alarm], [200, ""])
  })

  test("stop the first node that has a migration and an edit", function*(n1, n2) {
    yield* Effect.all([n1.charge, n1.deploy(boxed(20)), settle, n1.deploy(boxed(20)), settle])
    assert.deepStrictEqual([yield* n1.total, yield* n2.total], ["Busy", 200])
    assert.match(yield* n1.alarm, /app\/Billing a different state/)
    yield* n1.deploy(boxed(20), indexIn(yield* n1.alarm))
    assert.strictEqual(yield* n1.total, 240)
    yield* n1.deploy(original)
    assert.strictEqual(yield* n1.total, 200)
  })

  test("detect an edit after all stopped right after a write", function*(...nodes) {
    const [n1, n2] = nodes
    yield* Effect.all([n1.charge, n1.snapshot, n2.total, n2.snapshot, n1.charge])
    yield* Effect.forEach(nodes, ({ stop }) => stop)
    yield* Effect.andThen(Effect.forEach(nodes, ({ start }) => start(withFee(() => 20))), settle)
    for (const { alarm } of [n1, n2]) assert.match(yield* alarm, /a different state/)
    yield* Effect.andThen(Effect.forEach(nodes, ({ deploy }) => deploy(original)), settle)
    assert.strictEqual(yield* n1.total, 300)
  })

  test("acknowledge no result of a handler that was edited right after a snapshot", function*(n1, n2) {
    yield* Effect.all([n1.snapshot, n1.deploy(taxed), settle])
    assert.strictEqual(yield* n1.charge, "Unknown")
    assert.match(yield* n1.alarm, /app\/Billing.Charge has changed/)
    yield* n1.deploy(taxed)
    assert.deepStrictEqual([yield* n1.total, yield* n2.total], ["Busy", 200])
    yield* Effect.all([n1.deploy(original), settle])
    assert.deepStrictEqual([yield* n1.total, yield* n1.alarm], [200, ""])
  })

  test("serve nothing wrong after a kill right after a write", function*(n1) {
    yield* Effect.all([n1.charge, n1.snapshot, n1.charge, n1.kill, n1.start(taxed)])
    assert.strictEqual(yield* n1.total, "Busy")
  })

  test("fail no request after a new bundler", function*(n1, n2) {
    for (const node of [n1, n2]) {
      yield* Effect.all([node.snapshot, node.deploy(minified), settle])
      const calls = Array.from({ length: 20 }, (_, at) => Effect.delay(node.charge, at))
      const replies = yield* Effect.orDie(Effect.timeout(Effect.all(calls, { concurrency: "unbounded" }), 600))
      assert.deepStrictEqual([new Set(replies), yield* node.alarm], [new Set([100]), ""])
      yield* settle
    }
  })

  test("keep serving if all get a nondeterministic handler", function*(n1, n2, n3) {
    yield* Effect.all([n1.snapshot, n2.snapshot, n3.snapshot])
    for (const [fee, { deploy }] of [n1, n2, n3].entries()) {
      yield* Effect.andThen(deploy(Billing.toLayer(0, { Charge: (sum) => [sum + fee, 1], Total })), settle)
    }
    yield* Effect.all([n1.charge, settle])
    assert.deepStrictEqual([yield* n1.charge, yield* n2.charge], [1, 1])
  })
})

describe("a tie between two members", () => {
  const test = on(witness)

  test("ends the block of the edited member with acceptReplay", function*(n1) {
    yield* Effect.all([n1.snapshot, n1.deploy(taxed), settle, n1.charge])
    yield* Effect.all([n1.deploy(taxed, indexIn(yield* n1.alarm)), settle])
    assert.strictEqual(yield* n1.total, 220)
  })

  test("is not blamed on the next version", function*(n1, n2) {
    yield* Effect.all([n1.snapshot, n2.snapshot, n1.deploy(withFee(() => 5)), settle, n1.charge, settle])
    assert.match(n2.host.log, /no majority agrees.*If a rollout of edited handlers is in progress, undo it/)
    yield* Effect.all([n2.deploy(minified), settle, n1.charge, settle])
    assert.deepStrictEqual([yield* n2.total, yield* n2.alarm], [300, ""])
  })
})

describe("a member beside only a witness", () => {
  const test = on(witness)

  test("checks the commands that no other member has applied", function*(n1, n2) {
    yield* Effect.all([n2.stop, settle, n1.snapshot, n1.charge, n1.deploy(taxed), settle])
    assert.match(yield* n1.alarm, /a different state/)
  })

  test("reports a snapshot as postponed while it checks its handlers", function*(n1, n2) {
    yield* Effect.all([n2.stop, settle, n1.snapshot, n1.deploy(minified), settle])
    yield* Effect.all([n1.charge, Effect.delay(Effect.exit(n1.snapshot), 200)], { concurrency: 2 })
    assert.match(n1.host.log, /the snapshot at entry \d+ is postponed.*No action is needed/)
  })

  test("releases its replies when no member can compare them", function*(n1, n2) {
    yield* Effect.all([n2.stop, settle, n1.snapshot, n1.deploy(minified), settle])
    assert.deepStrictEqual(yield* Effect.all([n1.charge, Effect.delay(n1.charge, 50)], { concurrency: 2 }), [100, 100])
  })
})

describe("a stale baseline", () => {
  const causes: Record<string, readonly [RegExp, string]> = {
    "0.5.0 has run since": [/with effect-raft [\d.]+/g, "with effect-raft 0.0.0"],
    "one start has not updated it": [/\},"term":1\}/, `},"term":0}`],
    "the log has another entry at its index": [/"index":(\d+),"term":\d+,"code"/, `"index":$1,"term":99,"code"`],
    "the log ends before it": [/"index":\d+(,"term":\d+,"code")/, `"index":999$1`]
  }
  for (const [cause, [from, to]] of Object.entries(causes)) {
    on({ nodes: 1 })(`is dropped with its checkpoint if ${cause}`, function*(n1) {
      yield* n1.stop
      editRecord(n1, from, to)
      n1.host.disk.scratch?.clear()
      yield* n1.start(taxed)
      assert.deepStrictEqual([yield* n1.total, n1.host.disk.files?.size], [120, 0])
    })
  }
})
