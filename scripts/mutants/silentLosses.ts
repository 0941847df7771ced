/** A mistake that would lose data or miss a deadline is refused, or made to work. */
import type { Row } from "./Mutant.ts"

const mergedKeys = "packages/raft/test/internal/state/snapshot/mergedKeys.test.ts"
const refresh = "packages/raft/test/internal/service/watch/watchStream.refresh.test.ts"

export const silentLosses: ReadonlyArray<Row> = [
  {
    name: "due-without-on-due-is-accepted",
    file: "raft/timeOptions.ts",
    find: "(due === undefined) !== (onDue === undefined)",
    replace: "false",
    removes: "refuses `due` without `onDue`, and the reverse",
    test: "packages/raft/test/internal/service/definition/timeOptions.test.ts"
  },
  {
    name: "asynchronous-commands-overlap",
    file: "raft/replies.ts",
    find: "if (Unfinished.is(reply)) return Effect.flatMap(Unfinished.finish(reply), resume)",
    replace: "",
    removes: "finishes a promise or an effect from `apply` before the next command",
    test: "packages/raft/test/StateMachine.test.ts"
  },
  {
    name: "mistaken-machine-starts",
    file: "raft/customMachine.ts",
    find: "Mistakes.find(given)",
    replace: "undefined",
    removes: "refuses a state machine with a malformed `disk`, or with timers that cannot run"
  },
  {
    name: "merged-keys-are-restored",
    file: "raft/streamingDecoder.ts",
    find: "source.mergedKeys ??= { description }",
    replace: "",
    removes: "refuses a snapshot in which two keys of a map decode to the same key",
    test: mergedKeys
  },
  {
    name: "merged-keys-in-a-row-are-restored",
    file: "raft/mergedKeys.ts",
    find: "if (!mayHaveMerged) return undefined",
    replace: "if (root !== undefined) return undefined",
    removes: "finds merged keys in a map that is decoded in one step",
    test: mergedKeys
  },
  {
    name: "map-under-any-is-sent",
    file: "raft/lostContent.ts",
    find: "if (error instanceof LostField) throw error",
    replace: "",
    removes: "refuses a payload with a `Map` or `Set` under `Schema.Any`",
    test: "packages/raft/test/internal/schema/codec/payloads/payloadEncoder.test.ts"
  },
  {
    name: "watch-ignores-the-time",
    file: "raft/serviceClients.ts",
    find: "timed.has(tag) || ",
    replace: "",
    removes: "reruns a watched query that takes `now` every second",
    test: refresh
  },
  {
    name: "refreshed-watch-goes-back-behind-a-proxy",
    file: "raft/polledStreams.ts",
    find: " || this.#awaitsRerun(result)",
    replace: "",
    removes: "withholds a cached result that may be older than the client's",
    test: "packages/raft/test/internal/remote/client/streams.cluster.test.ts"
  },
  {
    name: "refreshed-watch-goes-back-after-a-failover",
    file: "raft/polledStreams.ts",
    find: "options.watches.expire(this.request)",
    replace: "void 0",
    removes: "reruns a refreshed query for a client that comes from another member",
    test: "packages/raft/test/internal/remote/client/streams.cluster.test.ts"
  }
]
