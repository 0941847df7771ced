/** Tests what a member does when it has too much to do for clients, or no news for them. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Random, Schema } from "effect"
import * as Raft from "effect-raft/Raft"
import type * as RaftConfig from "effect-raft/RaftConfig"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import * as NodeAccess from "../src/internal/hosting/nodeAccess.ts"
import * as TypedCluster from "./TypedCluster.ts"

class Notes extends Replicated.Service<Notes>()("app/Notes", {
  state: Schema.String,
  commands: { Add: Replicated.command({ payload: { text: Schema.String }, success: Schema.String }) },
  queries: { Get: Replicated.query({ success: Schema.String }) }
}) {
  static readonly layer = Notes.toLayer("", {
    Add: (state, { text }) => [state + text, (state + text).repeat(400_000)],
    Get: (state) => state.repeat(400_000)
  })
}

/** Three members, and a function that asks one of them as a client does. Returns undefined while there is no answer. */
const make = Effect.fnUntraced(function*(config: Partial<RaftConfig.Options> = {}) {
  const nodes = yield* TypedCluster.make(config)
  for (const id of TypedCluster.ids) yield* nodes.start(id, Notes.layer)
  yield* TestClock.adjust("2 seconds")
  const rafts = yield* Effect.forEach(nodes.rafts(), (raft) => Effect.map(raft.status, (status) => ({ raft, status })))
  const of = (role: string) => rafts.find(({ status }) => status.role === role) ?? assert.fail(`there is no ${role}`)
  const begin = Effect.fnUntraced(function*(request: object, raft: Raft.Raft["Service"] = of("leader").raft) {
    const answer = Effect.provideService(Replicated.answer(JSON.stringify(request)), Raft.Raft, raft)
    const asked = yield* Effect.forkChild(answer, { startImmediately: true })
    return (): unknown => {
      const exit = asked.pollUnsafe()
      return exit?._tag === "Success" ? JSON.parse(exit.value) : exit
    }
  })
  const ask = Effect.fnUntraced(function*(request: object, raft?: Raft.Raft["Service"]) {
    const answer = yield* begin(request, raft)
    // In several steps, because each message on the way takes one.
    for (let turn = 0; turn < 4; turn++) yield* TestClock.adjust(50)
    return answer()
  })
  return { ask, begin, of, network: nodes.network }
})

const key = "0102030405060708"
const add = (...texts: ReadonlyArray<string>) => ({
  do: texts.map((text) => ["app/Notes", "Add", { text }]),
  key,
  first: 1,
  wait: 1000
})
const get = ["app/Notes", "Get", {}]
const changes = { tell: "app/Notes", wait: 10_000 }

const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "server")

const fieldOf = (response: unknown, name: string): unknown =>
  typeof response === "object" && response !== null ? Reflect.get(response, name) : undefined

const countOf = (response: unknown): unknown => fieldOf(fieldOf(response, "outcomes"), "length")

