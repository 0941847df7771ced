import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { result } from "../../../../../../test/fixtures/TestNodes.ts"
import { type Chunk, PeerSnapshots, type Source } from "../../../../src/internal/checks/repair/peerSnapshots.ts"
import { crc32 } from "../../../../src/shared/Checksum.ts"
import type { Notes } from "../../../../src/Transport.ts"

const state = Uint8Array.of(1, 2)

interface Options {
  /** Changes the chunk at an offset. Each chunk has one byte. */
  readonly change?: (offset: number) => Partial<Chunk>
  readonly source?: Partial<Source>
  /** The node that requests, and the node from which the responses arrive. */
  readonly requester?: string
  readonly responder?: string
  readonly isClient?: boolean
}

/** Returns a node that is connected to the serving member n1. */
const connect = Effect.fnUntraced(function*(options: Options) {
  const { change, isClient = false, requester = "n2", responder = "n1", source } = options
  const listeners = new Map<string, Parameters<Notes["listen"]>[0]>()
  const nodeOf = (id: string, sender: string, asClient: boolean) =>
    new PeerSnapshots({
      isMember: (each) => ["n1", "n2", "n3"].includes(each),
      notes: {
        listen: (receive) => listeners.set(id, receive),
        send: (to, note) => (listeners.get(to)?.(note, sender, asClient), true)
      }
    })
  const server = nodeOf("n1", responder, false)
  const whole = { index: 5, term: 1, size: state.length, checksum: crc32(state, 0) }
  server.typedSource = Effect.succeed((_, { offset }) =>
    Effect.succeed({ ...whole, offset, bytes: state.slice(offset, offset + 1), ...change?.(offset) })
  )
  server.source = {
    exporter: { read: () => Effect.never },
    snapshotIndex: () => 0,
    trustedIndex: () => 5,
    awaitsComparison: () => false,
    verify: () => undefined,
    verifyOnRequest: undefined,
    takeSnapshot: Effect.void,
    ...source
  }
  yield* Effect.forkScoped(server.run)
  return nodeOf(requester, requester, isClient)
})

/** Returns the fetched bytes as text, or the error's message. */
const fetchWith = (options: Options) =>
  connect(options).pipe(
    Effect.flatMap((node) => node.fetch("n1", { atLeast: 5, isTyped: true })),
    Effect.flatMap(({ bytes }) => Stream.runCollect(bytes)),
    Effect.match({ onSuccess: String, onFailure: ({ message }) => message }),
    result,
    Effect.flatten
  )

it.effect.each([{ bytes: Uint8Array.of(3) }, { index: 6 }])(
  "a fetch fails if its last chunk has %o",
  (last) =>
    Effect.map(
      fetchWith({ change: (offset) => offset === 1 ? last : {} }),
      (text) => assert.include(text, "was replaced or is corrupt")
    )
)

it.effect.each([{ index: 4 }, { offset: 1, bytes: state.slice(1) }])(
  "a fetch ignores a late response with %o",
  (late) => {
    const changes = [late]
    return Effect.map(fetchWith({ change: () => changes.pop() ?? {} }), (text) => assert.strictEqual(text, "1,2"))
  }
)

it.effect.each([{ requester: "removed" }, { isClient: true }, { responder: "n3" }])(
  "no state is transferred with %o",
  (options) => Effect.map(fetchWith(options), (text) => assert.include(text, "n1 does not respond"))
)

it.effect("a requested `verify` runs again after a failure, but not after a success", () =>
  Effect.gen(function*() {
    let scans = 0
    const node = yield* connect({ source: { verifyOnRequest: Effect.delay(Effect.sync(() => ++scans > 1), 500) } })
    const indexes = yield* yield* result(Effect.replicateEffect(node.verifyOn("n1", 4), 3))
    assert.deepStrictEqual([indexes, scans], [[undefined, 5, 5], 2])
  }))
