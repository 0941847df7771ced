import { assert, describe, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import { Inbox } from "../../../src/internal/driver/inbox.ts"
import { append } from "../../fixtures/Nodes.ts"

const message = {
  message: append("n2", 1, [0, 0], [1]),
  entries: Entries.commands(1, 1, [new Uint8Array(60)])
}

describe("an inbox", () => {
  it("drops messages that do not fit, and frees its capacity when drained", () => {
    const inbox = new Inbox(10, 100)
    for (let iteration = 1; iteration <= 5; iteration++) {
      for (let copy = 0; copy < 2; copy++) inbox.message(message, 0, undefined)
      assert.strictEqual(inbox.drain(0).length, 1)
      assert.strictEqual(inbox.lost, iteration)
    }
  })

  it("limits both the number of messages and their bytes", () => {
    for (const [maxMessages, maxBytes] of [[2, 1000], [9, 2 * message.entries.bytes.length]] as const) {
      const inbox = new Inbox(maxMessages, maxBytes)
      for (let copy = 0; copy < 4; copy++) inbox.message(message, 0, undefined)
      assert.deepStrictEqual([inbox.drain(0).length, inbox.lost], [2, 2])
    }
  })

  it("accepts a message that exceeds the byte limit if it is empty", () => {
    const inbox = new Inbox(10, 50)
    inbox.message(message, 0, undefined)
    assert.deepStrictEqual([inbox.drain(0).length, inbox.lost], [1, 0])
  })

  it("reports the first unsent entry, the first unsent chunk and a completed snapshot once each", () => {
    const inbox = new Inbox(10, 100)
    for (const from of [7, 3, 5]) {
      inbox.unsent("n2", from)
      inbox.chunkUnsent("n3", from)
    }
    inbox.snapshotTaken(9, { size: 1, checksum: 2 })

    assert.deepStrictEqual(inbox.drain(0), [
      { _tag: "Unsent", now: 0, to: "n2", from: 3 },
      { _tag: "ChunkUnsent", now: 0, to: "n3", offset: 3 },
      { _tag: "SnapshotTaken", now: 0, index: 9, size: 1, checksum: 2 }
    ])
    assert.deepStrictEqual(inbox.drain(0), [])
  })

  it("reports the latest write and applied index before a failed snapshot", () => {
    const inbox = new Inbox(10, 100)
    for (const newest of [1, 2]) {
      inbox.persisted(newest)
      inbox.applied(newest + 5)
    }
    inbox.snapshotFailed(9)
    assert.deepStrictEqual(inbox.drain(3), [
      { _tag: "Persisted", now: 3, write: 2 },
      { _tag: "Applied", now: 3, index: 7 },
      { _tag: "SnapshotTaken", now: 3, index: 9, size: 0, checksum: 0, isFailed: true }
    ])
  })

  it("wakes the node only for inputs that it is waiting for", () => {
    for (const isAwaited of [true, false]) {
      let woken = 0
      const inbox = new Inbox(10, 100)
      const awaits = () => isAwaited
      inbox.listen({ wake: () => void woken++, awaitsMessage: awaits, awaitsDisk: awaits, awaitsMachine: awaits })
      const arrivals = [() => inbox.message(message, 0, undefined), () => inbox.persisted(1), () => inbox.applied(1)]
      for (const arrive of arrivals) {
        arrive()
        inbox.takeWakeup()
      }
      assert.strictEqual(woken, isAwaited ? 3 : 0)
    }
  })

  const reports: ReadonlyArray<readonly [string, (inbox: Inbox) => void]> = [
    ["entries were not sent", (inbox) => inbox.unsent("n2", 1)],
    ["a chunk was not sent", (inbox) => inbox.chunkUnsent("n2", 0)],
    ["a snapshot was taken", (inbox) => inbox.snapshotTaken(9, { size: 1, checksum: 2 })],
    ["a snapshot failed", (inbox) => inbox.snapshotFailed(9)]
  ]

  it.each(reports)("wakes an idle node when %s", (_, report) => {
    let woken = 0
    const inbox = new Inbox(10, 100)
    const never = () => false
    inbox.listen({ wake: () => void woken++, awaitsMessage: never, awaitsDisk: never, awaitsMachine: never })
    report(inbox)
    assert.deepStrictEqual([woken, inbox.takeWakeup()], [1, true])
  })
})
