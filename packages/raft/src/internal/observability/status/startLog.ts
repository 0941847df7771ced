/** The line that says who a starting node is, where its data is, and whether it creates a cluster. */
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import * as Log from "../../../engine/data/Log.ts"
import type { State } from "../../../engine/data/State.ts"
import { release } from "./version.ts"

export interface Location {
  readonly address: string
  readonly directory: string
}

const originOf = ({ log }: State): string => {
  const ids = Log.membership(log).members.map(({ id }) => id)
  if (log.last > 0) return `it resumes at entry ${log.last} (members: ${ids.join(", ")})`
  if (ids.length === 0) return "it has no data yet, and waits to join a cluster"
  return ids.length === 1
    ? "it created a new cluster, which is empty and has no other member"
    : `it has no data yet, and creates a new cluster of ${ids.join(", ")} unless they already have one`
}

/** Logs to stderr, because a script with a single node may print its result on stdout. */
export const write = Effect.fnUntraced(function*(state: State, location: Location | undefined) {
  if (location === undefined) return
  const { address, directory } = location
  yield* Effect.logInfo(
    `${state.id} started at ${address} with effect-raft ${release} and its data in ${directory}: ${originOf(state)}`
  )
}, Effect.provideService(References.LogToStderr, true))
