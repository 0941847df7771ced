import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { join } from "node:path"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { effectRaft, fill } from "./Directory.ts"

describe("deprecated commands and flags", () => {
  it.effect("recover a survivor", () =>
    Effect.gen(function*() {
      const directory = join(yield* temporaryDirectory, "n1")
      yield* fill(directory, ["n1", "n2", "n3"])
      const { out } = yield* TestClock.withLive(effectRaft("last-resort", directory, "--carry-out"))
      assert.include(out, "it is now the only voter")
    }))

  it.effect.each(
    [
      ["page", "dashboard", "% --port 65536", "a port from 0 to 65535"],
      ["--ask", "--snapshot-url", "backup file % url", "--snapshot-url requires a data directory"],
      ["--restoration", "--restore-id", "restore a b --cluster c --members n1=h:1 % 1", "--restore-id requires --only"]
    ] as const
  )("are validated like their replacements: %s", ([old, current, line, message]) =>
    Effect.gen(function*() {
      for (const name of [old, current]) {
        assert.include((yield* effectRaft(...line.replace("%", name).split(" "))).err, message)
      }
    }))

  it.effect("are absent from the help", () =>
    Effect.gen(function*() {
      for (const command of [[], ["unsafe-recover"], ["backup"], ["restore"]]) {
        const { out } = yield* effectRaft(...command, "--help")
        assert.match(out, /dashboard|--execute|--snapshot-url|--restore-id/)
        assert.notMatch(out, /last-resort|\bpage\b|--carry-out|--ask|--restoration/)
      }
    }))
})
