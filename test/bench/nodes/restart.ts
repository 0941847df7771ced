/**
 * A sole node with a large typed state: `restart.ts MEGABYTES`. Prints the CPU time of a command, and the durations of
 * a shutdown and a restart. It imports only packages, so that it also runs on a released version.
 */
import { FileStorage } from "@effect-raft/storage"
import { Effect, Layer, Logger, ManagedRuntime, Schema } from "effect"
import { MemoryNetwork, Raft, RaftConfig, Replicated } from "effect-raft"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

const Row = Schema.Struct({ id: Schema.Int, text: Schema.String })

class Ledger extends Replicated.Service<Ledger>()("bench/Ledger", {
  state: Schema.Struct({ count: Schema.Int, pages: Schema.Array(Schema.Array(Row)) }),
  commands: { Grow: Replicated.command({}), Count: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {}

/** One megabyte of JSON. */
const page = () => Array.from({ length: 5000 }, (_, id) => ({ id, text: String(id).padEnd(178, "x") }))

const ledger = Ledger.toLayer(
  { count: 0, pages: [] },
  {
    Grow: (state) => [{ ...state, pages: [...state.pages, page()] }, undefined],
    Count: (state) => [{ ...state, count: state.count + 1 }, state.count + 1]
  }
)

const directory = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
const node = ledger({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
  Layer.provide([FileStorage.layer({ directory }), MemoryNetwork.layerTransport]),
  Layer.provide([MemoryNetwork.layer(), RaftConfig.layer({ requestTimeout: 120_000 }), Logger.layer([])])
)

const measure = async (work: () => Promise<unknown>) => {
  const [startedAt, before] = [performance.now(), process.cpuUsage()]
  await work()
  const { system, user } = process.cpuUsage(before)
  return { millis: performance.now() - startedAt, cpuMillis: (system + user) / 1000 }
}

const [callers, each] = [100, 1000]
const count = Ledger.use((client) => client.Count())
const load = Effect.replicateEffect(Effect.replicateEffect(count, each), callers, { concurrency: callers })

const [before, after] = [ManagedRuntime.make(node), ManagedRuntime.make(node)]
await before.runPromise(Effect.andThen(Raft.ready, load))
const commands = await measure(() => before.runPromise(load))
await before.runPromise(Effect.all([
  Effect.replicateEffect(Ledger.use((client) => client.Grow()), Number(process.argv[2])),
  Raft.Raft.use((raft) => raft.snapshot),
  count
]))
const shutdown = await measure(() => before.dispose())
const restart = await measure(() => after.runPromise(Raft.ready))
const total = await after.runPromise(count)
rmSync(directory, { recursive: true, maxRetries: 3 })
if (total !== 2 * callers * each + 2) throw new Error(`the count is ${total} after the restart`)
console.log(JSON.stringify({ commandMicros: 1000 * commands.cpuMillis / (callers * each), shutdown, restart }))
process.exit(0)
