import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { readFile } from "node:fs/promises"
import * as TestNodes from "./TestNodes.ts"
import { settle } from "./VirtualTime.ts"

/** Node's own program is large enough to take many turns of the event loop. */
const readLargeFile = Effect.promise(() => readFile(process.execPath))

it.effect("virtual time stands still while a test waits for a file", () =>
  Effect.gen(function*() {
    yield* TestNodes.result(readLargeFile)
    yield* settle(readLargeFile, 10)
    assert.isAtMost(yield* Clock.currentTimeMillis, 40)
  }))
