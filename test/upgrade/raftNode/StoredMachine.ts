/**
 * Three members with a custom state machine in the working directory: `StoredMachine.ts [past] [snapshot] [killed]`.
 * Each member proposes some words, so two of them forward theirs, and the program prints the words of each member
 * before and after that. With `snapshot`, the members take a snapshot halfway, and `n1` writes `n1.backup`. It runs on
 * 0.11.0 and later.
 */
import { RaftNode } from "@effect-raft/node"
import { Backup } from "@effect-raft/storage"
import { Effect, Layer, Logger } from "effect"
import { Raft, RaftConfig, StateMachine } from "effect-raft"
import { moveClockToPast } from "./pastClock.ts"
import { printResult } from "./printResult.ts"

const flags = process.argv.slice(2)
if (flags.includes("past")) moveClockToPast()

/** The program's output. Each list has one element for each member. */
export interface Printed {
  readonly before: ReadonlyArray<unknown>
  readonly after: ReadonlyArray<unknown>
  readonly alarms: ReadonlyArray<unknown>
}

/** No command is idempotent, so one that is lost or applied twice changes the words. */
const makeWords = () => {
  let words: Array<string> = []
  const encode = () => new TextEncoder().encode(JSON.stringify(words))
  return StateMachine.make({
    apply: ({ payload }) => words.push(`${words.length} ${new TextDecoder().decode(payload)}`),
    read: () => [...words],
    snapshot: encode,
    restore: (bytes) => void (words = JSON.parse(new TextDecoder().decode(bytes))),
    keep: () => {
      const bytes = encode()
      return { form: "json", bytes: () => [bytes] }
    }
  })
}

export const nodeOf = (options: Parameters<typeof RaftNode.layerSettings>[0], listen: string) =>
  RaftNode.serveStateMachine.pipe(
    Layer.provide([
      Layer.sync(StateMachine.StateMachine, makeWords),
      RaftNode.layerFiles,
      RaftNode.layerTcp({ listen })
    ]),
    Layer.provide([RaftNode.layerSettings(options), RaftConfig.layer({ entriesKept: 2, requestTimeout: 60_000 })]),
    Layer.fresh
  )

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: `unix:${id}.sock` }))

const program = Effect.gen(function*() {
  const nodes = yield* Effect.forEach(members, ({ address, id }) =>
    Effect.flatMap(
      Layer.build(nodeOf({ id, members, directory: id }, address)),
      (services) => Effect.provideContext(Raft.Raft.use((raft) => Effect.succeed({ id, raft })), services)
    ), { concurrency: "unbounded" })
  const words = Effect.forEach(nodes, ({ raft }) => raft.read("all"))
  // One command is a string, and the other is bytes.
  const proposeOnAll = Effect.forEach(
    nodes,
    ({ id, raft }) => Effect.andThen(raft.propose(`café-${id}`), raft.propose(new TextEncoder().encode(id)))
  )

  const before = yield* words
  // The snapshot has the sessions of the followers, and the log has further commands of those sessions.
  yield* proposeOnAll
  if (flags.includes("snapshot")) {
    yield* words
    yield* Effect.forEach(nodes, ({ raft }) => raft.snapshot)
    yield* Backup.make({ directory: "n1/raft", file: "n1.backup" })
  }
  yield* proposeOnAll
  const after = yield* words
  const alarms = yield* Effect.forEach(nodes, ({ raft }) => Effect.map(raft.status, (status) => status.alarms))
  const printed: Printed = { before, after, alarms }
  yield* printResult(printed, flags.includes("killed"))
})

if (import.meta.main) {
  await program.pipe(Effect.scoped, Effect.provideService(Logger.LogToStderr, true), Effect.runPromise)
}
