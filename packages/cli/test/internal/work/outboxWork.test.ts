import { assert, it } from "@effect/vitest"
import { Effect, Layer, Metric, Redacted, Schedule, Schema } from "effect"
import { Locks, Outbox, type Raft, RaftConfig, Replicated } from "effect-raft"
import { TestClock } from "effect/testing"
import * as WorkCluster from "./WorkCluster.ts"

const Mails = Outbox.schema(Schema.Struct({ to: Schema.String, key: Schema.Redacted(Schema.String) }))

class Orders extends Replicated.Service<Orders>()("app/Orders", {
  state: Schema.Struct({ mails: Mails }),
  commands: { Place: Replicated.command({ payload: { to: Schema.String } }) },
  queries: {}
}) {
  static readonly layer = Orders.toLayer(
    { mails: Outbox.empty(Mails) },
    {
      Place: ({ mails }, { to }) => [
        { mails: Outbox.add(mails, { to, key: Redacted.make("hunter2") }, { group: to }) },
        undefined
      ]
    }
  )
}

const name = "app/Orders.mails"

/** Remote clients may use nothing. */
const node = (options: Raft.Options) => Replicated.node([Orders.layer, Locks.layer], { ...options, allows: [] })

const place = (...receivers: ReadonlyArray<string>) =>
  Orders.use((orders) => Effect.forEach(receivers, (to) => orders.Place({ to })))

const gauge = (id: string, state?: string) =>
  Effect.map(Metric.snapshot, (all) => {
    const found = all.find(({ attributes: labels = {}, id: each }) =>
      each === `effect_raft_${id}` && labels.node === "n2" && labels.name === name && labels.state === state
    )
    return found?.type === "Gauge" ? Number(found.state.value) : Number.NaN
  })

it.effect("an operator lists, retries and deletes dead letters, whatever the nodes allow", () => {
  const sent: Array<string> = []
  const failure = (message: string, cause?: Error) =>
    Object.assign(new Error(message, { cause }), { stack: `Error: ${message}\n    at send (mail.js:1:1)` })
  const error = failure("no \u001b[2Jroute", failure("refused"))
  let isDown = true
  const mailer = Outbox.layer({
    service: Orders,
    queue: "mails",
    retry: Schedule.recurs(0),
    execute: ({ to }) => isDown ? Effect.die(error) : Effect.sync(() => sent.push(to))
  })
  return WorkCluster.run(Effect.gen(function*() {
    const { cli, n1 } = yield* WorkCluster.make((options) => Layer.provideMerge(mailer, node(options)))
    yield* Effect.provide(place("ann@example.com", "bob@example.com"), n1.services)
    yield* Effect.sleep("31 seconds")
    assert.strictEqual(yield* gauge("work", "failed"), 2)
    const { code, out } = yield* cli("work")
    assert.strictEqual(code, 0)
    assert.include(out, `${name}  2  Error: no \\u001b[2Jroute [cause]: Error: refused\n`)
    const listed = (yield* cli("work", "--json")).out
    assert.notMatch(out + listed, /hunter2|example\.com/)
    assert.deepStrictEqual(JSON.parse(listed).work, [
      { kind: "outbox", name, waiting: 0, running: 0, failed: 2, oldestWaitingMillis: 0 }
    ])

    isDown = false
    for (const id of ["3", "0x1", "1.0"]) assert.strictEqual((yield* cli("retry", name, id)).code, 2)
    assert.strictEqual((yield* cli("retry", name, "1")).code, 0)
    assert.strictEqual((yield* cli("delete", name, "2")).code, 0)
    assert.strictEqual((yield* cli("retry", name, "2")).code, 2)
    yield* Effect.sleep("31 seconds")
    assert.deepStrictEqual([sent, yield* gauge("work", "failed")], [["ann@example.com"], 0])
  }))
})

