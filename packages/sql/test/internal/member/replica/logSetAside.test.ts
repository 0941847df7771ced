/** The log line for a database that the node has set aside. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { logSetAside } from "../../../../src/internal/member/replica/logSetAside.ts"
import { setAside } from "../../../../src/internal/sqlite/files/setAside.ts"

it.effect.each(["", "-wal"])("the log names the file that was kept: app.db%s", (suffix) =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "app.db")
    writeFileSync(file + suffix, "rows")
    const lines: Array<string> = []
    yield* logSetAside(setAside(file, file, "orphaned"), "orphaned", "it was changed").pipe(
      Effect.provide(Logs.into(lines))
    )
    assert.include(lines.join(), `moved to ${file}-raft-orphaned-1${suffix},`)
  }))
