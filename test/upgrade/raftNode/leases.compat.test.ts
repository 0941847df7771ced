/** Tests that this version resumes and restores the leases that it and released versions wrote. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { temporaryDirectory } from "../../fixtures/temporaryDirectory.ts"
import { releasesSince, variantsOf } from "../../released/Release.ts"
import { copyOf, outputOf, printedIn } from "./archivedData.ts"
import type { Printed } from "./StoredLeases.ts"
import { onThisVersion, rollbackOf } from "./storedPrograms.ts"

const current = onThisVersion("StoredLeases.ts")

/** Asserts that a run has started with the first `count` grants of `stored`, and has reused none of its tokens. */
const assertContinues = (stored: Printed["after"], { after, alarms, before }: Printed, count: number) => {
  const granted = stored.granted.slice(0, count)
  const named = (name: string) => granted.filter(({ key }) => key.startsWith(name))
  assert.deepStrictEqual([before, alarms], [{ granted, current: named("kept"), expired: named("expired") }, []])
  const tokens = [...stored.granted, ...after.granted.slice(count)].map(({ token }) => token)
  assert.deepStrictEqual(tokens, [...new Set(tokens)].toSorted((one, other) => one - other))
  assert.lengthOf(after.current, before.current.length + 2)
}

it.live("a restore from this version's backup keeps its leases, and reuses no token that was granted after it", () =>
  Effect.gen(function*() {
    const cwd = yield* temporaryDirectory
    const { after: stored } = yield* outputOf<Printed>(cwd, current, "snapshot")
    assertContinues(stored, yield* outputOf<Printed>(cwd, current, "restore"), 3)
  }).pipe(Effect.scoped))

describe.each(releasesSince("0.14.0"))("leases that %s wrote", (release) => {
  const old = rollbackOf(release, "StoredLeases.ts")

  it.live.each(variantsOf(release, ["killed", "restored"]))(
    "are kept, also after a rollback (%s)",
    (name) =>
      Effect.gen(function*() {
        const cwd = yield* copyOf(release, `leases-${name}`)
        let { after: stored } = printedIn<Printed>(cwd)
        for (const program of old === undefined ? [current] : [current, old]) {
          const found = yield* outputOf<Printed>(cwd, program, name === "restored" ? name : "")
          assertContinues(stored, found, stored.granted.length)
          stored = found.after
        }
      }).pipe(Effect.scoped)
  )

  it.live("are restored from its backup", () =>
    Effect.gen(function*() {
      const cwd = yield* copyOf(release, "leases-killed")
      assertContinues(printedIn<Printed>(cwd).after, yield* outputOf<Printed>(cwd, current, "restore"), 3)
    }).pipe(Effect.scoped))
})