it.effect("an item ages from its arrival without a worker, and is listed without a quorum", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli, n1, n2 } = yield* WorkCluster.make(node)
    yield* Effect.sleep("5 minutes")
    yield* Effect.provide(place("ann"), n1.services)
    yield* Effect.sleep("100 seconds")
    assert.closeTo(yield* gauge("work_oldest_waiting_seconds"), 85, 16)
    assert.strictEqual(yield* gauge("work_oldest_blocked_seconds"), 0)
    yield* Effect.all([n1.stop, n2.stop])
    const [work] = JSON.parse((yield* cli("work", "--json")).out).work
    assert.strictEqual(work.waiting, 1)
    assert.closeTo(work.oldestWaitingMillis, 100_000, 5000)
  })))

it.effect("an item of the initial state is not as old as the epoch, and hides no other item's age", () => {
  const mail = { to: "ann", key: Redacted.make("") }
  const dated = Orders.toLayer(
    { mails: Outbox.add(Outbox.empty(Mails), mail) },
    { Place: ({ mails }) => [{ mails: Outbox.add(mails, mail) }, undefined] },
    { time: "date" }
  )
  return WorkCluster.run(Effect.gen(function*() {
    const { cli, n1 } = yield* WorkCluster.make((options) => Replicated.node([dated, Locks.layer], options))
    const age = Effect.map(cli("work", "--json"), ({ out }) => JSON.parse(out).work[0].oldestWaitingMillis)
    yield* Effect.sleep("1 minute")
    assert.strictEqual(yield* age, 0)
    for (const expected of [20_000, 40_000]) {
      yield* Effect.provide(place("ann"), n1.services)
      assert.closeTo(yield* Effect.delay(age, "20 seconds"), expected, 2000)
    }
  }))
})