describe("a member", () => {
  it.effect("checks what a client sends before it comes into the log", () =>
    seeded(Effect.gen(function*() {
      const { ask, of } = yield* make()
      const { last } = yield* of("leader").raft.status
      const response = yield* ask({ ...add(), do: [["app/Notes", "Add", { text: 7 }]] })
      assert.match(
        JSON.stringify(response),
        /"died":"the payload of app\/Notes.Add does not fit its schema: Expected string/
      )
      assert.strictEqual((yield* of("leader").raft.status).last, last)
    })))

  it.effect("opens the session of a client before its first command", () =>
    seeded(Effect.gen(function*() {
      const { ask, of } = yield* make()
      for (const role of ["follower", "leader"]) {
        const open = { ...add(), key: role === "leader" ? key : key.replaceAll("0", "1"), speaks: 2 }
        const response = yield* ask(open, of(role).raft)
        assert.deepInclude(response, { outcomes: [] })
        const session = fieldOf(response, "session")
        assert.isAbove(Number(session), 0)
        assert.deepInclude(yield* ask(open, of(role).raft), { session })
        assert.strictEqual(countOf(yield* ask({ ...add("a"), key: open.key, session, speaks: 2 }, of(role).raft)), 1)
      }
    })))

  it.effect("tells clients that their session was lost by a last resort, once it leads", () =>
    seeded(Effect.gen(function*() {
      const { ask, of } = yield* make()
      const late = { ...add("a"), session: 1_000_000, speaks: 2 }
      assert.deepInclude(yield* ask(late, of("leader").raft), { not: "session" })
      // A follower may only be behind.
      assert.deepInclude(yield* ask(late, of("follower").raft), { not: "now" })
    })))

  it.effect("tells who the members are only to clients that do not know it", () =>
    seeded(Effect.gen(function*() {
      const { ask, of } = yield* make()
      const { raft, status } = of("leader")
      const query = { see: ["app/Notes", "Nothing", {}], seen: 0, wait: 0 }
      const countFor = (fields: object) =>
        Effect.map(ask({ ...query, ...fields }), (told) => fieldOf(fieldOf(told, "members"), "length"))
      const knows = Number(fieldOf(yield* ask({ who: "members" }), "membersAt"))
      assert.deepStrictEqual([yield* countFor({}), yield* countFor({ knows })], [3, undefined])
      const id = status.members.find((member) => member.id !== status.id)?.id ?? assert.fail("it is alone")
      yield* Effect.forkChild(raft.changeMembership({ _tag: "Remove", id }), { startImmediately: true })
      yield* TestClock.adjust("10 seconds")
      assert.deepStrictEqual([yield* countFor({}), yield* countFor({ knows })], [2, 2])
      yield* TestClock.adjust("40 seconds")
      assert.strictEqual(yield* countFor({}), 2)
      yield* TestClock.adjust("20 seconds")
      // A client of an earlier release asks for the list once a minute.
      yield* ask(query)
      assert.deepStrictEqual([yield* countFor({}), yield* countFor({ knows })], [undefined, 2])
      assert.strictEqual(fieldOf(fieldOf(yield* ask({ who: "members" }), "members"), "length"), 2)
    })))

  it.effect("says who leads and how far it is, whatever it was asked", () =>
    seeded(Effect.gen(function*() {
      const { ask, of } = yield* make()
      const { raft, status: { id: leader } } = of("leader")
      const { applied: seen } = yield* raft.status
      for (const request of [{ see: get, seen: 0, wait: 1000 }, { who: "members" }]) {
        assert.deepInclude(yield* ask(request, of("follower").raft), { leader, seen })
      }
      assert.deepInclude(yield* ask({ nonsense: true }), { not: "understood", leader, seen })
    })))

  it.effect("does not keep a request for longer than ten seconds", () =>
    seeded(Effect.gen(function*() {
      const { begin } = yield* make()
      const answer = yield* begin({ ...changes, wait: 3_600_000 })
      yield* TestClock.adjust("9 seconds")
      assert.isUndefined(answer())
      yield* TestClock.adjust("1 seconds")
      assert.deepInclude(answer(), { changes: [] })
    })))

  it.effect("says what has become of a request whose answer is too large for the way back", () =>
    seeded(Effect.gen(function*() {
      const { of } = yield* make()
      const server = NodeAccess.server.find(of("leader").raft) ?? assert.fail("it has no server")
      const ask = Effect.fnUntraced(function*(request: object) {
        const line = { maxBytes: 1000, isClosing: () => false }
        const answer = yield* Effect.forkChild(server.answer(JSON.stringify(request), line), { startImmediately: true })
        yield* TestClock.adjust(200)
        return JSON.stringify(fieldOf(JSON.parse(yield* Fiber.join(answer)), "outcomes"))
      })
      const tooLarge = /^\[\{"died":"the command took effect. Its reply has \d+ bytes, more than .* can carry"\}/
      assert.match(yield* ask({ ...add("a", "b"), speaks: 2 }), new RegExp(`${tooLarge.source}\\]$`))
      // A client of an earlier release needs an outcome for each command.
      const another = { ...add("a", "b"), key: key.replaceAll("0", "1") }
      assert.match(yield* ask(another), new RegExp(`${tooLarge.source},\\{"lost":true\\}\\]$`))
      assert.match(yield* ask({ see: get, seen: 0, wait: 1000 }), /"died":"the answer has \d+ bytes/)
    })))

  it.effect("answers with as much as fits, and a client of an earlier release with all", () =>
    seeded(Effect.gen(function*() {
      const { ask } = yield* make()
      assert.strictEqual(countOf(yield* ask({ ...add("a", "b", "c", "d"), speaks: 2 })), 1)
      assert.strictEqual(countOf(yield* ask(add("a", "b", "c", "d"))), 4)
      // What the leader confirms is not older than what a client has seen, whatever that is.
      assert.strictEqual(countOf(yield* ask({ see: get, more: [get, get], seen: 1_000_000, wait: 1000 })), 1)
    })))

  it.effect("says that it does not have a command or query, so that the client asks another one", () =>
    seeded(Effect.gen(function*() {
      const { ask } = yield* make()
      const [later, none] = [["app/Notes", "Later", {}], { absent: "this member has no command app/Notes.Later" }]
      assert.deepInclude(yield* ask({ ...add(), do: [later], speaks: 2 }), { outcomes: [none] })
      assert.deepInclude(yield* ask({ ...add(), do: [later] }), { outcomes: [{ lost: true }] })
      assert.match(JSON.stringify(yield* ask({ see: later, seen: 0, wait: 10, speaks: 2 })), /"absent"/)
      assert.match(JSON.stringify(yield* ask({ see: later, seen: 0, wait: 10 })), /"died":"this member has no query/)
    })))

  it.effect("says when it works on too many requests, or on too many bytes", () =>
    seeded(Effect.gen(function*() {
      const { ask, begin } = yield* make({ maxRequests: 4, maxRequestBytes: 1000 })
      // A single request may have more.
      const asked = yield* begin({ ...changes, rest: "x".repeat(1900) })
      assert.deepInclude(yield* ask({ ...changes, rest: "x".repeat(900) }), { not: "now", pause: 200 })
      for (let count = 1; count < 4; count++) yield* begin(changes)
      assert.deepInclude(yield* ask(changes), { not: "now" })
      yield* TestClock.adjust("10 seconds")
      assert.deepInclude(asked(), { changes: [] })
      assert.isUndefined(yield* ask({ ...changes, rest: "x".repeat(900) }))
      assert.deepInclude(yield* ask({ ...changes, rest: "x".repeat(100) }), { not: "now" })
    })))

  it.effect("that is cut off from the cluster sends on the clients that wait for news", () =>
    seeded(Effect.gen(function*() {
      const { ask, begin, network, of } = yield* make()
      const { raft, status: { id } } = of("follower")
      const watch = { see: get, unlike: "", seen: 0, wait: 10_000 }
      const hash = fieldOf(yield* ask(watch, raft), "hash")
      const held = yield* Effect.forEach(
        [changes, { any: [changes], poll: "p", wait: 10_000 }, { ...watch, unlike: hash }],
        (request) => begin(request, raft)
      )
      yield* TestClock.adjust("1 seconds")
      for (const answer of held) assert.isUndefined(answer())
      yield* network.isolate(id)
      yield* TestClock.adjust("2 seconds")
      for (const answer of held) assert.deepInclude(answer(), { not: "leader", pause: 100 })
      const late = yield* begin(changes, raft)
      yield* TestClock.adjust(1)
      assert.deepInclude(late(), { not: "leader" })
    })))
})
