/** An operator sends requests to a part, and receives streams of bytes. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as Text from "effect-raft/shared/Text"
import { TestClock } from "effect/testing"
import { seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import { maxOpen } from "../../../../src/internal/remote/operator/partRequests.ts"
import { idleTimeout } from "../../../../src/internal/remote/operator/responseStreams.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { errorOf, eventually, run } = MixedCluster

const textOf = <E>(bytes: Stream.Stream<Uint8Array, E>) => Stream.mkString(Stream.decodeText(bytes))

const start = Effect.fnUntraced(function*(onRequest: FakePart.Options["onRequest"], allowsRemoteChanges = true) {
  const node: MixedCluster.NodeOf = (disk, options) =>
    Replicated.node([FakePart.make(FakePart.Words, disk, { onRequest })], { ...options, allowsRemoteChanges })
  const cluster = yield* MixedCluster.make({ ids: ["n1"], node })
  return { ...cluster, request: (yield* cluster.operator).node("n1").requestPart! }
})

it.effect("a slow and large response arrives whole, and the part handles the request once", () =>
  seeded(Effect.gen(function*() {
    let calls = 0
    const large = "0123456789".repeat(70_000)
    const { request } = yield* start((json, by) => {
      calls++
      const late = Stream.fromEffect(Effect.delay(Effect.succeed(large), 5000))
      return Stream.map(Stream.concat(Stream.make(by, "", JSON.stringify(json)), late), Text.encode)
    })
    assert.strictEqual(yield* run(textOf(request("test/Words", { a: [1, null] }))), `ada{"a":[1,null]}${large}`)
    assert.strictEqual(calls, 1)
  })))

it.effect("a part may reuse one buffer for all chunks of a response", () =>
  seeded(Effect.gen(function*() {
    const buffer = Buffer.alloc(2)
    const { request } = yield* start(() =>
      Stream.flatMap(Stream.make("a", "b", "c"), (letter) => Stream.sync(() => buffer.fill(letter)))
    )
    assert.strictEqual(yield* run(textOf(request("test/Words", null))), "aabbcc")
  })))

it.effect("an error follows the bytes before it, and leaves the node running", () =>
  seeded(Effect.gen(function*() {
    const { leader, request } = yield* start((json) => {
      if (json === "throw") throw new Error("it threw")
      return Stream.concat(Stream.make(Text.encode("some")), Stream.fail({ message: "no such table" }))
    })
    const described = (part: string, json: string) =>
      run(
        textOf(
          Stream.catch(request(part, json), ({ _tag, message }) => Stream.make(Text.encode(`${_tag}: ${message}`)))
        )
      )
    assert.strictEqual(yield* described("test/Words", "fail"), "somePartError: no such table")
    assert.include(yield* described("test/Words", "throw"), "it threw")
    assert.strictEqual(yield* described("other", ""), "PartError: this node does not run other")
    assert.strictEqual(yield* run(leader.words.propose("a")), 1)
  })))

it.effect("a node that forbids remote changes rejects requests", () =>
  seeded(Effect.gen(function*() {
    const { request } = yield* start(() => Stream.empty, false)
    assert.deepInclude(yield* errorOf(textOf(request("test/Words", null))), { reason: "Forbidden" })
  })))

it.effect("responses are bounded in number and read-ahead, and close when the operator stops or idles", () =>
  seeded(Effect.gen(function*() {
    let [open, produced] = [0, 0]
    const chunk = new Uint8Array(300_000)
    const { request } = yield* start(() => {
      open++
      const endless = Stream.forever(Stream.sync(() => (produced++, chunk)))
      return Stream.ensuring(endless, Effect.sync(() => open--))
    })
    const response = request("test/Words", null)
    yield* run(Stream.runHead(response))
    yield* eventually(Effect.sync(() => open === 0))
    const stalled = Effect.flip(Stream.runForEach(response, () => Effect.sleep(3 * idleTimeout)))
    const fibers = yield* Effect.replicateEffect(Effect.forkChild(stalled), maxOpen)
    yield* eventually(Effect.sync(() => open === maxOpen))
    assert.include((yield* errorOf(Stream.runHead(response))).message, "already has 16 open requests")
    yield* TestClock.adjust(2 * idleTimeout)
    assert.strictEqual(open, 0)
    assert.isAtMost(produced, 3 * (maxOpen + 1))
    yield* TestClock.adjust(idleTimeout)
    assert.strictEqual((yield* run(Fiber.join(fibers[0]!)))._tag, "Unknown")
  })))