it.effect("an operator sees a failing and a hung item, runs the first now, and skips the second", () => {
  const sent: Array<string> = []
  let isDown = true
  const mailer = Outbox.layer({
    service: Orders,
    queue: "mails",
    retry: Schedule.spaced("1 hour"),
    execute: ({ to }, { id }) =>
      id === 3 ? Effect.never : isDown ? Effect.fail("no \u001b[2Jroute") : Effect.sync(() => sent.push(`${to} ${id}`))
  })
  return WorkCluster.run(Effect.gen(function*() {
    const { cli, n1 } = yield* WorkCluster.make((options) => Layer.provideMerge(mailer, node(options)))
    const blocked = gauge("work_oldest_blocked_seconds")
    const refusal = (id: string) => Effect.map(cli("retry", name, id), ({ code, err }) => `${code} ${err}`)
    yield* Effect.provide(place("ann", "ann"), n1.services)
    yield* Effect.sleep("35 seconds")
    assert.closeTo(yield* blocked, 20, 16)
    yield* Effect.provide(place("bob", "bob"), n1.services)
    assert.notMatch((yield* cli("work")).out, /running +none/)
    yield* Effect.sleep("65 seconds")
    const { out } = yield* cli("work")
    assert.match(
      out,
      /mails +1 +1m 4\ds +1 +in 58m \d+s +.*no \\u001b\[2Jroute\n.*mails +3 +1m \ds +0 +running +none; .*slot$/
    )
    assert.match(yield* refusal("2"), /^2 .* waits behind an earlier item/)
    assert.match(yield* refusal("3"), /^2 .* is already running/)

    isDown = false
    assert.strictEqual((yield* cli("retry", name, "1")).code, 0)
    yield* Effect.sleep("31 seconds")
    assert.deepStrictEqual(sent, ["ann 1", "ann 2"])
    assert.closeTo(yield* blocked, 65, 35)
    assert.strictEqual((yield* cli("delete", name, "3")).code, 0)
    yield* Effect.sleep("31 seconds")
    assert.deepStrictEqual([sent, yield* blocked], [["ann 1", "ann 2", "bob 4"], 0])
  }))
})

it.effect("below level 6, only dead letters change, and the members refuse the new commands", () => {
  const mailer = Outbox.layer({
    service: Orders,
    queue: "mails",
    retry: Schedule.recurs(0),
    execute: ({ to }) => to === "bob" ? Effect.never : Effect.fail("down")
  })
  const atLevel5 = (options: Raft.Options) =>
    Layer.provide(Layer.provideMerge(mailer, node(options)), RaftConfig.layer({ featureLevel: 5 }))
  return WorkCluster.run(Effect.gen(function*() {
    const { cli, n1 } = yield* WorkCluster.make(atLevel5)
    yield* Effect.provide(place("ann", "ann", "bob", "bob"), n1.services)
    yield* Effect.sleep("1 second")
    assert.strictEqual((yield* cli("delete", name, "--all", "--yes")).out, `Deleted 2 failures of ${name}.`)
    const refused = yield* cli("delete", name, "4")
    assert.match(`${refused.code} ${refused.err}`, /^2 .*run `effect-raft finalize`/)
    const direct = yield* cli("call", "--write", "app/Orders", "mails.delete2", `{"ids":[4],"isDeadOnly":false}`)
    assert.include(direct.err, "is postponed")
    // The commands of a local client skip the admission check.
    assert.notProperty(yield* Effect.provide(Orders.use(Effect.succeed), n1.services), "mails.delete2")
    assert.strictEqual((yield* cli("finalize")).code, 0)
    assert.deepInclude(yield* cli("delete", name, "4"), { code: 0, err: "" })
  }))
})

it.effect("a member without `allowsRemoteChanges` lists dead letters, and changes none", () => {
  const mailer = Outbox.layer({
    service: Orders,
    queue: "mails",
    retry: Schedule.recurs(0),
    execute: () => Effect.fail("down")
  })
  return WorkCluster.run(Effect.gen(function*() {
    const { cli, n1 } = yield* WorkCluster.make((options) =>
      Layer.provideMerge(mailer, node({ ...options, allowsRemoteChanges: false }))
    )
    yield* Effect.provide(place("ann"), n1.services)
    yield* Effect.sleep("1 second")
    const { code, err, out } = yield* cli("delete", name, "--all", "--yes")
    assert.deepStrictEqual([code, out], [1, `Deleted 0 of 1 failure of ${name}.`])
    assert.include(err, "allowsRemoteChanges")
    assert.strictEqual(JSON.parse((yield* cli("work", "--json")).out).work[0].failed, 1)
  }))
})

it.effect("a refusal says what was looked for", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli } = yield* WorkCluster.make(node)
    assert.deepInclude(yield* cli("retry", name, "--all"), { code: 0, out: `${name} has no failures.` })
    assert.include((yield* cli("retry", name, "--all", "--activity", "x")).err, "applies only to workflows")
    assert.include((yield* cli("retry", "other", "--all")).err, "an empty job queue")
    assert.include((yield* cli("delete", name, "7")).err, "outbox item")
  })))

it.effect("the IDs that `work` lists after an election can be retried and deleted", () => {
  const mailer = Outbox.layer({ service: Orders, queue: "mails", execute: () => Effect.fail("down") })
  return WorkCluster.run(Effect.gen(function*() {
    // An election raises the IDs to the date in microseconds.
    yield* TestClock.setTime(Date.UTC(2027, 0))
    const { cli, n1 } = yield* WorkCluster.make((options) => Layer.provideMerge(mailer, node(options)))
    for (const target of ["n1", "n2"]) yield* cli("transfer", target)
    yield* Effect.provide(place("ann"), n1.services)
    const [{ id }] = JSON.parse((yield* Effect.delay(cli("work", "--json"), "3 seconds")).out).blocked
    assert.lengthOf(id, 16)
    assert.strictEqual((yield* cli("retry", name, "9".repeat(16))).code, 2)
    for (const command of ["retry", "delete"]) assert.deepInclude(yield* cli(command, name, id), { code: 0, err: "" })
  }))
})
