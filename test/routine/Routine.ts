/** Takes a serving cluster through routine operations in a seeded order. */
import { Effect, Random } from "effect"
import { mkdirSync, rmSync } from "node:fs"
import * as Binaries from "../runtimes/binaries.ts"
import * as Cluster from "./Cluster.ts"
import * as Events from "./Events.ts"
import * as Library from "./Library.ts"
import type * as Load from "./Load.ts"

export interface Options extends Cluster.Options, Load.Options {
  readonly seed: number
  readonly events: ReadonlyArray<Events.Name>
  /** This checkout. */
  readonly library: Library.Library
}

/** Imports the records. Each member then takes a snapshot, as it would have if the state had grown over time. */
const importRecords = Effect.fnUntraced(function*({ cli, members, records, send }: Cluster.Cluster) {
  yield* send("import", "-").pipe(
    Effect.filterOrFail(({ isOk }) => isOk, ({ body, member }) => `cannot import the records on ${member}: ${body}`),
    Effect.repeat({ until: ({ body }) => Number(body) === records })
  )
  for (const [{ id }, member] of members) {
    // The query waits until the member has applied the last batch.
    yield* member.send("count")
    yield* cli("snapshot", id)
  }
})

/**
 * Returns a ready cluster and its events. With `upgrade`, the cluster starts on the latest release instead of this
 * checkout. With `finalize`, that release creates its data, so it starts below the newest feature level.
 */
export const prepare = Effect.fnUntraced(function*(options: Options) {
  const { library, logs, seed } = options
  const events = yield* Random.withSeed(Events.shuffle(options.events), seed)
  rmSync(logs, { recursive: true, force: true })
  mkdirSync(logs, { recursive: true })
  const node = events.includes("node") ? Binaries.node(Binaries.nodeVersions.previous) : process.execPath
  const initial = events.includes("upgrade") ? yield* Library.released : library
  const importer = events.includes("finalize") ? yield* Library.released : initial
  const cluster = yield* Cluster.make(options, importer, initial, node)
  const ready = Effect.andThen(cluster.ready, options.records === 0 ? Effect.void : importRecords(cluster))
  yield* Effect.timeout(Effect.raceFirst(ready, cluster.crashed), options.limitMillis)
  const operations = Events.on(cluster, library)
  return {
    cluster,
    events: events.map((name): Load.Event => [name, Random.withSeed(operations[name], `${seed} ${name}`)])
  }
})
