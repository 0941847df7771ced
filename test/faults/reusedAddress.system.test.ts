/** Tests what happens when a member's address is reassigned to a node of another cluster. */
import { TcpTransport } from "@effect-raft/transport"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Schedule, Scope } from "effect"
import { MemoryStorage, Raft, StateMachine } from "effect-raft"
import { freePorts } from "../fixtures/freePorts.ts"

interface Member {
  readonly id: string
  readonly address: string
}

const words = () => {
  let applied: ReadonlyArray<string> = []
  return StateMachine.make({
    apply: ({ payload }) => {
      applied = [...applied, new TextDecoder().decode(payload)]
      return applied
    },
    read: () => applied,
    snapshot: () => new TextEncoder().encode(JSON.stringify(applied)),
    restore: (snapshot) => void (applied = JSON.parse(new TextDecoder().decode(snapshot)))
  })
}

/** Starts a node on a new disk. */
const start = Effect.fnUntraced(
  function*({ address: listen, id }: Member, initialMembers: ReadonlyArray<Member> | undefined) {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const layer = Raft.layer({ id, bootstrap: initialMembers && { members: initialMembers } }).pipe(
      Layer.provide(Layer.sync(StateMachine.StateMachine, words)),
      Layer.provide(MemoryStorage.layer),
      Layer.provide(TcpTransport.layer({ listen }))
    )
    const raft = Context.get(yield* Layer.buildWithScope(Layer.fresh(layer), scope), Raft.Raft)
    return { ...raft, stop: Scope.close(scope, Exit.void) }
  }
)

type Node = Effect.Success<ReturnType<typeof start>>

/** Proposes a word on the first node that accepts it. */
const write = (nodes: ReadonlyArray<Node>, word: string) =>
  Effect.firstSuccessOf(nodes.map(({ propose }) => propose(word))).pipe(
    Effect.retry(Schedule.spaced("20 millis")),
    Effect.timeout("20 seconds")
  )

const setUp = Effect.gen(function*() {
  const ports = yield* freePorts(4)
  const [n1, n2, n3, elsewhere] = ports.map((port, index) => ({ id: `n${index + 1}`, address: `127.0.0.1:${port}` }))
  if (n1 === undefined || n2 === undefined || n3 === undefined || elsewhere === undefined) {
    return assert.fail("no ports")
  }
  const initialMembers = [n1, n2, n3]
  const nodes = yield* Effect.forEach(initialMembers, (member) => start(member, initialMembers))
  yield* write(nodes, "ours")
  // Wait until all three have participated, so that the others have recorded n3's disk ID.
  yield* Effect.sleep("500 millis")
  yield* nodes[2]?.stop ?? Effect.void
  return { n3, elsewhere, others: nodes.slice(0, 2) }
})

/** Asserts that neither cluster has received the other's data, and that both make progress. */
const assertIsolated = Effect.fnUntraced(function*(others: ReadonlyArray<Node>, foreignNodes: ReadonlyArray<Node>) {
  yield* write(others, "ours again")
  const before = yield* Effect.forEach([...others, ...foreignNodes], ({ status }) => status)
  yield* Effect.sleep("2 seconds")
  const after = yield* Effect.forEach([...others, ...foreignNodes], ({ status }) => status)
  assert.deepStrictEqual(after.map(({ stopped, term }) => [term, stopped]), before.map(({ term }) => [term, undefined]))
  assert.deepStrictEqual(yield* write(others, "x"), ["ours", "ours again", "x"])
  assert.deepStrictEqual(yield* write(foreignNodes, "y"), ["theirs", "y"])
})

const silently = <A, E>(test: Effect.Effect<A, E, Scope.Scope>) =>
  test.pipe(Effect.scoped, Effect.provide(Logger.layer([])))

describe.concurrent("reassigning a member's address", () => {
  it.live("to a node with another cluster's data affects neither cluster", () =>
    silently(Effect.gen(function*() {
      const { n3, others } = yield* setUp
      const foreignNode = yield* start(n3, [n3])
      yield* write([foreignNode], "theirs")

      yield* assertIsolated(others, [foreignNode])
      const { reasons } = yield* foreignNode.explain()
      assert.match(reasons.join("\n"), /n\d has data from a different cluster than n3/)
    })))

  it.live("to an empty node still lets that node join another cluster", () =>
    silently(Effect.gen(function*() {
      const { elsewhere, n3, others } = yield* setUp
      const emptyNode = yield* start(n3, undefined)
      yield* Effect.sleep("2 seconds")
      assert.deepStrictEqual((yield* emptyNode.status).members, [])

      const foreignLeader = yield* start(elsewhere, [elsewhere])
      yield* write([foreignLeader], "theirs")
      yield* foreignLeader.addVoter(n3)

      yield* assertIsolated(others, [foreignLeader, emptyNode])
    })))
})
