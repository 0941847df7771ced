/** A rebuilt state may have an older position than the snapshot from which it comes. */
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { DiskMachine } from "../../../src/internal/disk/diskMachine.ts"
import * as Bank from "./Bank.ts"

it.effect.each([
  { index: 0, resets: 1 },
  { index: 9, resets: 0 }
])(
  "a restart resets a rebuilt disk only if it looks older than its snapshot (%j)",
  ({ index, resets }) =>
    Effect.gen(function*() {
      const disk = new Bank.BankDisk()
      const storage = yield* MemoryStorage.make(MemoryStorage.makeDisk())
      const loaded = yield* storage.open({ cluster: "test", node: "n1", incarnation: 1 })
      const flushed: Record<string, unknown> = {}
      const start = Effect.gen(function*() {
        const sections = { ...flushed }
        const machine = DiskMachine.of({ machine: Bank.machineOf(disk) })!
        yield* machine.bind(
          { id: 1, node: "n1", loaded },
          {
            read: (name) => sections[name],
            write: (changes) => void Object.assign(sections, changes),
            flush: Effect.sync(() => void Object.assign(flushed, sections))
          }
        )
        return machine.hosted.wholeDisk!
      })
      const { restore } = yield* start
      const state = new TextEncoder().encode(JSON.stringify({ ...disk.content, position: { term: 1, index } }))
      yield* restore(Stream.succeed(state), undefined, { term: 1, index: 9 })
      yield* start
      assert.strictEqual(disk.resets, resets)
    })
)
