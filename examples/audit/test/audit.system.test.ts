/** The audit log passes the conformance suite, and the suite finds bugs that are seeded into it. */
import * as PartTest from "@effect-raft/testing/PartTest"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import type { Part } from "effect-raft"
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { machineOf } from "../src/AuditFile.ts"

type Machine = Part.Machine & { readonly disk: Part.Disk }

const subjectOf = (change: (machine: Machine, file: string) => Part.Machine): PartTest.Subject => ({
  fileSystem: NodeFileSystem.layer,
  machine: (directory) =>
    Effect.sync(() => {
      const file = join(directory, "audit.log")
      const machine = machineOf(file)
      return change({ ...machine, disk: machine.disk! }, file)
    }),
  commands: ["ann logs in", "two\nlines \u2028 and ü", "", "ann logs out"].map((text) => Buffer.from(text)),
  queries: ["", "ann", "lines"],
  killsAtEachStatement: true
})

PartTest.suite("AuditLog", subjectOf((machine) => machine))

describe.each(["{\"term\":9,\"ind", "{\"term\":9,\"index\":99,\"text\":\"whole\"}"])(
  "after the torn write %s",
  (torn) => {
    const [, check] = PartTest.cases(subjectOf((machine, file) => {
      if (existsSync(file)) appendFileSync(file, torn)
      return machine
    })).find(([title]) => title.startsWith("keeps its state"))!
    it.live("the file has the records before it", () => check)
  }
)

const withDisk = (machine: Machine, disk: Partial<Part.Disk>) => ({ ...machine, disk: { ...machine.disk, ...disk } })

const bugs: ReadonlyArray<readonly [bug: string, foundBy: string, change: Parameters<typeof subjectOf>[0]]> = [
  [
    "reports no position",
    "keeps its state",
    (machine) => withDisk(machine, { position: Effect.succeed({ term: 0, index: 0 }) })
  ],
  [
    "forgets the term",
    "reports the position",
    (machine) => withDisk(machine, { position: Effect.map(machine.disk.position, ({ index }) => ({ term: 1, index })) })
  ],
  ["stores its position before the next batch", "has exactly the commands", (machine, file) => ({
    ...withDisk(machine, {
      position: Effect.sync(() =>
        existsSync(`${file}.at`) ? JSON.parse(readFileSync(`${file}.at`, "utf8")) : { term: 0, index: 0 }
      )
    }),
    apply: (commands) =>
      Effect.map(machine.disk.position, (position) => writeFileSync(`${file}.at`, JSON.stringify(position))).pipe(
        Effect.andThen(machine.apply(commands))
      )
  })],
  [
    "ignores the ID of the log",
    "starts empty beside another log",
    (machine) => withDisk(machine, { bind: (log) => machine.disk.bind({ ...log, id: 1 }) })
  ],
  ["does not reset", "is empty after `reset`", (machine) => withDisk(machine, { reset: Effect.void })],
  ["loses its binding in a restore", "takes the position from the snapshot", (machine, file) => ({
    ...machine,
    restore: (snapshot) => Effect.map(machine.restore(snapshot), () => writeFileSync(file, "8", { flag: "r+" }))
  })],
  ["ignores a failure of the snapshot's stream", "has a consistent state", (machine) => ({
    ...machine,
    restore: (snapshot) => machine.restore(Stream.catch(snapshot, () => Stream.empty))
  })],
  ["reads the file only when the snapshot is consumed", "snapshots the state at the time", (machine) => ({
    ...machine,
    snapshot: Effect.succeed(Stream.unwrap(machine.snapshot))
  })],
  ["hashes its batches", "compares as equal", (machine) => {
    let batches = 0
    return {
      ...machine,
      apply: (commands) => Effect.tap(machine.apply(commands), Effect.sync(() => batches++)),
      keep: () => ({ form: "batches", bytes: () => [Uint8Array.of(batches)] })
    }
  }],
  ["has a constant hash", "compares as different", (machine) => ({
    ...machine,
    keep: () => ({ form: "constant", bytes: () => [] })
  })],
  ["skips a snapshot although it has diverged", "is replaced by the next snapshot", (machine) => ({
    ...machine,
    restore: (snapshot) =>
      Effect.flatMap(machine.disk.position, ({ index }) => index > 0 ? Effect.void : machine.restore(snapshot))
  })],
  ["discards only in memory", "is empty when its process is killed", (machine) => ({
    ...machine,
    repair: { discard: Effect.void }
  })]
]

it.live.each(bugs)("PartTest fails a state machine that %s", ([, foundBy, change]) =>
  Effect.gen(function*() {
    const [, check] = PartTest.cases(subjectOf(change)).find(([title]) => title.startsWith(foundBy))!
    assert.match(String(yield* Effect.exit(check)), /AssertionError/)
  }))
