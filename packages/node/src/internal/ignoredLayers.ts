/** Warns about a layer that the application provides to a node which brings its own. */
import { NodeSettings } from "effect-raft/shared/NodeSettings"
import { Storage } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"

/** What a node does instead of using each service. Undefined if an option may have passed the service on. */
interface Instead {
  readonly Storage: string | undefined
  readonly Transport: string | undefined
  readonly NodeSettings: string
}

const has = <I, S>(key: Context.Key<I, S>) => (context: Context.Context<never>) =>
  Option.isSome(Context.getOption(context, key))

const services = [
  ["Storage", has(Storage)],
  ["Transport", has(Transport)],
  ["NodeSettings", has(NodeSettings)]
] as const

/**
 * A shorthand cannot start to use such a layer. A released program has its data in the node's own storage, and a
 * provided transport may be that of a client.
 */
export const warn = Effect.fnUntraced(function*(layer: string, instead: Instead, remedy: string) {
  const context = yield* Effect.context<never>()
  for (const [name, isIn] of services) {
    if (instead[name] === undefined || !isIn(context)) continue
    yield* Effect.logWarning(
      `${layer} ignores the ${name} that was provided to it, and ${instead[name]}. To use that ${name}, ${remedy}. ` +
        "If it is meant for another service, provide it only to that service"
    )
  }
})

export const useServe = "provide it to RaftNode.serve instead"

export const inMemory: Instead = {
  Storage: "loses its data when it stops",
  Transport: "connects to no other node",
  NodeSettings: "runs as the single node n1"
}
