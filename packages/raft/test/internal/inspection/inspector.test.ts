/** An operator inspects nodes that run a part and two typed services, in virtual time. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Redacted, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as Table from "effect-raft/Table"
import { TestClock } from "effect/testing"
import { seeded } from "../../../../../test/fixtures/TestNodes.ts"
import { limits } from "../../../src/internal/inspection/contract.ts"
import * as InspectionRequests from "../../../src/internal/remote/operator/inspectionRequests.ts"
import { Remote } from "../../../src/internal/remote/operator/operatorClient.ts"
import { idleTimeout } from "../../../src/internal/remote/operator/responseStreams.ts"
import { collectGarbage } from "../../fixtures/collectGarbage.ts"
import * as FakePart from "../parts/FakePart.ts"
import * as MixedCluster from "../parts/MixedCluster.ts"

const { errorOf, eventually, run } = MixedCluster

const User = Schema.Struct({ seenAt: Schema.Int, token: Schema.Redacted(Schema.String), text: Schema.String })
const Rows = Table.schema(Schema.Int, User, { indexes: { bySeen: ({ seenAt }) => [seenAt] } })
const service = "test/Users"

class Users extends Replicated.Service<Users>()(service, {
  state: Schema.Struct({ visits: Schema.Int, users: Rows }),
  commands: { Visit: Replicated.command({ payload: { id: Schema.Int }, success: Schema.Int }) },
  queries: {}
}) {}

const size = 200
const text = "é\n".repeat(1000)
const user = (seenAt: number) => ({ seenAt, token: Redacted.make("secret"), text })

const start = Effect.fnUntraced(function*(options: MixedCluster.Options = {}, allowsRemoteChanges = true) {
  /** The tables that commands have replaced, by the number of earlier visits. */
  const replaced: Array<WeakRef<object>> = []
  const initial = { visits: 0, users: Table.fromIterable(Rows, Array.from({ length: size }, (_, id) => [id, user(0)])) }
  const layer = Users.toLayer(
    initial,
    {
      Visit: ({ users, visits }, { id }, { index }) => {
        replaced[visits] = new WeakRef(users)
        return [{ visits: visits + 1, users: Table.set(users, id, user(index)) }, index]
      }
    },
    { due: () => Infinity, onDue: (state) => state }
  )
  const node: MixedCluster.NodeOf = (disk, own) =>
    Replicated.node([FakePart.make(FakePart.Words, disk), MixedCluster.counter(), layer], {
      ...own,
      allowsRemoteChanges
    })
  const cluster = yield* MixedCluster.make({ node, ...options })
  const operator = yield* cluster.operator
  const remote = operator.node((cluster.followers[0] ?? cluster.leader).id)
  const visit = (id: number) => Context.getUnsafe(cluster.leader.services, Users).Visit({ id })
  return { ...cluster, operator, remote, replaced, visit }
})

const linesOf = <E>(bytes: Stream.Stream<Uint8Array, E>) =>
  bytes.pipe(Stream.decodeText(), Stream.splitLines, Stream.map((line) => JSON.parse(line)), Stream.runCollect)

it.effect("a follower lists its services, and shows their current states", () =>
  seeded(Effect.gen(function*() {
    const { leader, remote, visit } = yield* start()
    yield* run(leader.counter.Add({ amount: 3 }))
    const seenAt = yield* run(visit(size))
    assert.deepStrictEqual((yield* run(remote.services!))[1], {
      id: service,
      isDefault: false,
      commands: [{ name: "Visit", payload: "{ id: number }" }],
      queries: [],
      collections: [{ path: ["users"], kind: "Table", size: size + 1, indexes: [{ name: "bySeen", isUnique: false }] }]
    })
    assert.deepInclude(yield* run(remote.state!({ service: "test/Counter" })), { value: 3 })
    for (const [showsRedacted, token] of [[undefined, "<redacted>"], [true, "secret"]] as const) {
      const view = yield* run(remote.state!({ service, path: ["users", size], showsRedacted }))
      assert.deepInclude(view, { value: { seenAt, token, text } })
    }
    assert.include((yield* errorOf(remote.state!({ service: "users" }))).message, "Did you mean test/Users?")
    assert.deepInclude(yield* errorOf(remote.state!({ service, limit: NaN })), { reason: "Invalid" })
  })))

