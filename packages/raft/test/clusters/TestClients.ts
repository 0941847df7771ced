/**
 * Clients that write in the background of a test. They send each command once, to the leader, and record the outcome.
 */
import { assert } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

/** The running node that reports itself as leader in the highest term. */
const newestLeader = Effect.fnUntraced(function*(nodes: TestNodes.TestNodes) {
  let newest: { readonly node: TestNodes.Node; readonly term: number } | undefined
  for (const node of nodes.running()) {
    const { role, term } = yield* node.raft.status
    if (role === "leader" && term > (newest?.term ?? 0)) newest = { node, term }
  }
  return newest?.node
})

/** Starts three clients that write until they are stopped. */
export const start = Effect.fnUntraced(function*(nodes: TestNodes.TestNodes) {
  const acknowledged: Array<string> = []
  const errors: Array<string> = []
  const rejected: Array<string> = []

  const write = Effect.fnUntraced(function*(command: string) {
    const leader = yield* newestLeader(nodes)
    if (leader === undefined) return
    const outcome = yield* Effect.result(leader.raft.propose(TestNodes.bytes(command)))
    if (outcome._tag === "Success") return void acknowledged.push(command)
    errors.push(outcome.failure._tag)
    if (outcome.failure._tag === "NotLeader" || outcome.failure._tag === "Busy") rejected.push(command)
  })
  const client = Effect.fnUntraced(function*(name: string) {
    for (let count = 0;; count++) {
      yield* write(`${name}${count}`)
      yield* Effect.sleep(5)
    }
  })
  const fibers = yield* Effect.forEach(["a", "b", "c"], (name) => Effect.forkChild(client(name)))

  /** Stops the clients. Checks that these nodes agree, applied each acknowledged command once, and no rejected one. */
  const settle = Effect.fnUntraced(function*(ids: ReadonlyArray<string>) {
    yield* Fiber.interruptAll(fibers)
    yield* TestClock.adjust(2000)
    const [first, ...others] = ids.map((id) => nodes.get(id).applied)
    const commands = new Set(first)
    assert.strictEqual(commands.size, first?.length, "a command was applied twice")
    assert.deepStrictEqual(
      acknowledged.filter((command) => !commands.has(command)),
      [],
      "an acknowledged command is missing"
    )
    assert.deepStrictEqual(rejected.filter((command) => commands.has(command)), [], "a rejected command was applied")
    for (const other of others) assert.deepStrictEqual(other, first)
  })

  return { acknowledged, errors, settle }
})
