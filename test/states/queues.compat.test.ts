/** Old logs replay a queue's functions and commands, so each release's history must give the same replies and rows. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { type Line, start } from "./Queues.ts"

const folder = join(import.meta.dirname, "queues")

const cases = readdirSync(folder).flatMap((file) => ["its start", "its snapshot"].map((from) => ({ file, from })))

it.effect.each(cases)("the history $file of a queue replays from $from", ({ file, from }) =>
  Effect.gen(function*() {
    const [capabilities, ...lines]: [Array<string>, ...Array<Line>] = JSON.parse(
      `[${readFileSync(join(folder, file), "utf8").trim().replaceAll("\n", ",")}]`
    )
    const { apply, restore } = yield* start(capabilities)
    const first = from === "its start" ? 0 : lines.findIndex((line) => "snapshot" in line)
    assert.isAtLeast(first, 0)
    for (const [at, line] of lines.slice(first).entries()) {
      if ("command" in line) {
        assert.deepStrictEqual(yield* apply(line.command, line.now), line.reply, `line ${first + at + 2}`)
      } else if (at === 0) yield* restore(line.snapshot)
    }
  }))