it.effect("an export under write load equals the state at its index", () =>
  seeded(Effect.gen(function*() {
    const { remote, visit } = yield* start()
    const writes: Array<{ id: number; index: number }> = []
    const write = Effect.suspend(() => {
      const id = writes.length * 73 % size
      return Effect.map(visit(id), (index) => writes.push({ id, index }))
    })
    const load = yield* Effect.forkChild(Effect.forever(Effect.delay(write, 5)))
    yield* eventually(Effect.sync(() => writes.length > 20))
    const { asOf, bytes, rows } = yield* run(remote.exportState!({ service }))
    const [header, ...lines] = yield* run(linesOf(Stream.tap(bytes, () => Effect.sleep(200))))
    assert.isUndefined(load.pollUnsafe())
    yield* Fiber.interrupt(load)

    const included = writes.filter(({ index }) => index <= asOf)
    assert.isAbove(writes.length, included.length + 20)
    assert.deepStrictEqual(header, { service, asOf, rows, state: { visits: included.length, users: [] } })
    const expected = Array.from({ length: size }, (_, key) => {
      const seenAt = included.findLast(({ id }) => id === key)?.index ?? 0
      return { path: ["users"], key, value: { seenAt, token: "<redacted>", text } }
    })
    assert.deepStrictEqual([rows, lines], [size, expected])
  })))

it.effect("open exports are limited, and closed or abandoned ones release their state", () =>
  seeded(Effect.gen(function*() {
    const { remote, replaced, visit } = yield* start({ ids: ["n1"] })
    const open = remote.exportState!({ service })
    for (let id = 0; id < 3; id++) yield* run(visit(id))
    yield* run(Effect.replicateEffect(Effect.scoped(open), limits.maxExports + 1))
    const [abandoned] = yield* run(Effect.replicateEffect(open, limits.maxExports))
    assert.deepInclude(yield* errorOf(open), { reason: "Unavailable" })
    for (let id = 0; id < 3; id++) yield* run(visit(id))
    const isKept = Effect.map(Effect.yieldNow, () => {
      collectGarbage()
      return replaced[3]?.deref() !== undefined
    })
    assert.isTrue(yield* isKept)
    yield* TestClock.adjust(idleTimeout)
    assert.isFalse(yield* isKept)
    assert.include((yield* errorOf(linesOf(abandoned!.bytes))).message, "ended early")
    yield* run(open)
  })))

it.effect("without the rights of a backup, an operator can only list the services", () =>
  seeded(Effect.gen(function*() {
    const { remote } = yield* start({ ids: ["n1"] }, false)
    assert.lengthOf(yield* run(remote.services!), 2)
    assert.deepInclude(yield* errorOf(remote.state!({ service })), { reason: "Forbidden" })
    assert.deepInclude(yield* errorOf(remote.exportState!({ service })), { reason: "Forbidden" })
  })))

const errorsOf = (remote: Partial<ReturnType<typeof InspectionRequests.client>>, id = service) =>
  Effect.all([
    errorOf(remote.services!),
    errorOf(remote.state!({ service: id })),
    errorOf(remote.exportState!({ service: id }))
  ])

it.effect("a node without a quorum refuses", () =>
  seeded(Effect.gen(function*() {
    const { followers, leader, remote, stop } = yield* start()
    yield* Effect.forEach([leader.id, followers[1]!.id], stop)
    for (const error of yield* errorsOf(remote)) assert.deepInclude(error, { reason: "Unavailable" })
  })))

it.effect("a node whose state has diverged refuses", () =>
  seeded(Effect.gen(function*() {
    const { alarms, leader, operator } = yield* start({
      node: (_, options) => MixedCluster.counter(() => options.id === "n3" ? 2 : 1)(options)
    })
    yield* run(leader.counter.Add({ amount: 1 }))
    while ((yield* alarms).length === 0) yield* TestClock.adjust(1000)
    const errors = yield* errorsOf(operator.node("n3"), "test/Counter")
    for (const error of errors) assert.deepInclude(error, { reason: "Unavailable" })
  })))

it.effect("a node with only a part has no state to show", () =>
  seeded(Effect.gen(function*() {
    const { remote } = yield* start({
      ids: ["n1"],
      node: (disk, options) => Replicated.node([FakePart.make(FakePart.Words, disk)], options)
    })
    assert.isEmpty(yield* run(remote.services!))
    assert.deepInclude(yield* errorOf(remote.state!({ service })), { reason: "NotFound" })
  })))

it.effect("a member that does not know these requests is named", () =>
  Effect.gen(function*() {
    const endpoints = { request: () => Effect.succeed(`{"not":"understood"}`) }
    const remote = InspectionRequests.client(new Remote("n2", { endpoints, timeout: 1000 }), "n2")
    for (const { message } of yield* errorsOf(remote)) assert.match(message, /n2 failed: it runs a version/)
  }))
