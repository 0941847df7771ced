/** Tests the IDs of an outbox while the previous release and this version take turns as the leader. */
import * as Simulation from "@effect-raft/testing/Simulation"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Logger } from "effect"
import { Raft } from "effect-raft"
import { join } from "node:path"
import * as TypedCluster from "../../packages/raft/test/clusters/TypedCluster.ts"
import { importProgram, latest } from "../released/Release.ts"
import { Mailbox } from "./Mailbox.ts"

const released = await importProgram<{ Mailbox: typeof Mailbox }>(latest, join(import.meta.dirname, "Mailbox.ts"))

const program = Effect.gen(function*() {
  const cluster = yield* TypedCluster.make()
  const nodes = new Map<string, Context.Context<Mailbox | Raft.Raft>>()
  const start = (id: string, version: typeof Mailbox) =>
    Effect.map(cluster.start(id, version.layer), (services) => void nodes.set(id, services))
  const ids: Array<number> = []
  /** Adds two items under a leader, which must then leave the log alone. Returns the gap before their IDs. */
  const addUnder = Effect.fnUntraced(function*(id: string) {
    yield* cluster.lead(id)
    const [mailbox, raft] = [Context.get(nodes.get(id)!, Mailbox), Context.get(nodes.get(id)!, Raft.Raft)]
    const previous = ids.at(-1) ?? 0
    const first = yield* mailbox.Add()
    ids.push(first, yield* Effect.delay(mailbox.Add(), "5 seconds"))
    assert.isAbove(first, previous)
    assert.strictEqual(ids.at(-1), first + 1)
    const { commit } = yield* Effect.delay(raft.status, "5 seconds")
    assert.strictEqual((yield* Effect.delay(raft.status, "10 seconds")).commit, commit)
    for (const services of nodes.values()) assert.deepStrictEqual(yield* Context.get(services, Mailbox).Ids(), ids)
    return first - previous - 1
  })
  for (const id of TypedCluster.ids) yield* start(id, released.Mailbox)
  assert.strictEqual(yield* addUnder("n1"), 0)
  for (const id of ["n2", "n3"]) yield* start(id, Mailbox)
  for (const id of ["n2", "n1", "n3", "n2"]) assert.strictEqual((yield* addUnder(id)) > 0, id !== "n1")
  for (const id of ["n2", "n3"]) yield* start(id, released.Mailbox)
  for (const id of TypedCluster.ids) yield* addUnder(id)
}).pipe(Effect.scoped, Effect.provide(Logger.layer([])))

it.effect("all members agree on every ID under each leader, and after a rollback", () => {
  const { ending } = Simulation.run(program, { seed: 1, maxSteps: 5_000_000 })
  return ending._tag === "Done" ? ending.exit : Effect.die(new Error(ending._tag))
})
