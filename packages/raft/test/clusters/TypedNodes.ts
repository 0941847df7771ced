/**
 * Runs nodes with a typed service in virtual time, and collects their log lines.
 */
import { Effect, Logger } from "effect"
import type * as Replicated from "effect-raft/Replicated"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

/** One version of any service. Each node selects a version when it starts. */
export interface Version {
  readonly machine: Replicated.NodeLayer<unknown>["machine"]
}

/** Starts three nodes. `versionOf` selects the version that a node runs, on each start. */
export const make = (versionOf: (id: string) => Version, options: TestNodes.Options = {}) =>
  TestNodes.make({
    ...options,
    machine: (id) => {
      const machine = Effect.runSync(versionOf(id).machine)
      return options.machine?.(id, machine) ?? machine
    }
  })

/** Collects the log lines of an effect. */
export const logged = () => {
  const lines: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => {
    if (logLevel === "Error" || logLevel === "Warn") {
      lines.push((Array.isArray(message) ? message : [message]).map(String).join(" "))
    }
  })
  return { lines, layer: Logger.layer([logger]) }
}

/** Proposes a command to the leader, and returns its reply or its error. */
export const propose = Effect.fnUntraced(function*(nodes: TestNodes.TestNodes, command: Uint8Array) {
  const { raft } = yield* nodes.awaitLeader
  return yield* TestNodes.result(raft.propose(command))
})
