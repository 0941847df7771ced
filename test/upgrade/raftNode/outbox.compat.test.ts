/** Tests that this version resumes the outboxes and checks the receipts that released versions wrote. */
import { RaftNode } from "@effect-raft/node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { rmSync } from "node:fs"
import { join } from "node:path"
import * as Child from "../../fixtures/Child.ts"
import { releasesSince, variantsOf } from "../../released/Release.ts"
import { archived, copyOf, outputOf, printedIn, restore } from "./archivedData.ts"
import { post, type Printed, report } from "./StoredOutbox.ts"
import { onThisVersion, rollbackOf } from "./storedPrograms.ts"

const current = onThisVersion("StoredOutbox.ts")

/** The report after one more round of the program, whose four mails have the IDs after `floor`. */
const afterRound = (
  { deadLetters, lastId, outcomes, pending }: Printed["after"],
  floor = lastId
): Printed["after"] => ({
  outcomes: [
    ...outcomes,
    { id: lastId, text: "sent: unsent" },
    { id: floor + 1, text: "sent: valid" },
    { id: floor + 2, text: "failed: no mailbox" }
  ],
  deadLetters: [...deadLetters, floor + 2],
  pending: pending + 1,
  lastId: floor + 4
})

describe.each(releasesSince("0.13.0"))("an outbox that %s wrote", (release) => {
  const old = rollbackOf(release, "StoredOutbox.ts")

  it.live.each(variantsOf(release, ["stopped", "killed", "restored"]))(
    "keeps its items, dead letters, outcomes and IDs, also after a rollback (%s)",
    (name) =>
      Effect.gen(function*() {
        const cwd = yield* copyOf(release, `outbox-${name}`)
        let { after: stored } = printedIn<Printed>(cwd)
        assert.isNotEmpty(stored.deadLetters)
        assert.strictEqual(stored.lastId > Date.UTC(2025, 0, 1) * 1000, name === "restored")
        for (const program of old === undefined ? [current] : [current, old]) {
          rmSync(join(cwd, "outbox.backup"))
          const found = yield* outputOf<Printed>(cwd, program, name === "restored" ? name : "", "snapshot")
          // A restart may raise the floor.
          const floor = Math.max(stored.lastId, found.after.lastId - 8)
          assert.deepStrictEqual(found, { before: stored, after: afterRound(afterRound(stored, floor)), alarms: [] })
          stored = found.after
        }
      }).pipe(Effect.scoped)
  )

  it.live("has receipts that stop a node whose replay gives another result", () =>
    Effect.gen(function*() {
      const cwd = yield* copyOf(release, "outbox-killed")
      const { code, output } = yield* Child.run(process.execPath, [current, "edited"], { cwd })
      assert.match(output, /replaying app\/Post.Send in entry \d+ gives another result/)
      assert.strictEqual(code, 1)
    }).pipe(Effect.scoped))

  it.live.each(["stopped", "restored"])("is restored from its backup (%s)", (name) =>
    Effect.gen(function*() {
      const folder = archived(release, `outbox-${name}`)
      const node = RaftNode.layer([post], yield* restore(join(folder, "outbox.backup"), "new"))
      const found = yield* Effect.provide(report, Layer.provide(node, Logger.layer([])))
      assert.deepStrictEqual(afterRound(found), printedIn<Printed>(folder).after)
    }).pipe(Effect.scoped))
})
